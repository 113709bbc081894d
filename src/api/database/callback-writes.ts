/**
 * The writes of one run of a transaction's callback, from the calls on `tx` to the attempt.
 *
 * Most writes are validated, encoded and added to the attempt's write set within their call. A
 * write is *pending* if it cannot end there: an update, a clear and a write with a condition must
 * read first, and any write may queue behind an update of its key (call-order.ts).
 *
 * A callback need not await its writes, and may catch their errors. The transaction must still
 * commit all of them or none. So `finish` runs between the callback and the commit: it waits for
 * the pending writes, and throws the first error that any write had.
 *
 * A put whose time was over when the run began is a delete for the callback's reads, and a put for
 * the commit. One time judges all puts, so a record and its index entries agree.
 *
 * A write may name a lease. `finish` reads the fence of each lease through the attempt, so the
 * commit conflicts if the lease changes its holder. Listeners get their events after the commit.
 */

import {
  checkUnexpired,
  type Fence,
  type LeaseArbitration,
  readFence,
} from '../../protocols/leases/index.ts';
import {
  type Attempt,
  endedError,
  isInRange,
  keyOf,
  nameOf,
  type TransactionOperation,
  type VersionRead,
} from '../../protocols/transaction/index.ts';
import { assert, invalid, type KeyRange, ThemisError, Waiters } from '../../runtime/base/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { checkUserKey, pagesOf } from '../../storage/state/index.ts';
import { checkKey, copyOf, expiryOf, isKeyList, type Lifetime } from '../../store/writes/index.ts';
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
  defaultTtl,
  type ExecutionWrites,
  emitClear,
  expectedVersion,
  isHooked,
  type KeyOptions,
  levelIn,
  noFences,
  type OptionsCheck,
  ownStoredKey,
  ownStoredValue,
  parentOf,
  quotedKey,
  StoredOperations,
  storedRange,
  versionConflict,
  type WriteConditions,
  withFence,
} from '../level/index.ts';
import { CallOrder, type PendingCall } from './call-order.ts';

type LimitedOptions = KeyOptions & { readonly limit?: number };

const done = Promise.resolve();
/** Keys that a clear reads at once. */
const clearedAtOnce = 1000;

/**
 * Invariants: `finish` succeeds only when no write is pending and none has failed; no write
 * is accepted afterwards; `fences` only grows, and its first `#fencesRead` have been read.
 */
export class CallbackWrites implements ExecutionWrites {
  #order: CallOrder | null = null;
  /** Leases that the commit needs. */
  fences = noFences;
  #fencesRead = 0;
  readonly #attempt: Attempt;
  readonly #clock: Clock;
  readonly #beganMs: number;
  readonly #arbitration: LeaseArbitration;
  #stored: StoredOperations | null = null;
  #clearEvents: (readonly [AnyLevel, object])[] | null = null;
  #pending = 0;
  #onNonePending: Waiters | null = null;
  /** The first error of a write, wrapped because an update may throw any value. */
  #failure: { readonly error: unknown } | null = null;
  #isFinished = false;
  /** The last write of each key, by its name; null until a call needs it. */
  #written: Map<string, 'put' | 'del'> | null = null;
  /** The keys whose last write is a put that had expired, by their names; null without any. */
  #expired: Map<string, TransactionOperation> | null = null;
  /** The name of a key that the callback has read through the database after it had written it. */
  #readOutdated: string | undefined;
  #mayBeOutdated = false;
  /** How often each key was written while an update was pending, from its first update on. */
  #writeCounts: Map<string, number> | null = null;

  constructor(attempt: Attempt, clock: Clock, arbitration: LeaseArbitration) {
    this.#attempt = attempt;
    this.#clock = clock;
    this.#beganMs = clock.wallMs();
    this.#arbitration = arbitration;
  }

  get order(): CallOrder {
    this.#order ??= new CallOrder();
    return this.#order;
  }

