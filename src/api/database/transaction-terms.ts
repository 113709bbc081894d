/** Checks the arguments of `transaction`. */

import { checkFence } from '../../protocols/leases/index.ts';
import {
  commitProtocols,
  defaultBudget,
  defaultProtocol,
} from '../../protocols/transaction/index.ts';
import { invalid } from '../../runtime/base/index.ts';
import { callOptions, isHooked, noOptions } from '../level/index.ts';
import type { TransactionOptions } from './entry-methods.ts';
import { soleUpdate } from './transaction.ts';
import type { SoleUpdate } from './update-groups.ts';

/** The options with their defaults. */
export type TransactionTerms = Readonly<ReturnType<typeof termsOf>>;

const defaultTerms = termsOf({});

/** Throws THEMIS_CONFIG_INVALID. */
export function checkedTerms(callback: unknown, given: TransactionOptions): TransactionTerms {
  if (typeof callback !== 'function') {
    throw invalid('The first argument of transaction() is a function that gets the transaction.');
  }
  if (given === noOptions) return defaultTerms;
  const update: SoleUpdate | undefined = Reflect.get(callback, soleUpdate);
  if (update === undefined) return termsOf(callOptions.transaction.check(given));
  return termsOf(callOptions.update.check(given, isHooked(update.level)));
}

function termsOf(options: TransactionOptions) {
  const { timeoutMs = defaultBudget.timeoutMs, attemptsMax = defaultBudget.attemptsMax } = options;
  const { protocol = defaultProtocol, signal, lease } = options;
  if (lease !== undefined) checkFence(lease);
  if (typeof protocol !== 'string' || !Object.hasOwn(commitProtocols, protocol)) {
    const names = Object.keys(commitProtocols).join(' or ');
    throw invalid(`protocol is ${String(protocol)}; give ${names}.`);
  }
  const { isolation } = commitProtocols[protocol];
  if (options.isolation !== undefined && options.isolation !== isolation) {
    throw invalid(
      `isolation is ${String(options.isolation)}, and the protocol ${protocol} gives ` +
        `${isolation}. Two-phase commit gives serializable transactions, percolator those with ` +
        'snapshot isolation.',
    );
  }
  return { budget: { timeoutMs, attemptsMax }, protocol, isolation, signal, lease };
}
