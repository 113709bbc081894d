/** `db.sagas` and `db.transactions`: the lists of unfinished work, whose calls take a signal. */

import type { SagaStatus, Sagas } from '../../protocols/saga/index.js';
import type {
  TransactionListing,
  TransactionListOptions,
  TransactionOutcome,
  TransactionStatus,
  UnfinishedTransactions,
} from '../../protocols/transaction/index.js';
import { isThemisError, ThemisError } from '../../runtime/base/index.js';
import { abortable, callOptions, ownOptions, type SignalOptions } from '../level/index.js';

export interface SagaList {
  list(options?: SignalOptions): Promise<SagaStatus[]>;
  get(id: string, options?: SignalOptions): Promise<SagaStatus | undefined>;
  resume(id: string, options?: SignalOptions): Promise<SagaStatus>;
}

export interface TransactionList {
  list(options?: TransactionListOptions & SignalOptions): Promise<TransactionListing>;
  get(id: string, options?: SignalOptions): Promise<TransactionStatus | undefined>;
  resolve(id: string, options?: SignalOptions): Promise<TransactionOutcome>;
}

/** Runs a call whose options are those of `SignalOptions`. */
export async function signalled<T>(
  options: SignalOptions | undefined,
  work: () => Promise<T>,
): Promise<T> {
  return abortable(callOptions.other.check(options).signal, work);
}

export function sagaList(sagas: Pick<Sagas<never>, keyof SagaList>): SagaList {
  return {
    list: (options) => signalled(options, () => sagas.list()),
    get: (id, options) => signalled(options, () => sagas.get(id).catch(throwLate)),
    resume: (id, options) => signalled(options, () => sagas.resume(id).catch(throwLate)),
  };
}

/** Rewords the timeout of the internal transaction, whose message speaks of a user's callback. */
function throwLate(error: unknown): never {
  if (!isThemisError(error, 'THEMIS_DEADLINE_EXCEEDED')) throw error;
  const message =
    "The shard with the saga's record did not answer in time. Nothing was done; see health(), " +
    'and retry.';
  throw new ThemisError('THEMIS_UNAVAILABLE', message, error);
}

export function transactionList(opened: () => Promise<UnfinishedTransactions>): TransactionList {
  const list = async (own?: TransactionListOptions) => (await opened()).list(own);
  return {
    list: (options) => signalled(options, () => list(ownOptions(options))),
    get: (id, options) => signalled(options, async () => (await opened()).get(id)),
    resolve: (id, options) => signalled(options, async () => (await opened()).resolve(id)),
  };
}
