/** Runs the callbacks of `db.transaction`, and commits through abstract-level's hooks and events. */
import type { AbstractLevel } from 'abstract-level';
import { ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import type { Clock } from '../io/index.js';
import {
  type Attempt,
  commitProtocols,
  defaultProtocol,
  type ProtocolName,
  type TransactionBudget,
  type TransactionOperation,
  type Transactions,
} from '../transaction/index.js';
import { callbackScopes } from './callback-scopes.js';
import type { TransactionOptions, ValueEntry } from './entry-methods.js';
import { Transaction, within } from './transaction.js';

type Database<K, V> = AbstractLevel<Uint8Array, K, V>;

interface TransactionCall<K, V, T> {
  readonly db: Database<K, V>;
  readonly clock: Clock;
  /** Throws when the store is not open. */
  readonly transactions: () => Transactions;
  readonly callback: (tx: Transaction<K, V>) => Promise<T> | T;
  readonly options: TransactionOptions;
  readonly records?: TransactionRecords;
}

/** Reserved keys that belong to a transaction; its hooks and events do not see them. */
export interface TransactionRecords {
  /** Called before the callback runs, each time. */
  begin(attempt: Attempt): void;
  /** Operations that are committed with the writes of the callback. */
  operations(): readonly TransactionOperation[];
}

/** Longest delay of a Node.js timer, in milliseconds. */
const timeoutMsMax = 2 ** 31 - 1;

const encoded = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;

/** A running callback, and the one that called it. */
interface Scope {
  readonly transactions: Transactions;
  readonly attempt: Attempt;
  readonly outer: Scope | undefined;
}

const scopes = callbackScopes<Scope>();
/** Running transactions. Scopes slow down every promise, so they are disabled at zero. */
let running = 0;

export async function runTransaction<K, V, T>(call: TransactionCall<K, V, T>): Promise<T> {
  const { db, clock, callback, records } = call;
  const transactions = call.transactions();
  const budget = checkedBudget(call.options);
  const protocol = checkedProtocol(call.options);
  if (typeof callback !== 'function') {
    const message = 'The first argument of transaction() is a function that gets the transaction.';
    throw new ThemisError('THEMIS_CONFIG_INVALID', message);
  }
  const outer = scopes.current;
  checkNotNested(outer, transactions);
  const run = (attempt: Attempt): Promise<T> => {
    try {
      records?.begin(attempt);
      const transaction = new Transaction(db, attempt, clock);
      const scope = { transactions, attempt, outer };
      return Promise.resolve(scopes.run(scope, () => callback(transaction)));
    } catch (error) {
      return Promise.reject(error);
    }
  };
  const commit = (attempt: Attempt): Promise<void> => {
    const { operations } = attempt;
    const own = records?.operations() ?? [];
    if (operations.length === 0) return attempt.commit(own);
    if (own.length === 0 && !isObserved(db)) return attempt.commit(operations);
    const whole: Pick<Attempt, 'commit'> =
      own.length === 0 ? attempt : { commit: (others) => attempt.commit([...others, ...own]) };
    return db.batch<Uint8Array, Uint8Array>(operations, within(whole, encoded));
  };
  running++;
  try {
    return await transactions.run({ run, commit, protocol }, budget);
  } finally {
    running--;
    if (running === 0) scopes.disable();
  }
}

/**
 * Whether a batch must go through abstract-level, which copies each operation: for hooks, events or
 * the prefix of a sublevel.
 */
function isObserved<K, V>(db: Database<K, V>): boolean {
  if ('db' in db || db.status !== 'open') return true;
  const { noop } = db.hooks.prewrite as { readonly noop?: boolean };
  return noop !== true || db.listenerCount('write') > 0;
}

/** Throws THEMIS_TRANSACTION_NESTED, unless the outer transaction is of another store. */
function checkNotNested(outer: Scope | undefined, transactions: Transactions): void {
  for (let scope = outer; scope !== undefined; scope = scope.outer) {
    if (scope.transactions !== transactions || !scope.attempt.isOpen) continue;
    const message =
      'A transaction was begun inside of another one; read and write with the one that is there.';
    throw new ThemisError('THEMIS_TRANSACTION_NESTED', message);
  }
}

/** Reads an entry in a transaction that may be called from the callback of another one. */
export async function readEntry<K, V>(
  { db, clock }: Pick<TransactionCall<K, V, never>, 'db' | 'clock'>,
  transactions: Transactions,
  key: K,
): Promise<ValueEntry<V> | undefined> {
  const run = (attempt: Attempt) => new Transaction(db, attempt, clock).getEntry(key);
  const commit = (attempt: Attempt): Promise<void> => attempt.commit([]);
  return transactions.run({ run, commit }, checkedBudget({}));
}

function checkedBudget(options: TransactionOptions): TransactionBudget {
  if (typeof options !== 'object' || options === null) {
    throw new ThemisError('THEMIS_CONFIG_INVALID', 'The options of a transaction are an object.');
  }
  const { timeoutMs = limits.transactionTimeoutMs, attemptsMax = limits.transactionAttemptsMax } =
    options;
  checkCount('timeoutMs', timeoutMs);
  checkCount('attemptsMax', attemptsMax);
  return { timeoutMs, attemptsMax };
}

function checkCount(name: string, value: unknown): void {
  if (Number.isSafeInteger(value) && (value as number) > 0 && (value as number) <= timeoutMsMax)
    return;
  const message = `${name} is ${String(value)}; give a whole number from 1.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}

/** Throws THEMIS_CONFIG_INVALID. */
function checkedProtocol({
  protocol = defaultProtocol,
  isolation,
}: TransactionOptions): ProtocolName {
  if (typeof protocol !== 'string' || !Object.hasOwn(commitProtocols, protocol)) {
    const names = Object.keys(commitProtocols).join(' or ');
    const message = `protocol is ${String(protocol)}; give ${names}.`;
    throw new ThemisError('THEMIS_CONFIG_INVALID', message);
  }
  const given = commitProtocols[protocol].isolation;
  if (isolation === undefined || isolation === given) return protocol;
  const message =
    `isolation is ${String(isolation)}, and the protocol ${protocol} gives ${given}. Two-phase ` +
    'commit gives serializable transactions, percolator those with snapshot isolation.';
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}
