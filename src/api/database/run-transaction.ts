/**
 * One call of `db.transaction`, from the check of its options to its events.
 *
 * The store makes *attempts* until one commits. Each attempt gets a *run* of the callback:
 *
 * 1. begin    the run before it ends, and the new one gets its scope and its writes
 * 2. call     the callback gets `tx`
 * 3. finish   the writes that the callback has left pending end, or fail the transaction
 * 4. commit   the writes go to the store, in their order among the database's calls
 *
 * A store takes these steps in one of two forms. `general` has a promise for each. A call without
 * a signal, a lease or records also offers them as the methods of LeanWork, where the store
 * commits by itself; it turns to the general form when a lean attempt cannot go on.
 *
 * Invariant: every run but the latest has ended.
 */

import { fenceWrite } from '../../protocols/leases/index.ts';
import type {
  Attempt,
  Isolation,
  LeanWork,
  OutcomeReceiver,
  TransactionOperation,
  TransactionWork,
} from '../../protocols/transaction/index.ts';
import { callerContext, codeOf, must, ThemisError } from '../../runtime/base/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { excuse, kinds } from '../../runtime/slo/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import {
  abortable,
  CallbackScope,
  checkSignal,
  checkWriteBeside,
  hasSpoiledItself,
  inheritedScope,
  noOptions,
  noSignal,
  noteInheritedWrite,
  ownScope,
  sendCommit,
} from '../level/index.ts';
import { CallbackWrites } from './callback-writes.ts';
import type { TransactionOptions } from './entry-methods.ts';
import {
  type CallbackExecution,
  soleUpdate,
  Transaction,
  type TransactionLevel,
} from './transaction.ts';
import { checkedTerms, type TransactionTerms } from './transaction-terms.ts';
import { type SoleUpdate, UpdateGroups, updatedKey } from './update-groups.ts';

interface TransactionCall<K, V, T> {
  readonly db: TransactionLevel<K, V>;
  readonly clock: Clock;
  readonly store: PublicStore;
  readonly callback: (tx: Transaction<K, V>) => Promise<T> | T;
  readonly options: TransactionOptions;
  readonly records?: TransactionRecords;
}

/** Reserved keys that belong to a transaction; its hooks and events do not see them. */
interface TransactionRecords {
  /** Called before the callback runs, each time. */
  begin(scope: CallbackScope): void;
  /** Operations that are committed with the writes of the callback. */
  operations(): readonly TransactionOperation[];
}

/** Its recorded latency includes the callback and its retries. */
export function runTransaction<K, V, T>(call: TransactionCall<K, V, T>): Promise<T> {
  const { calls, transactions } = call.store;
  const beganMs = calls.begin(kinds.transaction);
  let result: Promise<T>;
  try {
    const update: SoleUpdate | undefined = Object(call.callback)[soleUpdate];
    const key = update === undefined ? null : updatedKey(update);
    checkWriteBeside(transactions, key === null ? [] : [{ key }]);
    result = update === undefined || key === null ? runAlone(call) : runUpdate(call, update, key);
  } catch (error) {
    result = Promise.reject(error);
  }
  return calls.end(kinds.transaction, beganMs, result);
}

const updateGroups = new WeakMap<PublicStore, UpdateGroups>();

/** An update may share its transaction with other updates of its key. */
function runUpdate<K, V, T>(call: TransactionCall<K, V, T>, update: SoleUpdate, key: Uint8Array) {
  const { db, clock, store } = call;
  const groups = updateGroups.getOrInsertComputed(store, () => groupsOf(db, clock, store));
  return groups.run(key, update, () => runAlone(call)) as Promise<T>;
}

function groupsOf<K, V>(db: TransactionLevel<K, V>, clock: Clock, store: PublicStore) {
  return new UpdateGroups(store, async (callback) =>
    runAlone({ db, clock, store, callback, options: noOptions }),
  );
}

