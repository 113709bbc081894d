/** Runs the callbacks of `db.transaction`, and commits their writes. */

import type { AbstractLevel } from 'abstract-level';
import { checkFence, fenceWrite } from '../../protocols/leases/index.js';
import {
  type Attempt,
  commitProtocols,
  defaultBudget,
  defaultProtocol,
  type Isolation,
  type LeanWork,
  type OutcomeReceiver,
  type ProtocolName,
  readingWork,
  type TransactionBudget,
  type TransactionOperation,
  type TransactionWork,
} from '../../protocols/transaction/index.js';
import { codeOf, invalid, must, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Clock } from '../../runtime/io/index.js';
import { excuse, kinds, unmeasured } from '../../runtime/slo/index.js';
import { ownKey } from '../../storage/state/index.js';
import type { PublicStore } from '../../store/contract/index.js';
import { runOwnTransaction } from '../../store/writes/index.js';
import {
  abortable,
  CallbackScope,
  callOptions,
  checkSignal,
  checkWriteBeside,
  codecOf,
  hasSpoiledItself,
  inheritedScope,
  isHooked,
  keptKey,
  levelIn,
  noSignal,
  noteInheritedWrite,
  ownOptions,
  ownScope,
  sendCommit,
} from '../level/index.js';
import { CallbackWrites } from './callback-writes.js';
import type { EntryOptions, TransactionOptions, ValueEntry } from './entry-methods.js';
import { type CallbackRun, soleUpdate, Transaction } from './transaction.js';
import { type SoleUpdate, UpdateGroups, updatedKey } from './update-groups.js';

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

/** Lets an update share its transaction with other updates of its key. */
function runGrouped<K, V, T>(call: TransactionCall<K, V, T>): Promise<T> {
  const store = call.store();
  const update: SoleUpdate | undefined = Object(call.callback)[soleUpdate];
  const key = update === undefined ? null : updatedKey(update);
  checkWriteBeside(store.transactions, key === null ? [] : [{ key }]);
  if (update === undefined || key === null) return runTransaction(call);
  const groups =
    updateGroups.get(store) ??
    new UpdateGroups(store, async (callback) => {
      return runTransaction({ ...call, callback, options: noOptions });
    });
  updateGroups.set(store, groups);
  return groups.run(key, update, () => runTransaction(call)) as Promise<T>;
}

/** Throws if the call is refused. */
function runTransaction<K, V, T>(call: TransactionCall<K, V, T>): Promise<T> {
  return new RunningTransaction(call).result();
}

/** Once may be chance: a shared queue runs the jobs of other requests in a callback's context. */
const spoiledRunsMax = 2;

const ignore = (): void => undefined;

/** One call of `transaction`. Invariant: only the scope of the latest run has not ended. */
class RunningTransaction<K, V, T> implements LeanWork<T> {
  readonly #call: TransactionCall<K, V, T>;
  readonly #store: PublicStore;
  readonly #terms: TransactionTerms;
  readonly #isolation: Isolation;
  readonly #outer: CallbackScope | null;
  /** The run of another transaction, if this call has its context. */
  readonly #inherited: CallbackScope | null;
  #runs = 0;
  /** Runs that a write in their own context has made conflict. */
  #spoiledRuns = 0;
  #latest: CallbackRun | null = null;
  /** The run of a lean attempt. */
  #first: CallbackRun | null = null;
  #sending = noSignal;
  /** These settle the promise of `result`. */
  #resolve: (result: T) => void = ignore;
  #reject: (error: unknown) => void = ignore;

  constructor(call: TransactionCall<K, V, T>) {
    this.#call = call;
    this.#store = call.store();
    const { transactions } = this.#store;
    this.#terms = checkedCall(call);
    this.#isolation = commitProtocols[this.#terms.protocol].isolation;
    this.#outer = ownScope();
    this.#inherited = inheritedScope(transactions);
  }

  result(): Promise<T> {
    const result = new Promise<T>((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    const { signal, budget } = this.#terms;
    if (this.#isLean && this.#store.transactions.runLean?.(this, budget)) return result;
    const committed = abortable(signal, (sending) => {
      this.#sending = sending;
      return this.#startWhenSet().catch((error: unknown) => this.#again(error, false));
    });
    this.#endWith(committed);
    return result;
  }

  resolve(result: T): void {
    try {
      this.#latest?.writes.committed();
      this.#resolve(result);
    } catch (error) {
      this.#reject(error);
    }
    this.#endRun();
  }

  reject(error: unknown): void {
    this.#endWith(this.#again(error, false));
  }

  #endWith(committed: Promise<T>): void {
    committed.then(
      (result) => this.resolve(result),
      (error: unknown) => {
        this.#endRun();
        this.#reject(error);
      },
    );
  }

  #startWhenSet(): Promise<T> {
    return this.#store.expiryClock?.whenSet()?.then(() => this.#start()) ?? this.#start();
  }

  #start(): Promise<T> {
    const { budget } = this.#terms;
    const attemptsMax = budget.attemptsMax - this.#runs;
    return this.#store.transactions.run(this.general(), { ...budget, attemptsMax });
  }

