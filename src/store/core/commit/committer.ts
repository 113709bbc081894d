/**
 * The write path: encodes an atomic batch into the shared ring, proposes it to the log, and
 * acknowledges it when it is committed.
 *
 *   1  check     sizes; a batch that can never fit throws
 *   2  reserve   room in the ring, the pending index and `lag`; without room, the write waits
 *   3  propose   encode into the ring, add to the pending index, take the next log index
 *   4  settle    `committed` resolves the writes in the order of their indexes
 *
 * If no write is waiting, steps 1 to 3 run within the call, and the batch is copied only once. The
 * entries differ in when the batch is final: `put` and `write` at the call, `writeAt` once its
 * index is known, `writeChecked` after a check in the tick of step 3. `writeAtOnce` is a `write`
 * that returns null instead of waiting.
 *
 * A write that cannot be proposed waits in one of three queues (write-queues.ts). `roomFreed`
 * drains them in this order:
 *
 *   ahead     writes that take or release locks. Other writes wait for those locks, so a single
 *             first-in-first-out queue would deadlock
 *   parked    writes of locked keys, set aside so that they do not block writes of other keys
 *   waiting   all other writes, in call order. While it is not empty, new writes join it
 *
 * While the expiry sweeper is behind, writes with a TTL are `held` before they join `waiting`.
 *
 * Invariants:
 * - Each write settles exactly once, and only committed writes are acknowledged.
 * - Writes of one key take effect in call order, and so do the writes of one session.
 * - Proposals get increasing indexes, and a batch is encoded for the index that it gets.
 * - Waiting writes hold at most `waitingBytesMax` of memory, beside those in `ahead`.
 * - A call waits only for an index that the log has, so no wait depends on a later write.
 * - Every failure (leadership lost, log blocked or failed) settles every unsettled write.
 */

import type { ReplicatedLog, WriteNumber } from '../../../protocols/consensus/index.ts';
import {
  KeyLocks,
  nameOf,
  type Reader,
  RecentWrites,
  type WriteCheck,
  writeCommandOperation,
} from '../../../protocols/transaction/index.ts';
import {
  assert,
  closingError,
  isThemisError,
  messageOf,
  ThemisError,
  Waiters,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Timers } from '../../../runtime/io/index.ts';
import {
  commandHeaderBytes,
  indexLapsed,
  isClearRecord,
  isExpiryCommand,
  isRestoreGate,
  isVersionFloor,
  isWriteReceipt,
  operationBytes,
  operationKinds,
  PendingIndex,
  runsKey,
  staysWithShard,
  writeCommandHeader,
  writeOperation,
} from '../../../storage/state/index.ts';
import {
  checkedBytes,
  checkKey,
  checkValueBytes,
  copyOf,
  sizeOf,
  tooLarge,
  type WriteOperation,
  type WriteSize,
} from '../../writes/index.ts';
import { noSpaceForState } from '../apply/state-client.ts';
import type { ApplyLag } from './apply-lag.ts';
import {
  HeldWrites,
  type NewWrite,
  OpenProposals,
  type OperationsAt,
  ParkedWrites,
  type Reject,
  type Resolve,
  sessionHeldUp,
  type WaitingWrite,
  WriterQueue,
} from './write-queues.ts';

interface CommitWaiter {
  readonly index: number;
  readonly resolve: Resolve;
  readonly reject: Reject;
}

export interface CommitterOptions {
  readonly log: ReplicatedLog;
  readonly timers: Timers;
  /** Longest command that fits this log, in bytes. */
  readonly commandBytesMax: number;
  /** Called with errors that reject a write asynchronously, not with those that a call throws. */
  readonly rejected: (error: unknown) => void;
  /** Called when the waiting writes of a session are refused, because one has a locked key. */
  readonly sessionRefused?: (session: number) => void;
  /** Called with the expiry time of each proposed value that has one. */
  readonly expiring: (expiresMs: number) => void;
  /** Called with the key of each proposed record of a clear. */
  readonly clearRecorded?: (key: Uint8Array) => void;
  /** Whether writes with a TTL must wait; call `roomFreed` when that ends. Default: never. */
  readonly holdsExpiring?: () => boolean;
  /** Whether the state waits for disk space, and so frees no room in the ring. Default: never. */
  readonly isStalled?: () => boolean;
  /** Without it, only memory bounds the unapplied writes. */
  readonly lag?: ApplyLag;
  /** Memory of writers that may wait for room. Default limits.writersWaitingBytesMax. */
  readonly waitingBytesMax?: number;
}

