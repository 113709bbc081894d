/** Runs the callbacks of `db.transaction`, and commits their writes. */

import type { AbstractLevel } from 'abstract-level';
import { checkFence, fenceWrite } from '../../protocols/leases/index.js';
import {
  type Attempt,
  commitProtocols,
  defaultProtocol,
  type ProtocolName,
  readingWork,
  type TransactionOperation,
} from '../../protocols/transaction/index.js';
import { codeOf, invalid } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Clock } from '../../runtime/io/index.js';
import { kinds, unmeasured } from '../../runtime/slo/index.js';
import type { PublicStore } from '../../store/contract/index.js';
import {
  abortable,
  callingRun,
  callOptions,
  checkSignal,
  isHooked,
  keptKey,
  ownOptions,
  runOwnTransaction,
  sendCommit,
} from '../level/index.js';
import { CallbackRuns } from './callback-runs.js';
import { CallbackScope, outerScope } from './callback-scopes.js';
import { CallbackWrites } from './callback-writes.js';
import type { EntryOptions, TransactionOptions, ValueEntry } from './entry-methods.js';
import { type CallbackPlan, callbackPlan, writePlanned } from './planned-callback.js';
import { soleUpdate, Transaction } from './transaction.js';
import { groupedKey, type SoleUpdate, UpdateGroups } from './update-groups.js';

type Database<K, V> = AbstractLevel<Uint8Array, K, V>;

interface TransactionCall<K, V, T> {
  readonly db: Database<K, V>;
  readonly clock: Clock;
  /** Throws when the store is not open. */
  readonly store: () => PublicStore;
  readonly callback: (tx: Transaction<K, V>) => Promise<T> | T;
  readonly options: TransactionOptions;
  readonly records?: TransactionRecords;
}

/** Reserved keys that belong to a transaction; its hooks and events do not see them. */
export interface TransactionRecords {
  /** Called before the callback runs, each time. */
  begin(scope: CallbackScope): void;
  /** Operations that are committed with the writes of the callback. */
  operations(): readonly TransactionOperation[];
}

/** Runs a transaction and records its latency, which includes the callback and its retries. */
export function timedTransaction<K, V, T>(
  store: PublicStore | null,
  call: TransactionCall<K, V, T>,
): Promise<T> {
  const calls = store?.calls ?? unmeasured;
  return calls.end(kinds.transaction, calls.begin(kinds.transaction), runGrouped(call));
}

const updateGroups = new WeakMap<PublicStore, UpdateGroups>();

/** Lets an update share its transaction with other updates of its key, and a plan spare it. */
async function runGrouped<K, V, T>(call: TransactionCall<K, V, T>): Promise<T> {
  const plan: CallbackPlan<T> | undefined = Object(call.callback)[callbackPlan];
  if (plan !== undefined) {
    return writePlanned(call.db, call.clock, call.store(), plan) ?? runTransaction(call);
  }
  const update: SoleUpdate | undefined = Object(call.callback)[soleUpdate];
  const name = update && groupedKey(update, call.options);
  if (update === undefined || name === undefined) return runTransaction(call);
  const store = call.store();
  // The checks for nested transactions need the context of this call.
  if (outerScope(store.transactions) || callingRun(store.transactions)) return runTransaction(call);
  const groups =
    updateGroups.get(store) ??
    new UpdateGroups(store, (callback) => runTransaction({ ...call, callback, options: {} }));
  updateGroups.set(store, groups);
  return groups.run(name, update) as Promise<T>;
}

