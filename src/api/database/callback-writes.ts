/**
 * The writes of one run of a callback. They reach the attempt in call order for each key. The first
 * refused write fails the transaction, whether or not the callback awaits it.
 */

import {
  checkUnexpired,
  type Fence,
  type LeaseArbitration,
  readFence,
} from '../../protocols/leases/index.js';
import {
  type Attempt,
  endedError,
  nameOf,
  type TransactionOperation,
  type VersionRead,
} from '../../protocols/transaction/index.js';
import { assert, invalid, type KeyRange, Waiters } from '../../runtime/base/index.js';
import type { Clock } from '../../runtime/io/index.js';
import { checkUserKey, pagesOf } from '../../storage/state/index.js';
import { checkKey, copyOf } from '../../store/writes/index.js';
import {
  type AnyLevel,
  callOptions,
  checkedWrite,
  checkHolds,
  checkSignal,
  checkSoleOptions,
  checkWrite,
  clearedRange,
  coded,
  expectedVersion,
  hookedOperations,
  isObserved,
  type KeyOptions,
  levelIn,
  noFences,
  type OptionsCheck,
  storedKey,
  storedRange,
  storedValue,
  versionConflict,
  type WriteConditions,
  type WriteEvents,
  withFence,
} from '../level/index.js';
import { CallOrder, type PendingCall } from './call-order.js';

type LimitedOptions = KeyOptions & { readonly limit?: number };

const done = Promise.resolve();
/** Keys that a clear reads at once. */
const clearedAtOnce = 1000;

/**
 * Invariants: `finish` succeeds only when no write is still reading and none was refused; no write
 * is accepted afterwards; `fences` only grows, and its first `#fencesRead` have been read.
 */
export class CallbackWrites {
  readonly order = new CallOrder();
  /** Leases that the commit needs. */
  fences = noFences;
  #fencesRead = 0;
  readonly #attempt: Attempt;
  readonly #clock: Clock;
  readonly #arbitration: LeaseArbitration;
  readonly #events: WriteEvents = new Map();
  /** The events `clear`, which follow the commit. */
  #clears: (readonly [AnyLevel, object])[] | null = null;
  /** Writes that wait for a read: updates, clears, and writes with a condition. */
  #reading = 0;
  readonly #onRead = new Waiters();
  #refusal: { readonly error: unknown } | null = null;
  #isOver = false;
  /** The last write of each key, by its name; null until a condition needs it. */
  #written: Map<string, 'put' | 'del'> | null = null;

  constructor(attempt: Attempt, clock: Clock, arbitration: LeaseArbitration) {
    this.#attempt = attempt;
    this.#clock = clock;
    this.#arbitration = arbitration;
  }