/** Throws THEMIS_CONFIG_INVALID. */
function runAlone<K, V, T>(call: TransactionCall<K, V, T>): Promise<T> {
  return new RunningTransaction(call).start();
}

/** One run of the callback. */
class OneExecution<K, V, T> implements CallbackExecution {
  readonly scope: CallbackScope;
  readonly writes: CallbackWrites;
  readonly isolation: Isolation;
  readonly #call: TransactionCall<K, V, T>;

  constructor(
    call: TransactionCall<K, V, T>,
    attempt: Attempt,
    isolation: Isolation,
    outer: CallbackScope | null,
  ) {
    const { transactions, arbitration } = call.store;
    this.#call = call;
    this.isolation = isolation;
    this.writes = new CallbackWrites(attempt, call.clock, arbitration);
    this.scope = new CallbackScope(transactions, attempt, this.writes, outer);
    this.scope.begin();
    call.records?.begin(this.scope);
  }

  call<R>(receiver: OutcomeReceiver<T, R>): Promise<Awaited<R>> {
    return this.scope.runFor(receiver, this.#call.callback, new Transaction(this.#call.db, this));
  }

  /**
   * Code that awaits a call which the callback has left running, as in `forEach(async …)`, may
   * write next. That write is refused, so the commit waits for it: it would have half the writes.
   */
  finish(result: T): Promise<T> | T {
    const finished = this.writes.finish(result);
    const continued = this.scope.whenContinued();
    if (continued === null) return finished;
    const both = finished instanceof Promise ? Promise.all([finished, continued]) : continued;
    return both.then(() => this.finish(result));
  }

  /** Keeps an error of the callback's own out of the objectives, and returns it. */
  thrown(error: unknown): unknown {
    if (error instanceof Error && codeOf(error) !== codeOf(this.scope.failure)) excuse(error);
    return error;
  }

  /** Idempotent. */
  end(): void {
    this.writes.end();
    this.scope.end();
  }
}

/** Once may be chance: a shared queue runs the jobs of other requests in a callback's context. */
const spoiledRunsMax = 2;

class RunningTransaction<K, V, T> implements LeanWork<T> {
  readonly #call: TransactionCall<K, V, T>;
  readonly #terms: TransactionTerms;
  readonly #outcome = Promise.withResolvers<T>();
  /** For the callback and the listeners: a store retries and answers transactions in groups. */
  readonly #caller = callerContext();
  /** The run of another store's transaction, if its callback makes this call. */
  readonly #outer = ownScope();
  /** The run of another transaction, if this call has its context. */
  readonly #inherited: CallbackScope | null;
  #runs = 0;
  /** Runs that a write in their own context has made conflict. */
  #spoiledRuns = 0;
  #latest: OneExecution<K, V, T> | null = null;
  /** The run of the lean attempt. Its callback may end after later runs have begun. */
  #lean: OneExecution<K, V, T> | null = null;
  #sending = noSignal;

  constructor(call: TransactionCall<K, V, T>) {
    this.#call = call;
    this.#terms = checkedTerms(call.callback, call.options);
    this.#inherited = inheritedScope(call.store.transactions);
  }