async function runTransaction<K, V, T>(call: TransactionCall<K, V, T>): Promise<T> {
  const { db, clock, callback, records } = call;
  const { order, transactions, arbitration, expiryClock, calls = unmeasured } = call.store();
  const { budget, protocol, signal, lease } = checkedCall(call);
  const { isolation } = commitProtocols[protocol];
  const isSerializable = isolation === 'serializable';
  const outer = outerScope(transactions);
  let writes: CallbackWrites | undefined;
  const runs = new CallbackRuns(transactions, isSerializable);
  const caller = callingRun(transactions);
  const run = (attempt: Attempt): Promise<T> => {
    try {
      // After an abort the caller has left, and nobody would end this run.
      checkSignal(signal);
      const scope = new CallbackScope(transactions, attempt, outer);
      writes = new CallbackWrites(attempt, clock, arbitration);
      runs.begin(scope, writes);
      records?.begin(scope);
      const transaction = new Transaction(db, { scope, writes, isolation });
      const { finish } = writes;
      const thrown = (error: unknown): never => {
        if (error instanceof Error && codeOf(error) !== codeOf(scope.failure)) calls.excuse(error);
        throw error;
      };
      const inScope = () => scope.run(() => callback(transaction));
      const begin = () => Promise.resolve(runs.run(inScope)).then(finish, thrown);
      const own = writes;
      return abortable(signal, lease === undefined ? begin : () => own.fenceAll(lease).then(begin));
    } catch (error) {
      return Promise.reject(error);
    }
  };
  const committed = abortable(signal, (sending) => {
    const commit = (attempt: Attempt): Promise<void> => {
      const operations = attempt.operations.concat(records?.operations() ?? []);
      if (operations.length === 0) return attempt.commit(operations);
      caller?.checkKeys(operations);
      if (!isSerializable) operations.push(...(writes?.fences ?? []).map(fenceWrite));
      return order.commit(operations, () => sendCommit(sending, () => attempt.commit(operations)));
    };
    const start = (): Promise<T> => {
      const { count } = runs;
      const left = count === 0 ? budget : { ...budget, attemptsMax: budget.attemptsMax - count };
      return transactions.run({ run, commit, protocol }, left);
    };
    const again = (error: unknown, wasRetried = false): Promise<T> => {
      if (runs.count >= budget.attemptsMax) throw error;
      return order.retry(error, start, wasRetried).catch((next) => again(next, true));
    };
    return (expiryClock?.whenSet()?.then(start) ?? start()).catch(again);
  });
  try {
    const result = await committed;
    writes?.committed();
    return result;
  } finally {
    runs.end();
  }
}

/** Reads an entry in a transaction that may be called from the callback of another one. */
export function readEntry<K, V>(
  { db, clock }: Pick<TransactionCall<K, V, never>, 'db' | 'clock'>,
  { transactions, arbitration }: PublicStore,
  key: K,
  given: EntryOptions,
): Promise<ValueEntry<V> | undefined> {
  const options = ownOptions(given);
  const kept = keptKey(db, key, options);
  const run = (attempt: Attempt) => {
    const scope = new CallbackScope(transactions, attempt, null);
    const writes = new CallbackWrites(attempt, clock, arbitration);
    const tx = new Transaction(db, { scope, writes, isolation: 'serializable' });
    return tx.getEntry(kept(), options);
  };
  return runOwnTransaction(transactions, readingWork(run));
}

/** Throws THEMIS_CONFIG_INVALID. */
function checkedCall<K, V, T>({ callback, options: given }: TransactionCall<K, V, T>) {
  if (typeof callback !== 'function') {
    throw invalid('The first argument of transaction() is a function that gets the transaction.');
  }
  const updated: SoleUpdate | undefined = Reflect.get(callback, soleUpdate);
  const options =
    updated === undefined
      ? callOptions.transaction.check(given)
      : callOptions.update.check(given, isHooked(updated.level));
  const { timeoutMs = limits.transactionTimeoutMs, signal, lease } = options;
  const { attemptsMax = limits.transactionAttemptsMax } = options;
  if (lease !== undefined) checkFence(lease);
  return { budget: { timeoutMs, attemptsMax }, protocol: checkedProtocol(options), signal, lease };
}

/** Throws THEMIS_CONFIG_INVALID. */
function checkedProtocol({
  protocol = defaultProtocol,
  isolation,
}: TransactionOptions): ProtocolName {
  if (typeof protocol !== 'string' || !Object.hasOwn(commitProtocols, protocol)) {
    const names = Object.keys(commitProtocols).join(' or ');
    throw invalid(`protocol is ${String(protocol)}; give ${names}.`);
  }
  const given = commitProtocols[protocol].isolation;
  if (isolation === undefined || isolation === given) return protocol;
  const message =
    `isolation is ${String(isolation)}, and the protocol ${protocol} gives ${given}. Two-phase ` +
    'commit gives serializable transactions, percolator those with snapshot isolation.';
  throw invalid(message);
}