export class Committer {
  readonly #options: CommitterOptions;
  readonly #log: ReplicatedLog;
  /** The proposed operations that the state has not applied yet. */
  readonly pending: PendingIndex;
  readonly #commandBytesMax: number;
  readonly #open: OpenProposals;
  /** Writes that take or release locks. */
  readonly #ahead = new WriterQueue();
  readonly #waiting = new WriterQueue();
  readonly #parked: ParkedWrites;
  readonly #held: HeldWrites;
  /** Memory of all writers that wait. */
  #waitingBytes = 0;
  readonly #onProposed = new Waiters();
  /**
   * True while waiting writes leave their queues. That releases claims on keys, which calls
   * `roomFreed` again.
   */
  #isDraining = false;
  #onCommitted: CommitWaiter[] = [];
  readonly #onAnswered = new Waiters();
  #ended: ThemisError | null = null;
  /** Keys of the commands that were proposed here, while a transaction is open. */
  readonly recentWrites = new RecentWrites();
  readonly locks = new KeyLocks();
  /** Counts proposed writes of the version floor, so that a cached floor can be invalidated. */
  floorWrites = 0;
  /** The stored and proposed gates of a restore, by name. A new leader loads the stored ones. */
  restoreGates = new Set<string>();
  /** The record under `runsKey` with the run of this open, even before the log has it. */
  runsRecord: Uint8Array | undefined;
  #unloggedRun: readonly WriteOperation[] | null = null;

  constructor(options: CommitterOptions) {
    this.#options = options;
    this.#log = options.log;
    this.pending = new PendingIndex(options.log.memory);
    this.#commandBytesMax = options.commandBytesMax;
    const overdue = (session: number): void => {
      options.sessionRefused?.(session);
      for (const [at, { reject }] of this.#takeWaiting(session).entries()) {
        reject(sessionHeldUp(at === 0));
      }
      this.roomFreed();
    };
    this.#parked = new ParkedWrites(this.locks, options.timers, overdue);
    this.#held = new HeldWrites(options.holdsExpiring ?? (() => false));
    this.#open = new OpenProposals(options.log.proposedIndex + 1);
    this.locks.released = () => this.roomFreed();
  }

  /** Logs the record before the first write, so that an open without writes changes nothing. */
  beginRun(record: Uint8Array): void {
    this.runsRecord = record;
    this.#unloggedRun = [{ type: 'put', key: runsKey, value: record }];
    this.floorWrites++;
  }

  /** The error that refuses all writes, or null. */
  get failure(): ThemisError | null {
    return this.#ended;
  }

  /** Writers proposed or waiting for room. */
  get openWriters(): number {
    const queued = this.#ahead.size + this.#waiting.size + this.#parked.size + this.#held.size;
    return this.#open.size + queued;
  }

  /** Whether a write waits for the log or for room. A write that waits for a lock does not count. */
  get awaitsCommit(): boolean {
    return this.#open.size + this.#waiting.size > 0;
  }

  /** Whether a proposed write has not settled yet. */
  get hasProposals(): boolean {
    return this.#open.size > 0;
  }

