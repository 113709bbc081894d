/**
 * The producer's side of the log: reserve room in the ring, write a payload there, append. There is
 * no message or promise per record, and durability is reported as a watermark per batch.
 *
 * This side forms the batches, because the log thread writes at once whatever is published. Appends
 * are published when they pause, and in parts while they go on, so that a sync overlaps with them.
 *
 * Invariants: records become durable in the order of append; nothing is reported durable before its
 * sync returned (with `sync` durability); after `failed` nothing is reported durable any more.
 */

import { assert, KiB, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { DiskLane } from '../../runtime/io/index.ts';
import type { InlineCommit } from './inline-commit.ts';
import type { LogDriver, LogRequest } from './log-driver.ts';
import type { LogUsage, LogWriter, LogWriterStatus } from './log-writer.ts';
import { recordHeaderBytes, recordKinds, writeRecordHeader } from './record.ts';
import { logPhases, logWords, RingWriter, refusalBits, unitBytes, unitsBetween } from './ring.ts';
import { levelWithState, type SpaceLevel, spaceLevels } from './space-plan.ts';
import type { RaisedField } from './superblock.ts';

export interface LogListener {
  /** Records of `stream` up to `index` are durable; they end at ring position `position`. */
  durable(stream: number, index: number, position: number): void;
  /** The log has failed; pending records will never become durable. */
  failed(error: unknown): void;
}

/** Appends that do not pause are published after this many records. */
const publishRecords = 32;
/**
 * Appends have paused after this many passes over the microtask queue without one. A caller takes a
 * few passes for each read between its writes. The end of the tick would be no bound: a chain of
 * promises can postpone it for ever.
 */
const pausePasses = 32;
/** `then` queues a microtask without the AsyncResource of `queueMicrotask`. */
const settled = Promise.resolve();
/**
 * A writer counts as alone after this many consecutive appends with nothing in flight. The first of
 * many writers finds nothing too, and an inline write would keep the others out of its batch.
 */
const loneAppendsMin = 2;

/** Records that are in flight, in order: a circular buffer of numbers. */
class InFlight {
  #mask = 1023;
  #positions = new Uint32Array(1024);
  #streams = new Uint32Array(1024);
  #indexes = new Float64Array(1024);
  #head = 0;
  #tail = 0;

  get size(): number {
    return this.#head - this.#tail;
  }

  push(position: number, stream: number, index: number): void {
    if (this.size > this.#mask) this.#grow();
    const at = this.#head++ & this.#mask;
    this.#positions[at] = position;
    this.#streams[at] = stream;
    this.#indexes[at] = index;
  }

  /**
   * Removes the records that end within `units` of `from`; calls `taken` once per run of a stream.
   */
  take(from: number, units: number, taken: LogListener['durable']): void {
    let stream = -1;
    let index = 0;
    let position = 0;
    while (this.#tail !== this.#head) {
      const at = this.#tail & this.#mask;
      const end = this.#positions[at] as number;
      if (unitsBetween(from, end) > units) break;
      if (stream !== -1 && stream !== this.#streams[at]) taken(stream, index, position);
      stream = this.#streams[at] as number;
      index = this.#indexes[at] as number;
      position = end;
      this.#tail++;
    }
    if (stream !== -1) taken(stream, index, position);
  }

  /** The records lie within `ringUnits` before the ring's head, in the order of their appends. */
  checkInvariants(head: number, ringUnits: number): void {
    let before = ringUnits;
    for (let i = this.#tail; i < this.#head; i++) {
      const units = unitsBetween(this.#positions[i & this.#mask] as number, head);
      assert(units < before, 'records in flight are in order');
      before = units;
    }
  }

  #grow(): void {
    const size = (this.#mask + 1) * 2;
    const positions = new Uint32Array(size);
    const streams = new Uint32Array(size);
    const indexes = new Float64Array(size);
    for (let i = this.#tail; i < this.#head; i++) {
      positions[i & (size - 1)] = this.#positions[i & this.#mask] as number;
      streams[i & (size - 1)] = this.#streams[i & this.#mask] as number;
      indexes[i & (size - 1)] = this.#indexes[i & this.#mask] as number;
    }
    this.#mask = size - 1;
    this.#positions = positions;
    this.#streams = streams;
    this.#indexes = indexes;
  }
}

export class Log {
  readonly memory: Uint8Array;
  listener: LogListener = { durable: () => undefined, failed: () => undefined };
  /** Times the waits for the log's thread. */
  lane: DiskLane | undefined;
  readonly #ring: RingWriter;
  readonly #view: DataView;
  readonly #control: Int32Array;
  readonly #driver: LogDriver;
  readonly #inline: InlineCommit | undefined;
  readonly #inFlight = new InFlight();
  readonly #record = { length: 0, kind: recordKinds.command, stream: 0, index: 0, ballot: 0 };
  #reserved = 0;
  #unappliedBytesMax = Number.POSITIVE_INFINITY;
  #appendedBytes = 0;
  /** Records appended after the published position. */
  #unpublished = 0;
  /** Passes over the microtask queue since the last append. */
  #idlePasses = 0;
  #loneAppends = 0;
  #durable = 0;
  #publishing = false;
  #watching = false;
  /** The only record in flight is reported after `poll`. */
  #awaitsPoll = false;
  #ended = false;
  #failing: Promise<void> | null = null;
  #isFailureReported = false;
  #fullListener: (() => void) | null = null;

  constructor(memory: Uint8Array, control: Int32Array, driver: LogDriver, inline?: InlineCommit) {
    this.memory = memory;
    this.#ring = new RingWriter(memory, limits.ringWindowBytes);
    this.#view = new DataView(memory.buffer, memory.byteOffset, memory.length);
    this.#control = control;
    this.#driver = driver;
    this.#inline = inline;
  }

  /**
   * Calls `listener` when records arrive at a level above `ok`, and repeatedly at `blocked`. The
   * listener frees space in the stores, which are built after their log.
   */
  onFull(listener: () => void): void {
    this.#fullListener = listener;
  }

  /** Whether the state is waiting for disk space; only deletes are accepted meanwhile. */
  isStateFull: () => boolean = () => false;

  /** Bytes of the ring in use: written and not yet released. */
  get usedBytes(): number {
    return this.#ring.used;
  }

  /** At least `deletesOnly` while the state waits for space. */
  get spaceLevel(): SpaceLevel {
    const level = (this.#refusal() & refusalBits.level) as SpaceLevel;
    return levelWithState(level, this.isStateFull());
  }

  /** See SpacePlan.shedsLog. */
  get mustShed(): boolean {
    return (this.#refusal() & refusalBits.shedsLog) !== 0;
  }

  #refusal(): number {
    return Atomics.load(this.#control, logWords.refusal);
  }

  /** Keeps the ring's memory within `bytes`, except for long records. */
  limitMemory(bytes: number, discard: RingWriter['discard']): void {
    this.#ring.discard = discard;
    this.#ring.resize(bytes);
  }

  /** Bytes of records appended since the start. */
  get appendedBytes(): number {
    return this.#appendedBytes;
  }

  /** Bytes that may be written before the log accepts deletes only; infinite until measured. */
  get spaceLeft(): number {
    const word = Atomics.load(this.#control, logWords.spaceLeft);
    return word === 0 ? Number.POSITIVE_INFINITY : (word - 1) * KiB;
  }

  /** Records appended and not yet durable. */
  get inFlight(): number {
    return this.#inFlight.size;
  }

  /**
   * Offset in `memory` for a payload of this size. Returns -1 while the ring is full, and while the
   * cause of a failure is pending (`failed` will report it). Throws THEMIS_DISK_FULL when the disk
   * has no space for the record or for applying the ring's contents; deletes (`isDelete`) are
   * accepted longer.
   */
  reserve(payloadBytes: number, isDelete = false): number {
    if (this.#failing !== null) return -1;
    if (this.#ended) throw new ThemisError('THEMIS_CLOSED', 'The log is closed; open it again.');
    // Checks for a refusal once per run of appends.
    if (!this.#publishing) {
      this.#checkRefusal(isDelete);
      // LevelDB writes each record to its log and then to a table.
      this.#unappliedBytesMax = this.spaceLeft / 2;
    }
    if (!isDelete && !this.#hasSpaceFor(payloadBytes)) throw this.#refuseGrowth();
    const offset = this.#ring.reserve(payloadBytes);
    if (offset < 0) return -1;
    this.#reserved = offset;
    return offset + recordHeaderBytes;
  }

  /** An empty ring takes a record of any size. */
  #hasSpaceFor(payloadBytes: number): boolean {
    const { used } = this.#ring;
    return used === 0 || used + payloadBytes <= this.#unappliedBytesMax;
  }

  /** The log thread frees space, if it can, and lifts the refusal. */
  #refuseGrowth(): ThemisError {
    Atomics.or(this.#control, logWords.refusal, spaceLevels.deletesOnly);
    this.#driver.wake();
    return fullError();
  }

  #checkRefusal(isDelete: boolean): void {
    const refusal = this.#refusal();
    if (!isDelete && this.isStateFull()) throw fullError();
    const level = refusal & refusalBits.level;
    if (level > spaceLevels.ok) this.#fullListener?.();
    if ((refusal & refusalBits.noResources) !== 0) {
      const advice = 'raise their limits (ulimit -n), or write again later';
      const message = `The system has no file descriptors or memory for the log; ${advice}.`;
      throw new ThemisError('THEMIS_RESOURCES_EXHAUSTED', message);
    }
    if (level >= (isDelete ? spaceLevels.blocked : spaceLevels.deletesOnly)) throw fullError();
  }

  /**
   * Appends the record whose payload was written at the reserved offset. With `canWait` it may stay
   * unpublished until `flush`, or until an append without it.
   */
  append(
    stream: number,
    index: number,
    ballot: number,
    payloadBytes: number,
    canWait = false,
  ): void {
    const record = this.#record;
    record.length = payloadBytes;
    record.stream = stream;
    record.index = index;
    record.ballot = ballot;
    writeRecordHeader(this.#view, this.#reserved, record);
    this.#ring.advance(payloadBytes);
    this.#appendedBytes += payloadBytes + recordHeaderBytes;
    this.#loneAppends =
      this.#inFlight.size > 0 ? 0 : Math.min(this.#loneAppends + 1, loneAppendsMin);
    this.#inFlight.push(this.#ring.head, stream, index);
    this.#awaitsPoll = false;
    this.#idlePasses = 0;
    if (++this.#unpublished === publishRecords) this.#publishPart();
    else if (canWait) return;
    this.#publishSoon();
  }

  /** Publishes the records that wait. */
  flush(): void {
    if (this.#unpublished > 0 && !this.#ended) this.#publishSoon();
  }

  #publishSoon(): void {
    if (this.#publishing) return;
    this.#publishing = true;
    void settled.then(this.#publishAtPause);
  }

  readonly #publishAtPause = (): void => {
    const isAlone = this.#loneAppends === loneAppendsMin;
    if (isAlone || ++this.#idlePasses >= pausePasses) this.#publish();
    else void settled.then(this.#publishAtPause);
  };

  /**
   * Call it after an append. If no other record is in flight, that record is reported only after
   * the next `poll` or append. This saves a wake-up where another event follows anyway.
   */
  reportAfterPoll(): void {
    this.#awaitsPoll = this.#publishing && this.#inFlight.size === 1;
  }

  /** Ends `reportAfterPoll`: reports the record now if it is durable, else as soon as it is. */
  poll(): void {
    if (!this.#awaitsPoll) return;
    this.#awaitsPoll = false;
    this.#report();
  }

  /** Frees the ring up to `position`: its records were applied. */
  release(position: number): void {
    this.#ring.release(position);
  }

  /** Recovery no longer needs the stream's records up to `index`; the history keeps the newest. */
  truncate(stream: number, index: number): Promise<void> {
    this.#inline?.release();
    return this.#request('truncate', stream, index);
  }

  /** Sets how many more bytes of truncated records are kept for a stream, space permitting. */
  retainHistory(stream: number, bytes: number): Promise<void> {
    return this.#request('retainHistory', stream, bytes);
  }

  /** Drops the history that is not retained, without waiting for the next segment. */
  trimHistory(): Promise<void> {
    return this.#request('trimHistory');
  }

  /** Deletes the truncated records that are kept for watches, and surplus reserves. */
  dropHistory(): Promise<void> {
    return this.#request('dropHistory');
  }

  /** The next record begins a short segment, so that all earlier records can be truncated. */
  sealSegment(): Promise<void> {
    return this.#request('sealSegment');
  }

  /**
   * Called when the state runs out of space: releases the reserve and accepts only deletes until
   * the reserve is restored.
   */
  makeRoom(): Promise<void> {
    this.#refuseGrowth();
    return this.#request('makeRoom');
  }

  /** Syncs everything that was reported durable; has an effect with `buffered` only. */
  sync(): Promise<void> {
    return this.#request('sync');
  }

  /** Like `sync`, and stores the end of the log in the superblock. */
  recordEnd(): Promise<void> {
    return this.#request('recordEnd');
  }

  /** Lets the stream continue at any index, after a gap that the caller accounts for. */
  restart(stream: number): Promise<void> {
    return this.#request('restartStream', stream);
  }

  /** Resolves with the durable value. The request runs between batches; an error ends the log. */
  raiseInSuperblock(field: RaisedField, value: number): Promise<number> {
    return this.#request('raiseInSuperblock', field, value);
  }

  status(): Promise<LogWriterStatus> {
    return this.#request('status');
  }

  usage(): Promise<LogUsage> {
    return this.#request('usage');
  }

  /** See SegmentStore.rest. */
  rest(stateBytes: number): Promise<void> {
    return this.#request('rest', stateBytes);
  }

  /** The checks that cost too much for production. The simulator calls it between steps. */
  checkInvariants(): void {
    this.#inFlight.checkInvariants(this.#ring.head, this.memory.length / unitBytes);
  }

  #request<T extends LogRequest>(task: T, ...parameters: Parameters<LogWriter[T]>) {
    return this.#driver.request<ReturnType<LogWriter[T]>>(task, parameters);
  }

  /**
   * Writes the appended records, proves them synced, and ends the log. Records that find no space
   * are not written at all; the listener receives THEMIS_DISK_FULL.
   */
  async close(): Promise<void> {
    // Surfaces a failure that no watch has seen.
    if (this.#hasFailed()) this.#fail();
    try {
      if (!this.#ended) await this.#stop();
      else await this.#failing;
    } finally {
      this.#inline?.release();
      await this.#driver.close();
    }
  }

  async #stop(): Promise<void> {
    this.#ended = true;
    this.#publish();
    try {
      await this.#driver.request('stop', null);
    } catch (error) {
      this.#settle();
      this.#isFailureReported = true;
      this.listener.failed(error);
      throw error;
    }
    this.#settle();
    if (this.#inFlight.size === 0) return;
    const message = 'No space was left for the log; the write was left out. Free space, reopen.';
    this.listener.failed(new ThemisError('THEMIS_DISK_FULL', message));
  }

  #publish(): void {
    this.#publishing = false;
    if (!this.#writeInline()) this.#publishPart();
    // An inline write is reported in the next turn too, so that a loop of awaited writes yields.
    this.#watch();
  }

  #writeInline(): boolean {
    // A running watch waits for the log thread's signal.
    if (this.#loneAppends < loneAppendsMin || this.#watching) return false;
    if (this.#inline === undefined || this.#hasFailed()) return false;
    if (!this.#inline.write(this.#ring.head)) return false;
    this.#unpublished = 0;
    return true;
  }

  #publishPart(): void {
    this.#unpublished = 0;
    Atomics.store(this.#control, logWords.published, this.#ring.head | 0);
    this.#driver.wake();
  }

  #watch(): void {
    if (this.#watching || this.#awaitsPoll || this.#inFlight.size === 0) return;
    // Records that could not be written for lack of space stay in flight forever.
    if (Atomics.load(this.#control, logWords.phase) === logPhases.stopped) return;
    this.#watching = true;
    // A wait for space or for `flush` says nothing about the speed of the disk.
    const isWriting = this.spaceLevel === spaceLevels.ok && this.#inFlight.size > this.#unpublished;
    const endWait = isWriting ? this.lane?.begin() : undefined;
    this.#driver.watch(this.#durable, () => {
      endWait?.();
      this.#watching = false;
      this.#report();
    });
  }

  #report(): void {
    this.#settle();
    if (this.#inFlight.size > 0 && this.spaceLevel === spaceLevels.blocked) this.#fullListener?.();
    if (this.#hasFailed()) this.#fail();
    else this.#watch();
  }

  #hasFailed(): boolean {
    return Atomics.load(this.#control, logWords.phase) === logPhases.failed;
  }

  #settle(): void {
    const durable = Atomics.load(this.#control, logWords.durable) >>> 0;
    const units = unitsBetween(this.#durable, durable);
    // `close` can report a failure before a pending watch returns.
    if (units === 0 || this.#isFailureReported) return;
    const from = this.#durable;
    assert(units <= unitsBetween(from, this.#ring.head), 'only appended records become durable');
    this.#durable = durable;
    this.#inFlight.take(from, units, (stream, index, position) =>
      this.listener.durable(stream, index, position),
    );
  }

  #fail(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#failing = this.#reportFailure();
  }

  async #reportFailure(): Promise<void> {
    const error = await this.#driver.failure();
    this.#failing = null;
    this.#isFailureReported = true;
    this.listener.failed(error);
  }
}

function fullError(): ThemisError {
  const message = 'No space is left for the log; free space on its disk, then write again.';
  return new ThemisError('THEMIS_DISK_FULL', message);
}