  /** Runs the transaction again if a clear has refused its commit; throws any other error. */
  async #again(error: unknown, wasRetried: boolean): Promise<T> {
    if (this.#runs >= this.#terms.budget.attemptsMax) throw error;
    const retried = this.#store.order.retry(error, () => this.#start(), wasRetried);
    return retried.catch((next: unknown) => this.#again(next, true));
  }

  general(): TransactionWork<T> {
    return {
      run: (attempt) => this.#run(attempt),
      commit: (attempt) => this.#commit(attempt),
      protocol: this.#terms.protocol,
    };
  }

  #run(attempt: Attempt): Promise<T> {
    const { signal, lease } = this.#terms;
    try {
      // After an abort the caller has left, and nobody would end this run.
      checkSignal(signal);
      const run = this.#beginRun(attempt);
      const begin = () =>
        this.#callBack<Promise<T> | T>(run, {
          returned: (result) => this.#finish(run, result),
          threw: (error) => Promise.reject(this.#excused(error, run.scope)),
        });
      return abortable(
        signal,
        lease === undefined ? begin : () => run.writes.fenceAll(lease).then(begin),
      );
    } catch (error) {
      return Promise.reject(error);
    }
  }

  call(attempt: Attempt, receiver: OutcomeReceiver<T, void>): void {
    this.#first = this.#beginRun(attempt);
    void this.#callBack(this.#first, receiver);
  }

  finish(result: T): Promise<T> | T {
    return this.#finish(must(this.#first, 'the callback was called'), result);
  }

  /**
   * Code that awaits a call which the callback has left running, as in `forEach(async …)`, may
   * write next. That write is refused, so the commit waits for it: it would have half the writes.
   */
  #finish(run: CallbackRun, result: T): Promise<T> | T {
    const finished = run.writes.finish(result);
    const continued = run.scope.whenContinued();
    if (continued === null) return finished;
    const both = finished instanceof Promise ? Promise.all([finished, continued]) : continued;
    return both.then(() => this.#finish(run, result));
  }

  thrown(error: unknown): unknown {
    return this.#excused(error, must(this.#first, 'the callback was called').scope);
  }

  /** Throws THEMIS_TRANSACTION_NESTED. */
  #beginRun(attempt: Attempt): CallbackRun {
    const { transactions, arbitration } = this.#store;
    this.#endRun();
    if (this.#latest !== null && hasSpoiledItself(this.#latest.scope)) this.#spoiledRuns++;
    if (this.#spoiledRuns === spoiledRunsMax) throw spoiledItself();
    const writes = new CallbackWrites(attempt, this.#call.clock, arbitration);
    const scope = new CallbackScope(transactions, attempt, writes, this.#outer);
    this.#runs++;
    this.#latest = { scope, writes, isolation: this.#isolation };
    scope.begin();
    this.#call.records?.begin(scope);
    return this.#latest;
  }

  #endRun(): void {
    this.#latest?.writes.end();
    this.#latest?.scope.end();
  }

  #callBack<R>(run: CallbackRun, receiver: OutcomeReceiver<T, R>): Promise<Awaited<R>> {
    return run.scope.runFor(receiver, this.#call.callback, new Transaction(this.#call.db, run));
  }

  /** Keeps an error of the callback's own out of the objectives, and returns it. */
  #excused(error: unknown, scope: CallbackScope): unknown {
    const isOwn = error instanceof Error && codeOf(error) !== codeOf(scope.failure);
    if (isOwn) excuse(error);
    return error;
  }

  /** Whether the callback may start at once, and `commit` would only send its writes. */
  get #isLean(): boolean {
    const { signal, lease } = this.#terms;
    if ((signal ?? lease ?? this.#inherited ?? this.#call.records) !== undefined) return false;
    return this.#isolation === 'serializable' && !this.#store.expiryClock?.whenSet();
  }

  #commit(attempt: Attempt): Promise<void> {
    const operations = attempt.operations.concat(this.#call.records?.operations() ?? []);
    if (operations.length === 0) return attempt.commit(operations);
    noteInheritedWrite(this.#inherited, operations);
    if (this.#isolation !== 'serializable') {
      operations.push(...(this.#latest?.writes.fences ?? []).map(fenceWrite));
    }
    const send = () => sendCommit(this.#sending, () => attempt.commit(operations));
    return this.#store.order.commit(operations, send);
  }
}

function spoiledItself(): ThemisError {
  const message =
    'Work that the callback of a transaction starts keeps writing its keys through the database. ' +
    'Those writes have taken effect, and the transaction wrote nothing. Pass tx to that work.';
  return new ThemisError('THEMIS_TRANSACTION_NESTED', message);
}

/** Reads an entry by one call, or in a transaction. The callback of another one may call it. */
export function readEntry<K, V>(
  { db, clock }: Pick<TransactionCall<K, V, never>, 'db' | 'clock'>,
  store: PublicStore,
  key: K,
  given: EntryOptions,
): Promise<ValueEntry<V> | undefined> {
  const { transactions, arbitration } = store;
  const options = ownOptions(given);
  const kept = keptKey(db, key, options);
  const run = (attempt: Attempt) => {
    const writes = new CallbackWrites(attempt, clock, arbitration);
    const scope = new CallbackScope(transactions, attempt, writes, null);
    const tx = new Transaction(db, { scope, writes, isolation: 'serializable' });
    return tx.getEntry(kept(), options);
  };
  const transact = () => runOwnTransaction(transactions, readingWork(run));
  const level = levelIn(db, options);
  if (store.getEntry === undefined || level.status !== 'open') return transact();
  const codec = codecOf(level, options);
  const stored = ownKey(codec.key(key));
  return store.getEntry(stored).then((entry) => {
    if (entry === null) return transact();
    const value = codec.decodeValue(entry.value, stored) as V | undefined;
    if (value === undefined) return undefined;
    return { value, version: entry.version, expiresMs: entry.expiresMs || undefined };
  });
}

interface TransactionTerms extends Pick<TransactionOptions, 'signal'> {
  readonly lease: TransactionOptions['lease'];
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