  /** Whether no call of the transaction waits for another. */
  get isIdle(): boolean {
    return this.#order?.isIdle ?? true;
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
      if (this.#isFinished) throw endedError();
      const options: object = checkWrite(level, call, givenOptions, given);
      if (!Array.isArray(given)) {
        throw invalid('The operations of a batch are an array.');
      }
      // A batch may have no operation to carry its lease.
      this.requireLease(options);
      this.#stored ??= new StoredOperations('transaction');
      const encoded = this.#stored.of(level, given, options);
      const { operations, conditions, fences } = checkedWrite(encoded, this.#clock);
      for (const fence of fences) this.fences = withFence(this.fences, fence);
      return this.#applyInOrder(operations, conditions, update);
    } catch (error) {
      this.#failure ??= { error: coded(error) };
      return Promise.reject(coded(error));
    }
  }

  /** Deletes the keys that a scan would give. Later calls of any key wait for it. */
  clear(from: AnyLevel, given: object | undefined, extraArgument: unknown): Promise<void> {
    return this.addPending(this.#clear(from, given, extraArgument));
  }

  async #clear(from: AnyLevel, given: object | undefined, extraArgument: unknown): Promise<void> {
    if (this.#isFinished) throw endedError();
    checkSoleOptions(extraArgument);
    const checked = callOptions.newestClear.check<LimitedOptions>(given);
    const level = levelIn(from, checked);
    const { boundCheck, ...options } = clearedRange(level, checked);
    checkSignal(options.signal);
    const range = storedRange(level, options);
    const limit = (options.limit ?? -1) < 0 ? Number.POSITIVE_INFINITY : Number(options.limit);
    await this.order.run('write', 'all', async () => {
      if (boundCheck !== undefined) await boundCheck(this.#attempt);
      await this.#deleteAll(range, limit);
    });
    this.#clearEvents ??= [];
    this.#clearEvents.push([level, options]);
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
    if (!this.#mayWriteAtOnce(level)) return false;
    try {
      const stored = ownStoredKey(level, key);
      checkUserKey(stored);
      checkKey(stored);
      if (type === 'del') this.#attempt.write([{ type, key: stored }], 'stable');
      else {
        const ttlMs = defaultTtl(level);
        const expiresMs = ttlMs === undefined ? undefined : expiryOf({ ttlMs }, this.#clock);
        const bytes = ownStoredValue(level, value);
        this.#attempt.write([{ type, key: stored, value: bytes, expiresMs }], 'stable');
      }
      return true;
    } catch {
      return false;
    }
  }

  /** `writeAtOnce` for deletes of keys that are bytes. The caller must not change those. */
  deleteAtOnce(level: AnyLevel, deletes: readonly { type: 'del'; key: Uint8Array }[]): boolean {
    if (!this.#mayWriteAtOnce(level) || parentOf(level) !== null) return false;
    try {
      for (const { key } of deletes) {
        checkUserKey(key);
        checkKey(key);
      }
      this.#attempt.write(deletes, 'stable');
      return true;
    } catch {
      return false;
    }
  }

  #mayWriteAtOnce(level: AnyLevel): boolean {
    if (this.#isFinished || this.#written !== null || !this.isIdle) return false;
    return this.#expired === null && !isHooked(level);
  }

  /** Resolves when the condition of a call that writes nothing holds. */
  check(key: Uint8Array, options: WriteConditions): Promise<void> {
    const version = expectedVersion(options);
    return version === null ? done : this.#apply([], [{ key, version }]);
  }

  /** For a call that may not pass its lifetime on to `write`. Throws THEMIS_CONFIG_INVALID. */
  checkLifetime(lifetime: Lifetime): void {
    expiryOf(lifetime, this.#clock);
  }

  /** Makes the commit depend on the lease of a call, even if the call writes nothing. */
  requireLease({ lease }: { readonly lease?: unknown }): void {
    if (lease === undefined) return;
    if (this.#isFinished) throw endedError();
    this.fences = withFence(this.fences, lease);
  }

  refuse(error: unknown): void {
    this.#failure ??= { error };
  }

  noteStoredRead(read: readonly Uint8Array[] | KeyRange): void {
    this.#readOutdated ??= this.#writtenAmong(read);
  }

  noteInheritedRead(read: readonly Uint8Array[] | KeyRange): void {
    this.#mayBeOutdated ||= this.#writtenAmong(read) !== undefined;
  }

  /** Whether any read through the database may have missed a write. */
  get mayHaveReadOutdated(): boolean {
    return this.#mayBeOutdated || this.#readOutdated !== undefined;
  }

  #writtenAmong(read: readonly Uint8Array[] | KeyRange): string | undefined {
    const written = this.#lastWrites();
    return isKeyList(read)
      ? read.map(nameOf).find((name) => written.has(name))
      : [...written.keys()].find((name) => isInRange(name, read));
  }

  /** Calls the function of an update. Rejects if its result would undo its own write of the key. */
  async changed<T>(key: Uint8Array, change: () => Promise<T> | T): Promise<T> {
    const name = nameOf(key);
    this.#writeCounts ??= new Map();
    const before = this.#writeCounts.getOrInsert(name, 0);
    const value = await change();
    if (value === undefined || this.#writeCounts.get(name) === before) return value;
    throw invalid(
      `${quotedKey(key)} was written while the function of its update ran, whose result would ` +
        'undo that write. Make the two writes one after the other.',
    );
  }

  /** Makes `finish` wait for a write, and fail if the write fails. */
  async addPending<T>(write: Promise<T>): Promise<T> {
    this.#pending++;
    try {
      return await write;
    } catch (error) {
      this.#failure ??= { error };
      throw error;
    } finally {
      if (--this.#pending === 0) this.#onNonePending?.wake();
    }
  }

  /** Passes on the result of the callback when all writes are accepted, or throws. */
  finish<T>(result: T): T | Promise<T> {
    if (this.#pending > 0 && this.#failure === null) {
      this.#onNonePending ??= new Waiters();
      return this.#onNonePending.wait().then(() => this.finish(result));
    }
    this.#isFinished = true;
    if (this.#failure !== null) throw this.#failure.error;
    if (this.#expired !== null) this.#attempt.write([...this.#expired.values()], 'stable');
    return this.fences.length === 0 ? result : this.#readFences().then(() => result);
  }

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

  /** The attempt has ended, so the calls that still wait fail now. */
  end(): void {
    this.#order?.release();
  }

  /** Emits the events `clear`, and one event `write` at each level, after the commit. */
  committed(): void {
    for (const [level, options] of this.#clearEvents ?? []) emitClear(level, options);
    this.#stored?.emit();
  }

  /** Applies a write now, or a copy of it after the pending calls on its keys. */
  #applyInOrder(
    operations: readonly TransactionOperation[],
    conditions: readonly VersionRead[],
    update: PendingCall | undefined,
  ): Promise<void> {
    // An update holds its own key already; its hooks may add others.
    const holdsItsKeys = update !== undefined && operations.length === 1;
    if (this.isIdle || holdsItsKeys) return this.#apply(operations, conditions);
    const { order } = this;
    const names = operations.map(({ key }) => nameOf(key));
    if (!order.holds(names)) return this.#apply(operations, conditions);
    const copies = operations.map((operation) => copyOf(operation));
    return this.addPending(
      order.run('write', names, () => this.#apply(copies, conditions), update),
    );
  }

  /** Adds the operations to the write set at once. A condition that fails later fails `finish`. */
  #apply(
    operations: readonly TransactionOperation[],
    conditions: readonly VersionRead[],
  ): Promise<void> {
    if (this.#readOutdated !== undefined) throw missedOwnWrite(keyOf(this.#readOutdated));
    const stored = conditions.filter((condition) => this.#needsStoredVersion(condition));
    const visible = operations.map((operation) => this.#asRead(operation));
    this.#attempt.write(visible);
    if (this.#written !== null || this.#writeCounts !== null) this.#note(visible);
    if (stored.length === 0) return done;
    const checks = stored.map((condition) => checkHolds(this.#attempt, condition));
    return this.addPending(Promise.all(checks).then(() => undefined));
  }

  #note(operations: readonly TransactionOperation[]): void {
    for (const { key, type } of operations) {
      const name = nameOf(key);
      this.#written?.set(name, type);
      const count = this.#writeCounts?.get(name);
      if (count !== undefined) this.#writeCounts?.set(name, count + 1);
    }
  }

  #lastWrites(): Map<string, 'put' | 'del'> {
    this.#written ??= new Map(this.#attempt.operations.map(({ key, type }) => [nameOf(key), type]));
    return this.#written;
  }

  /** An update that keeps the time of a value hides nothing: that value's expiry is a conflict. */
  #asRead(operation: TransactionOperation): TransactionOperation {
    const { key } = operation;
    this.#expired?.delete(nameOf(key));
    const expiresMs = operation.type === 'put' ? operation.expiresMs : undefined;
    if (expiresMs === undefined || expiresMs > this.#beganMs) return operation;
    if (expiresMs === this.#attempt.expiryOf(key)) return operation;
    this.#expired ??= new Map();
    this.#expired.set(nameOf(key), copyOf(operation));
    return { type: 'del', key };
  }

  /**
   * Checks a condition against the transaction's own writes. Returns true if the stored version
   * must be checked, too. A key that was put keeps that version until the commit.
   *
   *   last own write   expects absence   expects a version
   *   none             stored version    stored version
   *   put              throws            stored version
   *   del              holds             throws
   */
  #needsStoredVersion(condition: VersionRead): boolean {
    const expectsAbsence = condition.version === 0;
    switch (this.#lastWrites().get(nameOf(condition.key))) {
      case 'put':
        if (expectsAbsence) throw versionConflict(condition, 'was written in this transaction');
        return true;
      case 'del':
        if (!expectsAbsence) throw versionConflict(condition, 'was deleted in this transaction');
        return false;
      default:
        return true;
    }
  }
}

function missedOwnWrite(key: Uint8Array): ThemisError {
  const message =
    `The callback of a transaction wrote ${quotedKey(key)}, read it through the database, which ` +
    'lacks that write, and went on writing; nothing was written. Read through tx.';
  return new ThemisError('THEMIS_TRANSACTION_NESTED', message);
}
