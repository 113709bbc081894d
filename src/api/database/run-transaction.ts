/** Runs the callbacks of `db.transaction`, and commits their writes. */

import type { AbstractLevel } from 'abstract-level';
import { checkFence, fenceWrite } from '../../protocols/leases/index.js';
import {
  type Attempt,
  commitProtocols,
  defaultBudget,
  defaultProtocol,
  type Isolation,
  type ProtocolName,
  readingWork,
  type TransactionBudget,
  type TransactionOperation,
  type TransactionWork,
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
  noSignal,
  ownOptions,
  type RepeatedRun,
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
  const beganMs = calls.begin(kinds.transaction);
  try {
    return calls.end(kinds.transaction, beganMs, runGrouped(call));
  } catch (error) {
    return calls.end(kinds.transaction, beganMs, Promise.reject(error));
  }
}

const updateGroups = new WeakMap<PublicStore, UpdateGroups>();

/** Lets an update share its transaction with other updates of its key, and a plan spare it. */
function runGrouped<K, V, T>(call: TransactionCall<K, V, T>): Promise<T> {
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
    new UpdateGroups(store, async (callback) => runTransaction({ ...call, callback, options: {} }));
  updateGroups.set(store, groups);
  return groups.run(name, update) as Promise<T>;
}

/** Throws if the call is refused. */
function runTransaction<K, V, T>(call: TransactionCall<K, V, T>): Promise<T> {
  return new RunningTransaction(call).result();
}

/** One call of `transaction`. Invariant: `#writes` belongs to the latest run of the callback. */
class RunningTransaction<K, V, T> {
  readonly #call: TransactionCall<K, V, T>;
  readonly #store: PublicStore;
  readonly #terms: TransactionTerms;
  readonly #isolation: Isolation;
  readonly #outer: CallbackScope | null;
  /** The repeated run of another transaction, if its callback makes this call. */
  readonly #caller: RepeatedRun | null;
  readonly #runs: CallbackRuns;
  #writes: CallbackWrites | null = null;
  #sending = noSignal;

  constructor(call: TransactionCall<K, V, T>) {
    this.#call = call;
    this.#store = call.store();
    const { transactions } = this.#store;
    this.#terms = checkedCall(call);
    this.#isolation = commitProtocols[this.#terms.protocol].isolation;
    this.#outer = outerScope(transactions);
    this.#runs = new CallbackRuns(transactions, this.#isolation === 'serializable');
    this.#caller = callingRun(transactions);
  }

  result(): Promise<T> {
    const { signal } = this.#terms;
    const ended = (result: T): T => this.#ended(result);
    if (signal === undefined) {
      const again = (error: unknown) => this.#again(error, false).then(ended, this.#failed);
      return this.#startWhenSet().then(ended, again);
    }
    const committed = abortable(signal, (sending) => {
      this.#sending = sending;
      return this.#startWhenSet().catch((error: unknown) => this.#again(error, false));
    });
    return committed.then(ended, this.#failed);
  }

  #ended(result: T): T {
    try {
      this.#writes?.committed();
      return result;
    } finally {
      this.#runs.end();
    }
  }

  readonly #failed = (error: unknown): never => {
    this.#runs.end();
    throw error;
  };

  #startWhenSet(): Promise<T> {
    return this.#store.expiryClock?.whenSet()?.then(() => this.#start()) ?? this.#start();
  }

  #start(): Promise<T> {
    const { transactions } = this.#store;
    const { budget, protocol } = this.#terms;
    const { count } = this.#runs;
    const work: TransactionWork<T> = {
      run: (attempt) => this.#run(attempt),
      commit: (attempt) => this.#commit(attempt),
      protocol,
    };
    if (count > 0) {
      return transactions.run(work, { ...budget, attemptsMax: budget.attemptsMax - count });
    }
    return (this.#isLean && transactions.runLean?.(work, budget)) || transactions.run(work, budget);
  }

  /** Runs the transaction again if a clear has refused its commit; throws any other error. */
  async #again(error: unknown, wasRetried: boolean): Promise<T> {
    if (this.#runs.count >= this.#terms.budget.attemptsMax) throw error;
    const retried = this.#store.order.retry(error, () => this.#start(), wasRetried);
    return retried.catch((next: unknown) => this.#again(next, true));
  }

  #run(attempt: Attempt): Promise<T> {
    const { db, clock, callback, records } = this.#call;
    const { transactions, arbitration, calls = unmeasured } = this.#store;
    const { signal, lease } = this.#terms;
    try {
      // After an abort the caller has left, and nobody would end this run.
      checkSignal(signal);
      const scope = new CallbackScope(transactions, attempt, this.#outer);
      const writes = new CallbackWrites(attempt, clock, arbitration);
      this.#writes = writes;
      this.#runs.begin(scope, writes);
      records?.begin(scope);
      const transaction = new Transaction(db, { scope, writes, isolation: this.#isolation });
      const thrown = (error: unknown): never => {
        if (error instanceof Error && codeOf(error) !== codeOf(scope.failure)) calls.excuse(error);
        throw error;
      };
      const inScope = () => scope.run(() => callback(transaction));
      const begin = () => Promise.resolve(this.#runs.run(inScope)).then(writes.finish, thrown);
      return abortable(
        signal,
        lease === undefined ? begin : () => writes.fenceAll(lease).then(begin),
      );
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Whether `#commit` would only send the writes of the attempt. */
  get #isLean(): boolean {
    const isUnchecked = this.#sending === noSignal && this.#caller === null;
    return isUnchecked && this.#call.records === undefined && this.#isolation === 'serializable';
  }

  #commit(attempt: Attempt): Promise<void> {
    const operations = attempt.operations.concat(this.#call.records?.operations() ?? []);
    if (operations.length === 0) return attempt.commit(operations);
    this.#caller?.checkKeys(operations);
    if (this.#isolation !== 'serializable') {
      operations.push(...(this.#writes?.fences ?? []).map(fenceWrite));
    }
    const send = () => sendCommit(this.#sending, () => attempt.commit(operations));
    return this.#store.order.commit(operations, send);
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

interface TransactionTerms extends Pick<TransactionOptions, 'signal' | 'lease'> {
  readonly budget: TransactionBudget;
  readonly protocol: ProtocolName;
}

/** The options of a call that has none. They need no copy and no check. */
export const noOptions: TransactionOptions = Object.freeze({});
const defaultTerms: TransactionTerms = {
  budget: defaultBudget,
  protocol: defaultProtocol,
  signal: undefined,
  lease: undefined,
};

/** Throws THEMIS_CONFIG_INVALID. */
function checkedCall<K, V, T>({
  callback,
  options: given,
}: TransactionCall<K, V, T>): TransactionTerms {
  if (typeof callback !== 'function') {
    throw invalid('The first argument of transaction() is a function that gets the transaction.');
  }
  if (given === noOptions) return defaultTerms;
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