  /** Resolves when the conditions hold. `update` is the call that makes this write, if any. */
  write(
    level: AnyLevel,
    given: readonly object[],
    givenOptions: object | undefined,
    call: OptionsCheck,
    update?: PendingCall,
  ): Promise<void> {
    try {
      if (this.#isOver) throw endedError();
      const options: object = checkWrite(level, call, givenOptions, given);
      if (!Array.isArray(given)) {
        throw invalid('The operations of a batch are an array.');
      }
      // A batch may have no operation to carry its lease.
      this.requireLease(options);
      const encoded = hookedOperations(level, given, options, this.#events);
      const { operations, conditions, fences } = checkedWrite(encoded, this.#clock);
      for (const fence of fences) this.fences = withFence(this.fences, fence);
      const { order } = this;
      const names = order.isIdle ? null : operations.map(({ key }) => nameOf(key));
      // An update holds its own key already; its hooks may add others.
      const isHeld = update !== undefined && operations.length === 1;
      if (names === null || isHeld || !order.holds(names))
        return this.#apply(operations, conditions);
      const own = operations.map((one) => copyOf(one));
      return this.awaited(order.run('write', names, () => this.#apply(own, conditions), update));
    } catch (error) {
      this.#refusal ??= { error: coded(error) };
      return Promise.reject(coded(error));
    }
  }

  /** Deletes the keys that a scan would give. Later calls of any key wait for it. */
  clear(from: AnyLevel, given: object | undefined, second: unknown): Promise<void> {
    const cleared = async (): Promise<void> => {
      if (this.#isOver) throw endedError();
      checkSoleOptions(second);
      const checked = callOptions.newestClear.check<LimitedOptions>(given);
      const level = levelIn(from, checked);
      const options = { ...clearedRange(level, checked) };
      checkSignal(options.signal);
      const range = storedRange(level, options);
      const limit = (options.limit ?? -1) < 0 ? Number.POSITIVE_INFINITY : Number(options.limit);
      await this.order.run('write', 'all', () => this.#deleteAll(range, limit));
      this.#clears ??= [];
      this.#clears.push([level, options]);
      if ('db' in level) {
        this.#clears.push([level.db as AnyLevel, { ...range, limit, keyEncoding: 'buffer' }]);
      }
    };
    return this.awaited(cleared());
  }

  async #deleteAll(range: KeyRange, limit: number): Promise<void> {
    if (limit === 0) return;
    let left = limit;
    for await (const page of pagesOf(this.#attempt.iterate(range), Math.min(left, clearedAtOnce))) {
      const deletes = page.slice(0, left).map(([key]) => ({ type: 'del', key }) as const);
      await this.#apply(deletes, []);
      left -= deletes.length;
      if (left === 0) return;
    }
  }

  /**
   * The fast path of a write without options, hooks, listeners or pending updates. Returns false
   * if it needs `write`, which also reports any error.
   */
  writeAtOnce(level: AnyLevel, type: 'put' | 'del', key: unknown, value?: unknown): boolean {
    if (this.#isOver || this.#written !== null || !this.order.isIdle) return false;
    if (isObserved(level)) return false;
    try {
      const stored = storedKey(level, key);
      checkUserKey(stored);
      checkKey(stored);
      if (type === 'del') this.#attempt.write([{ type, key: stored }]);
      else this.#attempt.write([{ type, key: stored, value: storedValue(level, value) }]);
      return true;
    } catch {
      return false;
    }
  }

  /** Resolves when the condition of a call that writes nothing holds. */
  check(key: Uint8Array, options: WriteConditions): Promise<void> {
    const version = expectedVersion(options);
    return version === null ? done : this.#apply([], [{ key, version }]);
  }

  /** Makes the commit depend on the lease of a call, even if the call writes nothing. */
  requireLease({ lease }: { readonly lease?: unknown }): void {
    if (lease === undefined) return;
    if (this.#isOver) throw endedError();
    this.fences = withFence(this.fences, lease);
  }

  /** Fails the transaction for a write that the callback made beside it. */
  refuse(error: unknown): void {
    this.#refusal ??= { error };
  }

  /** Makes the commit wait for a write that reads first. */
  async awaited<T>(write: Promise<T>): Promise<T> {
    this.#reading++;
    try {
      return await write;
    } catch (error) {
      this.#refusal ??= { error };
      throw error;
    } finally {
      if (--this.#reading === 0) this.#onRead.wake();
    }
  }

  /** Passes on the result of the callback when all writes are accepted, or throws a refusal. */
  readonly finish = <T>(result: T): T | Promise<T> => {
    if (this.#reading > 0 && this.#refusal === null) {
      return this.#onRead.wait().then(() => this.finish(result));
    }
    this.#isOver = true;
    if (this.#refusal !== null) throw this.#refusal.error;
    return this.fences.length === 0 ? result : this.#readFences().then(() => result);
  };

  /** Makes the whole transaction depend on a lease. Throws THEMIS_FENCED. */
  fenceAll(fence: Fence): Promise<void> {
    this.fences = withFence(this.fences, fence);
    return this.#readFences();
  }

  async #readFences(): Promise<void> {
    for (const fence of this.fences) checkUnexpired(fence);
    assert(this.#fencesRead <= this.fences.length, 'no fence is removed');
    const fences = this.fences.slice(this.#fencesRead);
    this.#fencesRead = this.fences.length;
    for (const fence of fences) await readFence(this.#attempt, this.#arbitration, fence);
  }

  /** Emits the events `clear`, and one event `write` at each level, after the commit. */
  committed(): void {
    for (const [level, options] of this.#clears ?? []) level.emit('clear', options);
    for (const [level, operations] of this.#events) {
      if (operations.length > 0) level.emit('write', operations);
    }
  }

  #apply(
    operations: readonly TransactionOperation[],
    conditions: readonly VersionRead[],
  ): Promise<void> {
    const stored = conditions.filter((condition) => this.#isOnStored(condition));
    this.#attempt.write(operations);
    for (const { key, type } of operations) this.#written?.set(nameOf(key), type);
    if (stored.length === 0) return done;
    const checks = stored.map((condition) => checkHolds(this.#attempt, condition));
    return this.awaited(Promise.all(checks).then(() => undefined));
  }

  /**
   * Checks a condition against the earlier writes of the transaction; true if the stored version
   * decides. A key that was put keeps that version until the commit, as `getEntry` shows.
   */
  #isOnStored(condition: VersionRead): boolean {
    this.#written ??= new Map(this.#attempt.operations.map(({ key, type }) => [nameOf(key), type]));
    const type = this.#written.get(nameOf(condition.key));
    if (type === undefined) return true;
    if ((type === 'del') === (condition.version === 0)) return type === 'put';
    const state = `was ${type === 'put' ? 'written' : 'deleted'} in this transaction`;
    throw versionConflict(condition, state);
  }
}