  start(): Promise<T> {
    const { transactions, expiryClock } = this.#call.store;
    const { signal, lease, budget, isolation } = this.#terms;
    const isPlain = (signal ?? lease ?? this.#inherited ?? this.#call.records) === undefined;
    const mayBeLean = isPlain && isolation === 'serializable' && !expiryClock?.whenSet();
    if (mayBeLean && transactions.runLean?.(this, budget)) return this.#outcome.promise;
    const committed = abortable(signal, (sending) => {
      this.#sending = sending;
      const first = expiryClock?.whenSet()?.then(() => this.#attempt()) ?? this.#attempt();
      return first.catch((error: unknown) => this.#afterClear(error, false));
    });
    this.#endWith(committed);
    return this.#outcome.promise;
  }

  general(): TransactionWork<T> {
    return {
      run: (attempt) => this.#caller.runInAsyncScope(this.#run, this, attempt),
      commit: (attempt) => this.#commit(attempt),
      protocol: this.#terms.protocol,
    };
  }

  call(attempt: Attempt, receiver: OutcomeReceiver<T, void>): void {
    this.#lean = this.#begin(attempt);
    void this.#lean.call(receiver);
  }

  finish(result: T): Promise<T> | T {
    return must(this.#lean, 'the callback was called').finish(result);
  }

  thrown(error: unknown): unknown {
    return must(this.#lean, 'the callback was called').thrown(error);
  }

  /** A listener that throws fails the call, although it has committed. */
  resolve(result: T): void {
    try {
      const writes = this.#latest?.writes;
      if (writes !== undefined) this.#caller.runInAsyncScope(writes.committed, writes);
      this.#outcome.resolve(result);
    } catch (error) {
      this.#outcome.reject(error);
    }
    this.#latest?.end();
  }

  reject(error: unknown): void {
    this.#endWith(this.#afterClear(error, false));
  }

  /** Makes attempts in the general form, for the rest of the budget. */
  #attempt(): Promise<T> {
    const { budget } = this.#terms;
    const attemptsMax = budget.attemptsMax - this.#runs;
    return this.#call.store.transactions.run(this.general(), { ...budget, attemptsMax });
  }

  /** Runs the transaction again if a clear has refused its commit; throws any other error. */
  async #afterClear(error: unknown, wasRetried: boolean): Promise<T> {
    if (this.#runs >= this.#terms.budget.attemptsMax) throw error;
    const retried = this.#call.store.order.retry(error, () => this.#attempt(), wasRetried);
    return retried.catch((next: unknown) => this.#afterClear(next, true));
  }

  #endWith(committed: Promise<T>): void {
    committed.then(
      (result) => this.resolve(result),
      (error: unknown) => {
        this.#latest?.end();
        this.#outcome.reject(error);
      },
    );
  }

  /** Throws THEMIS_TRANSACTION_NESTED. */
  #begin(attempt: Attempt): OneExecution<K, V, T> {
    this.#latest?.end();
    if (this.#latest !== null && hasSpoiledItself(this.#latest.scope)) this.#spoiledRuns++;
    if (this.#spoiledRuns === spoiledRunsMax) throw spoiledItself();
    this.#runs++;
    this.#latest = new OneExecution(this.#call, attempt, this.#terms.isolation, this.#outer);
    return this.#latest;
  }

  /** Steps 1 to 3 in the general form. */
  #run(attempt: Attempt): Promise<T> {
    const { signal, lease } = this.#terms;
    try {
      // After an abort the caller has left, and nobody would end this run.
      checkSignal(signal);
      const run = this.#begin(attempt);
      const call = () =>
        run.call<Promise<T> | T>({
          returned: (result) => run.finish(result),
          threw: (error) => Promise.reject(run.thrown(error)),
        });
      return abortable(signal, lease ? () => run.writes.fenceAll(lease).then(call) : call);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #commit(attempt: Attempt): Promise<void> {
    const operations = attempt.operations.concat(this.#call.records?.operations() ?? []);
    if (operations.length === 0) return attempt.commit(operations);
    noteInheritedWrite(this.#inherited, operations);
    // Snapshot isolation checks no reads, so the commit writes the fences that it has read.
    if (this.#terms.isolation !== 'serializable') {
      operations.push(...(this.#latest?.writes.fences ?? []).map(fenceWrite));
    }
    const send = () => sendCommit(this.#sending, () => attempt.commit(operations));
    return this.#call.store.order.commit(operations, send);
  }
}

function spoiledItself(): ThemisError {
  const message =
    'Work that the callback of a transaction starts keeps writing its keys through the database. ' +
    'Those writes have taken effect, and the transaction wrote nothing. Pass tx to that work.';
  return new ThemisError('THEMIS_TRANSACTION_NESTED', message);
}