  checkInvariants(): void {
    this.recentWrites.checkInvariants();
    this.#parked.checkInvariants();
    const isWaiting = this.openWriters > this.#open.size;
    assert(isWaiting === this.#waitingBytes > 0, 'the memory of waiting writes is counted');
    for (const { index } of this.#onCommitted) {
      assert(this.#log.has?.(index) !== false, 'a call waits only for an index that the log has');
    }
  }

  /** Transactions see proposed writes, so this waits for the writes that have no room yet. */
  flush(): Promise<void> | null {
    return this.#waitingBytes > 0 ? this.writeAt(() => []) : null;
  }

  put(key: Uint8Array, value: Uint8Array): Promise<void> {
    checkKey(key);
    checkValueBytes(value.length);
    const bytes = commandHeaderBytes + operationBytes(key.length, value.length);
    if (bytes > this.#commandBytesMax) throw tooLarge(value.length, this.#commandBytesMax);
    const isLocked = this.locks.areHeld && !this.locks.isWritable(nameOf(key));
    const isHeld = this.#held.size > 0 && this.#held.mustWait([{ type: 'put', key, value }]);
    const offset = this.#room({ count: 1, bytes, isDelete: false }, isLocked || isHeld);
    if (offset < 0) return this.#waitWith([{ type: 'put', key, value }], bytes);
    const { memory } = this.#log;
    const at = writeCommandHeader(memory, offset, 1);
    writeOperation(memory, at, operationKinds.put, key, value);
    const index = this.#log.propose(bytes);
    this.#options.lag?.proposed(index, bytes);
    if (this.recentWrites.isRecording) this.recentWrites.add(key, index);
    this.pending.add(at, index);
    return new Promise((resolve, reject) => this.#open.add(index, resolve, reject));
  }

  /** Writes an atomic batch, with its number if it belongs to a session. */
  write(operations: readonly WriteOperation[], number?: WriteNumber): Promise<void> {
    const bytes = checkedBytes(operations, this.#commandBytesMax);
    const isLocked = this.#parked.mustWait(operations, number?.client);
    const isHeld = this.#held.mustWait(operations, number?.client);
    const offset = this.#room(sizeOf(operations, bytes), isLocked || isHeld);
    if (offset < 0) return this.#waitWith(operations, bytes, number);
    const index = this.#propose(operations, bytes, offset, number);
    return new Promise((resolve, reject) => this.#open.add(index, resolve, reject));
  }

  /** `write` that never waits: null without room. The caller has checked the locks. */
  writeAtOnce(operations: readonly WriteOperation[]): Promise<void> | null {
    const bytes = checkedBytes(operations, this.#commandBytesMax);
    const mustWait = this.#parked.size + this.#held.size > 0 || this.#held.mustWait(operations);
    const offset = this.#room(sizeOf(operations, bytes), mustWait);
    if (offset < 0) return null;
    const index = this.#propose(operations, bytes, offset);
    return new Promise((resolve, reject) => this.#open.add(index, resolve, reject));
  }

  /** Writes an atomic batch that is built for its log index, after all earlier `write`s. */
  writeAt(operationsAt: OperationsAt): Promise<void> {
    if (this.#ended !== null) throw this.#ended;
    if (this.#unloggedRun !== null) {
      this.#logRun(sizeOf(operationsAt(this.#log.proposedIndex + 1), 0).isDelete);
    }
    const operations = operationsAt(this.#log.proposedIndex + 1);
    const bytes = checkedBytes(operations, this.#commandBytesMax);
    const size = sizeOf(operations, bytes);
    const offset = this.#room(size, this.#parked.hasOrdered || this.#held.mustWait(null));
    if (offset < 0) {
      return this.#wait({ ...size, operations: null, operationsAt, numberOf: noNumber });
    }
    const index = this.#propose(operations, bytes, offset);
    return new Promise((resolve, reject) => this.#open.add(index, resolve, reject));
  }

  /** Writes an atomic batch if the check passes. The caller must not reuse the buffers. */
  writeChecked(operations: readonly WriteOperation[], options: WriteCheck): Promise<void> {
    const { check, ticket, isAhead = false, number: numberOf = noNumber } = options;
    if (this.#ended !== null) throw this.#ended;
    const bytes = checkedBytes(operations, this.#commandBytesMax);
    const size = sizeOf(operations, bytes, isAhead);
    const isLocked = !isAhead && this.#parked.mustWait(operations, undefined, ticket);
    const isFirst = isAhead || (ticket !== undefined && !isLocked);
    const offset = isFirst
      ? this.#roomAhead(size)
      : this.#room(size, isLocked || this.#held.mustWait(operations));
    if (offset >= 0) {
      check();
      const index = this.#propose(operations, bytes, offset, numberOf(), options.canWait);
      return new Promise((resolve, reject) => this.#open.add(index, resolve, reject));
    }
    const operationsAt = () => {
      check();
      return operations;
    };
    const write = { ...size, operations, operationsAt, numberOf, ticket };
    // Never refused as overload: the number of committing transactions is bounded already, and
    // other writes wait for their locks.
    return isAhead ? this.#enter(this.#ahead, write) : this.#wait(write);
  }

  /** Whether `writeChecked` with `isAhead` would propose these operations without waiting. */
  hasRoomAhead(operations: readonly WriteOperation[]): boolean {
    if (this.#ended !== null) throw this.#ended;
    const bytes = checkedBytes(operations, this.#commandBytesMax);
    return this.#roomAhead(sizeOf(operations, bytes, true)) >= 0;
  }

  /** Begins a transaction at this version or the newest; later writes are recorded for it. */
  beginTransaction(version?: number): Reader {
    if (version !== undefined) return this.recentWrites.beginEarlier(version, this.pending);
    return this.recentWrites.begin(this.#log.proposedIndex);
  }

  /**
   * Resolves when everything up to `index` is committed. Rejects with THEMIS_NOT_LEADER if a change
   * of leader drops the index, before or after this call.
   */
  whenCommitted(index: number): Promise<void> {
    if (index <= this.#log.committedIndex) return Promise.resolve();
    if (this.#log.has?.(index) === false) return Promise.reject(leadershipLost());
    if (this.#ended !== null) return Promise.reject(this.#ended);
    this.#log.hurry?.(index);
    return new Promise((resolve, reject) => {
      this.#onCommitted.push({ index, resolve, reject });
    });
  }

  /** Acknowledges all writes up to `index`. */
  committed(index: number): void {
    this.#open.resolveUpTo(index);
    if (this.#onCommitted.length > 0) {
      const reached = this.#onCommitted.filter((waiter) => waiter.index <= index);
      this.#onCommitted = this.#onCommitted.filter((waiter) => waiter.index > index);
      for (const { resolve } of reached) resolve();
    }
    if (this.#open.size === 0) this.#onAnswered.wake();
  }

  /** Resolves when every proposal is committed or has failed. */
  async answered(): Promise<void> {
    this.#log.hurry?.(this.#log.proposedIndex);
    if (this.#open.size > 0) await this.#onAnswered.wait();
  }

  /** Resolves when no writer waits for room. */
  allProposed(): Promise<void> {
    return this.#waitingBytes === 0 ? Promise.resolve() : this.#onProposed.wait();
  }

  /** Proposes waiting writes in order, as long as there is room. */
  roomFreed(): void {
    if (this.#waitingBytes === 0 || this.#isDraining) return;
    this.#isDraining = true;
    try {
      this.#proposeWaiting();
    } finally {
      this.#isDraining = false;
    }
  }

  /**
   * Rejects all unsettled writes. Commands from `firstUnproposed` on never left this replica;
   * another leader may still commit earlier ones.
   */
  leadershipLost(firstUnproposed: number): void {
    this.recentWrites.reset();
    this.#options.lag?.clear();
    const refused = leadershipLost();
    const open = outcomeOpen();
    for (const { reject } of this.#onCommitted.splice(0)) reject(refused);
    this.#open.rejectAll((index) => (index < firstUnproposed ? open : refused));
    for (const { reject } of this.#takeWaiting()) reject(refused);
    this.#onAnswered.wake();
  }

  /**
   * Rejects all unsettled writes, because the log finds no disk space. The log keeps the proposed
   * ones and may still write them, so their outcome is unknown.
   */
  logBlocked(): void {
    this.#rejectAll(waitsForSpace(), noSpaceForLog());
  }

  /** After a failure of the log or the state: rejects unsettled writes and refuses new ones. */
  fail(error: unknown): ThemisError {
    const failure = isThemisError(error)
      ? error
      : new ThemisError(
          'THEMIS_LOG_FAILED',
          `The log failed (${messageOf(error)}); writes without an answer may or may not ` +
            'survive. Close and reopen.',
          error,
        );
    this.#ended ??= failure;
    // The log may have the proposed writes, so their code must say that the outcome is unknown.
    const isOpen = failure.code === 'THEMIS_LOG_FAILED';
    this.#rejectAll(isOpen ? failure : failedMeanwhile(failure), failure);
    assert(this.openWriters === 0, 'a failure settles every write');
    return failure;
  }

  /** Rejects waiting writes and refuses new ones; proposed writes still settle. */
  close(): void {
    this.#ended ??= closingError();
    this.#refuseWaiting(this.#ended);
  }

  #rejectAll(ofProposed: ThemisError, ofOthers: ThemisError): void {
    this.#open.rejectAll(() => {
      this.#options.rejected(ofProposed);
      return ofProposed;
    });
    for (const { reject } of this.#onCommitted.splice(0)) reject(ofOthers);
    this.#refuseWaiting(ofOthers);
    this.#onAnswered.wake();
  }

  #refuseWaiting(error: ThemisError): void {
    for (const writer of this.#takeWaiting()) this.#refuse(writer, error);
  }

  #refuse(writer: WaitingWrite, error: unknown): void {
    writer.reject(error);
    this.#options.rejected(error);
  }

  #room(size: WriteSize, mustWait: boolean): number {
    if (this.#ended !== null) throw this.#ended;
    if (!this.#waiting.isEmpty || !this.#ahead.isEmpty || mustWait) return -1;
    return this.#reserve(size);
  }

  /** Reserves room for a write that bypasses locks and the writers waiting for them. */
  #roomAhead(size: WriteSize): number {
    return this.#ahead.isEmpty ? this.#reserve(size) : -1;
  }

  #proposeWaiting(): void {
    const [ahead, parked, waiting] = [this.#ahead, this.#parked, this.#waiting];
    for (const write of this.#held.release()) waiting.add(write);
    for (let next = ahead.first; next !== undefined; next = ahead.first) {
      if (!this.#take(next)) return;
      ahead.shift();
    }
    if (parked.size > 0 && !parked.offer((write) => this.#take(write))) return;
    for (let next = waiting.first; next !== undefined; next = waiting.first) {
      const { operations, session } = next;
      if (operations === null && parked.hasOrdered) return;
      if (operations !== null && parked.mustWait(operations, session)) parked.add(next);
      else if (!this.#take(next)) return;
      waiting.shift();
    }
  }

  /** Proposes a waiting write, or rejects it (on a full disk, for example). False without room. */
  #take(writer: WaitingWrite): boolean {
    let offset: number;
    let operations: readonly WriteOperation[];
    try {
      offset = this.#reserve(writer);
      if (offset < 0) return false;
      operations = writer.operationsAt(this.#log.proposedIndex + 1);
      const bytes = checkedBytes(operations, this.#commandBytesMax);
      assert(bytes === writer.bytes, 'operations for another index have as many bytes');
    } catch (error) {
      this.#refuse(writer, error);
      this.#left(writer);
      return true;
    }
    this.#left(writer);
    const index = this.#propose(operations, writer.bytes, offset, writer.numberOf());
    this.#open.add(index, writer.resolve, writer.reject);
    return true;
  }

  #reserve({ bytes, count, isDelete, isPromised }: WriteSize): number {
    const { lag, isStalled } = this.#options;
    // On a full disk the lag cannot fall, and deletes need the rest of the ring.
    const isLagging = lag?.isFull === true && isStalled?.() !== true;
    const isCrowded = isLagging || this.pending.size + count > limits.pendingOperationsMax;
    const offset =
      isCrowded || !this.#logRun(isDelete) ? -1 : this.#log.reserve(bytes, isDelete, isPromised);
    if (offset < 0 && isStalled?.() === true) throw noSpaceForState();
    return offset;
  }

  /** False without room. A full disk refuses the record if it refuses the write that follows. */
  #logRun(isDelete: boolean): boolean {
    const operations = this.#unloggedRun;
    if (operations === null) return true;
    const bytes = checkedBytes(operations, this.#commandBytesMax);
    const offset = this.#log.reserve(bytes, isDelete);
    if (offset < 0) return false;
    this.#unloggedRun = null;
    // A failure of this entry also rejects the write after it.
    const ignore = (): void => undefined;
    this.#open.add(this.#propose(operations, bytes, offset), ignore, ignore);
    return true;
  }

  #propose(
    operations: readonly WriteOperation[],
    bytes: number,
    offset: number,
    number?: WriteNumber,
    canWait?: boolean,
  ): number {
    const { memory } = this.#log;
    const index = this.#log.proposedIndex + 1;
    let at = writeCommandHeader(memory, offset, operations.length);
    for (const operation of operations) {
      const { type, key, expiresMs } = operation;
      const next = writeCommandOperation(memory, at, operation);
      const isExpiry = type === 'del' && expiresMs !== undefined;
      if (!isExpiry && !isWriteReceipt(key)) this.pending.add(at, index);
      if (!isExpiry && expiresMs !== undefined) this.#options.expiring(expiresMs);
      // No transaction reads the records that stay with the shard.
      if (this.recentWrites.isRecording && !staysWithShard(key)) this.recentWrites.add(key, index);
      if (isVersionFloor(key)) this.floorWrites++;
      if (isRestoreGate(key)) this.restoreGates[type === 'del' ? 'delete' : 'add'](nameOf(key));
      if (isClearRecord(key) && type === 'put') this.#options.clearRecorded?.(key);
      at = next;
    }
    if (isExpiryCommand(memory, offset)) indexLapsed(this.pending, memory, offset, index);
    const proposed = this.#log.propose(bytes, number, canWait);
    assert(proposed === index, 'a command gets the index that it was encoded for');
    this.#options.lag?.proposed(index, bytes);
    return proposed;
  }

  /** Copies the operations: the caller may reuse its buffers after the call. */
  #waitWith(
    operations: readonly WriteOperation[],
    bytes: number,
    number?: WriteNumber,
  ): Promise<void> {
    const own = operations.map(copyOf);
    const numberOf = number === undefined ? noNumber : () => number;
    const operationsAt = () => own;
    const session = number?.client;
    return this.#wait({
      ...sizeOf(own, bytes),
      operations: own,
      operationsAt,
      numberOf,
      session,
      isOrdered: true,
    });
  }

  /** Throws THEMIS_OVERLOADED beyond the bound. */
  #wait(write: NewWrite): Promise<void> {
    const { waitingBytesMax = limits.writersWaitingBytesMax } = this.#options;
    if (this.#waitingBytes + memoryOf(write) > waitingBytesMax) {
      const message =
        `${this.openWriters - this.#open.size} writes of ${this.#waitingBytes} bytes wait for ` +
        'the disk already; await some of them before you write more.';
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    const { operations, session, ticket } = write;
    const isHeld = ticket === undefined && this.#held.mustWait(operations, session);
    if (isHeld) return this.#enter(this.#held, write);
    const isLocked = operations !== null && this.#parked.mustWait(operations, session, ticket);
    // Earlier writes in `#waiting` may have the same keys, so this one queues behind them. A write
    // with a ticket is the exception: its claim on the keys blocks those writes.
    const isParked = ticket !== undefined || (isLocked && this.#waiting.isEmpty);
    return this.#enter(isParked ? this.#parked : this.#waiting, write);
  }

  #enter(place: WriterQueue | ParkedWrites | HeldWrites, write: NewWrite): Promise<void> {
    this.#waitingBytes += memoryOf(write);
    return new Promise((resolve, reject) => place.add({ ...write, resolve, reject }));
  }

  #left(write: WaitingWrite): void {
    this.#waitingBytes -= memoryOf(write);
    if (this.#waitingBytes === 0) this.#onProposed.wake();
  }

  /** Removes the waiting writers of a session, or all of them. */
  #takeWaiting(session?: number): WaitingWrite[] {
    const wasDraining = this.#isDraining;
    this.#isDraining = true;
    const places = [this.#ahead, this.#parked, this.#waiting, this.#held];
    const taken = places.flatMap((one) => one.clear(session));
    this.#isDraining = wasDraining;
    for (const write of taken) this.#left(write);
    return taken;
  }
}

const noNumber = (): undefined => undefined;

function memoryOf({ bytes }: WriteSize): number {
  return bytes + limits.writerWaitingBytes;
}

function leadershipLost(): ThemisError {
  return new ThemisError('THEMIS_NOT_LEADER', 'Leadership was lost; nothing was written.');
}

function outcomeOpen(): ThemisError {
  const message = 'The leader of the shard was lost before it answered; the write may or may not ';
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', `${message}survive. Read it, then write again.`);
}

function failedMeanwhile(failure: ThemisError): ThemisError {
  const message = 'The store failed before it answered; the write may or may not survive. ';
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', message + failure.message, failure);
}

function waitsForSpace(): ThemisError {
  const message =
    'The disk filled up before the write was in the log. It takes effect if space is freed while ' +
    'the store is open; read it then.';
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', message);
}

function noSpaceForLog(): ThemisError {
  const message = 'An earlier write waits for disk space; free some, then try again.';
  return new ThemisError('THEMIS_DISK_FULL', message);
}
