/**
 * The writing end of the log: one batch, one write, one sync.
 *
 * Invariants:
 * - `syncedPosition` never passes what a sync has covered, and only grows.
 * - A transient failure (no space, quota, file descriptors or memory) is thrown as it is, and the
 *   call can be repeated. A batch whose write or sync failed that way stays in the staging memory
 *   and is written again whole, to the same place: the disk holds a part of these bytes or all of
 *   them, never a mixture of two batches, and a later sync covers every one of them.
 * - After any other failure nothing more is written (THEMIS_LOG_FAILED). The same holds after a
 *   failed sync of records that were reported written (`buffered`): the kernel may have marked
 *   their pages clean, and a repeated sync could succeed without the data.
 * - A segment is opened only when everything in the one before is synced.
 */

import { assert, isThemisError, messageOf, ThemisError } from '../../runtime/base/index.ts';
import { type FileHandle, isTransient, systemFailure, writeWhole } from '../../runtime/io/index.ts';
import { BatchSealer, batchBlockBytes, batchHeaderBytes, StreamIndexes } from './batch.ts';
import type { FileChange } from './file-changes.ts';
import { markRecord } from './idle-mark.ts';
import type { LogTail } from './log-tail.ts';
import type { Preparation } from './preparation.ts';
import { SealedSegments } from './sealed-segments.ts';
import { type LogIdentity, segmentDataOffset, segmentTag } from './segment.ts';
import { SegmentStore, type SegmentStoreDeps } from './segment-store.ts';
import type { SpacePlan } from './space-plan.ts';
import { type RaisedField, raiseInSuperblock } from './superblock.ts';
import { openSynced, type SyncedFile, type SyncMode, syncModes } from './sync-mode.ts';
import type { LentTail, WriterTail } from './tail-loan.ts';

export interface LogWriterDeps extends SegmentStoreDeps {
  readonly identity: LogIdentity;
  readonly syncMode: SyncMode;
  /** The writer's memory for batches: the longest record plus batchBytesMax, page aligned. */
  readonly staging: Uint8Array;
  /** Receives the log's position when a segment begins, before anything in it is durable. */
  readonly reached?: (position: number) => void;
  /** Receives the newest of the segments that are about to be retired. */
  readonly retires?: (sequence: number) => void;
  /** Receives the synced end of the last record, and its index; see `recordEnd`. */
  readonly ended?: (position: number, index: number) => void;
}

export interface LogWriterStatus {
  readonly state: 'open' | 'failed' | 'closed';
  /** The effective mode; `fdatasync` where the file system lacks the requested one. */
  readonly mode: SyncMode;
  readonly sequence: number;
  readonly position: number;
  readonly syncedPosition: number;
  readonly segments: number;
  /** Number of segments, excluding the short ones at the start of the log. */
  readonly longSegments: number;
  /** Streams that pin the oldest sealed segment. */
  readonly pinning: readonly number[];
  /** Streams that pin any sealed segment, with the bytes of log from their oldest one on. */
  readonly pinnedBytes: ReadonlyMap<number, number>;
}

export interface LogUsage {
  readonly spares: number;
  readonly ballast: 'kept' | 'released';
  readonly bytesInUse: number;
}

type WriterState =
  | { readonly kind: 'open' }
  | { readonly kind: 'failed'; readonly cause: unknown }
  | { readonly kind: 'closed' };

export class LogWriter {
  readonly #deps: LogWriterDeps;
  readonly #store: SegmentStore;
  readonly #sealer: BatchSealer;
  readonly #streams: StreamIndexes;
  readonly #sealed: SealedSegments;
  readonly #mark = markRecord();
  #state: WriterState = { kind: 'open' };
  #handle: FileHandle;
  #mode: SyncMode;
  #sequence: number;
  #fileBytes: number;
  #offset: number;
  #tag: number;
  #chain: number;
  #number: number;
  #syncedPosition: number;
  #marked = true;
  /** The end and the index of the last record that was written. */
  #recordsEnd = 0;
  #lastIndex = 0;
  /** Sealed bytes in the staging memory that are not completely written yet. */
  #unwrittenBytes = 0;
  /** The next segment may already have its name, so the current one accepts no more batches. */
  #isRotating = false;
  /** See LogTail.lostUpTo; 0 if the log did not lose its end. */
  readonly #lostUpTo: number;

  /** `tail` comes from recoverLog. Throws THEMIS_IO when the segment cannot be opened. */
  constructor(deps: LogWriterDeps, tail: LogTail) {
    this.#deps = deps;
    this.#sealer = new BatchSealer(deps.kernel, deps.staging);
    this.#streams = new StreamIndexes(tail.lastIndexes, tail.current);
    this.#sealed = new SealedSegments(tail.sealed);
    this.#sequence = tail.sequence;
    this.#offset = tail.offset;
    this.#tag = tail.segmentTag;
    this.#chain = tail.chain;
    this.#number = tail.batchNumber;
    this.#syncedPosition = tail.syncedPosition;
    this.#lostUpTo = tail.lostUpTo ?? 0;
    try {
      this.#store = new SegmentStore(deps);
      const path = this.#store.path(tail.sequence);
      const file = openSynced(deps.fileSystem, path, deps.syncMode);
      this.#handle = file.handle;
      this.#mode = file.mode;
      this.#fileBytes = file.handle.size();
    } catch (error) {
      throw systemFailure('Opening the log for writing', error);
    }
  }

  /** Maximum bytes of records in one batch. */
  get batchBytesMax(): number {
    const segment = this.#store.segmentBytes - segmentDataOffset;
    return Math.min(this.#deps.staging.length & ~4095, segment) - batchHeaderBytes;
  }

  /** Log position after the last write. */
  get position(): number {
    return this.#sequence * this.#store.segmentBytes + this.#offset;
  }

  /** Whether every batch is written, and synced unless the mode is `buffered`. */
  get isSettled(): boolean {
    const isSynced = this.#mode === 'buffered' || this.#syncedPosition === this.position;
    return this.#unwrittenBytes === 0 && isSynced;
  }

  /** Sequence of the segment that is written. */
  get sequence(): number {
    return this.#sequence;
  }

  /**
   * Begins a batch, in a new segment when the present one has no room for `bytes` of records.
   * Throws THEMIS_CLOSED, THEMIS_LOG_FAILED, and transient failures: `begin` can be repeated after
   * one, and a `commit` is completed by `retry`.
   */
  begin(bytes: number): void {
    this.#requireOpen();
    try {
      this.#settle();
      this.#begin(bytes);
    } catch (error) {
      throw this.#failed(error);
    }
  }

  /** Bytes of records that the open batch can still take. */
  get room(): number {
    const segment = this.#fileBytes - this.#offset;
    return Math.min(this.#deps.staging.length & ~4095, segment) - this.#sealer.byteLength;
  }

  /**
   * Adds the records source[start, end) to the open batch. They have the layout of record.ts, with
   * the producer's fields filled in. Nothing is written yet.
   */
  add(source: Uint8Array, start: number, end: number): void {
    this.#requireOpen();
    try {
      this.#sealer.add(source, start, end, this.#streams);
    } catch (error) {
      throw this.#failed(error);
    }
  }

  /**
   * Writes the batch; returns how many records are durable then, or written with `buffered`. With
   * the `failure` of the event loop's write of this batch, it fails as if that write were its own.
   */
  commit(failure?: Error): number {
    this.#requireOpen();
    try {
      this.#commit(failure);
    } catch (error) {
      throw this.#failed(error);
    }
    this.#marked = false;
    this.#wroteRecords();
    return this.#sealer.records;
  }

  /** Where the batch after a successful `commit` goes. */
  get tail(): WriterTail {
    return {
      segmentTag: this.#tag,
      chain: this.#chain,
      number: this.#number,
      syncedPosition: this.#syncedPosition,
      sequence: this.#sequence,
      offset: this.#offset,
      endOffset: Math.min(this.#fileBytes, this.#store.pattern.writtenEnd),
      mode: syncModes.indexOf(this.#mode),
    };
  }

  /** Continues after the batches that the event loop appended to `tail`, one record each. */
  resume({ chain, number, syncedPosition, offset, stream, index }: LentTail): void {
    const records = number - this.#number;
    assert(records >= 0 && offset >= this.#offset, 'the log thread writes nothing during a loan');
    assert(syncedPosition >= this.#syncedPosition, 'the synced position only grows');
    this.#chain = chain;
    this.#number = number;
    this.#syncedPosition = syncedPosition;
    this.#offset = offset;
    for (let left = records - 1; left >= 0; left--) this.#streams.note(stream, index - left);
    this.#wroteRecords();
  }

  /** Repeats a `commit` that failed transiently. */
  retry(): number {
    this.#attempt(() => this.#settle());
    this.#wroteRecords();
    return this.#sealer.records;
  }

  /**
   * Proves all earlier writes synced, for recovery: syncs, then writes a batch with one `mark`
   * record. Nothing happens when nothing was written since the last mark, or while a batch waits
   * for `retry`.
   */
  mark(): void {
    this.#requireOpen();
    if (this.#marked || this.#unwrittenBytes > 0) return;
    this.#attempt(() => {
      this.#syncFile();
      this.#begin(this.#mark.length);
      this.#sealer.add(this.#mark, 0, this.#mark.length, this.#streams);
      this.#commit();
      this.#syncFile();
    });
    this.#marked = true;
  }

  /**
   * Writes a mark even when nothing was written since the last one, so that an older copy of the
   * log ends earlier. Skipped on a transient failure.
   */
  forceMark(): void {
    this.#marked = false;
    this.#ifPossible(() => this.mark());
  }

  /** Makes everything written durable; has work to do in `buffered` mode only. */
  sync(): void {
    this.#attempt(() => this.#syncFile());
  }

  /** Syncs, and passes the last record to `ended`: a log that ends earlier has lost its end. */
  recordEnd(): void {
    this.sync();
    if (this.#recordsEnd > 0) this.#deps.ended?.(this.#recordsEnd, this.#lastIndex);
  }

  /**
   * Releases the records of `stream` up to and including `index`. Segments that no stream needs are
   * retired, oldest first; the current one always stays. Can be repeated after a transient failure.
   */
  truncate(stream: number, index: number): void {
    this.#attempt(() => {
      this.#sealed.truncate(stream, index);
      const { unneeded } = this.#sealed;
      if (unneeded.length > 0) this.#deps.retires?.(unneeded.at(-1) as number);
      for (const oldest of unneeded) {
        assert(oldest < this.#sequence, 'the current segment stays');
        this.#store.retire(oldest);
        this.#sealed.removeOldest();
      }
    });
  }

  retainHistory(stream: number, bytes: number): void {
    this.#store.retainHistory(stream, bytes);
  }

  trimHistory(): void {
    this.#attempt(() => this.#store.trimHistory());
  }

  /** See SegmentStore.dropHistory. */
  dropHistory(): void {
    this.#attempt(() => this.#store.dropHistory());
  }

  /** Leaves the current segment no room, so the next batch begins a short one. */
  sealSegment(): void {
    this.#attempt(() => this.#store.restartSizes());
    this.#fileBytes = this.#offset;
  }

  /** Lets `stream` continue at any index, for instance after an installed snapshot. */
  restartStream(stream: number): void {
    this.#requireOpen();
    this.#streams.restart(stream);
  }

  /** Returns the durable value. Until then, a restart may find the old value or the new one. */
  raiseInSuperblock(field: RaisedField, value: number): number {
    const { fileSystem, directory, kernel } = this.#deps;
    return this.#attempt(() => raiseInSuperblock(fileSystem, directory, kernel, field, value));
  }

  /**
   * One bounded step of background work: fills a spare segment or makes the ballast. Returns
   * whether more is wanted. Throws transient failures and THEMIS_LOG_FAILED.
   */
  prepareSpare(): boolean {
    return this.#attempt(() => this.#store.prepare(), 'prepare');
  }

  /** The current space plan. */
  get spacePlan(): SpacePlan {
    return this.#store.plan;
  }

  /** Ends the log if its folder was removed, renamed or replaced. */
  checkPlace(): void {
    this.#attempt(() => requireInPlace(this.#handle));
  }

  /** See SegmentStore.makeRoom. */
  makeRoom(): void {
    this.#attempt(() => this.#store.makeRoom());
  }

  /** See SegmentStore.reclaimSpace. */
  reclaimSpace(): SpacePlan {
    return this.#attempt(() => this.#store.reclaimSpace());
  }

  /**
   * Whether to prepare a spare: always at full segment size, else once the segment is half used.
   */
  get isSpareDue(): boolean {
    return this.#fileBytes >= this.#store.fullBytes || 2 * this.#offset > this.#fileBytes;
  }

  /** Work of `prepareSpare` for another thread, or null; see SegmentStore.lend. */
  lendPreparation(): Preparation | null {
    return this.#attempt(() => this.#store.lend(), 'prepare');
  }

  /** Ends a lent preparation; `error` is null on success. Throws like prepareSpare. */
  preparationReturned(error: unknown): void {
    this.#attempt(() => this.#store.returned(), 'prepare');
    if (error !== null) throw this.#failed(error);
  }

  get hasQueuedChanges(): boolean {
    return !this.#store.changes.isEmpty;
  }

  /** See FileChanges.lend. */
  lendChanges(): readonly FileChange[] | null {
    return this.#store.changes.lend();
  }

  /** See FileChanges.returned. Can be repeated after a transient failure. */
  changesReturned(areApplied: boolean): void {
    this.#attempt(() => this.#store.changes.returned(areApplied));
  }

  /** See SegmentStore.rest. */
  rest(stateBytes: number): void {
    this.#attempt(() => this.#store.rest(stateBytes), 'prepare');
  }

  /** Call it after a batch is reported durable; see SegmentStore.logged. */
  logged(recordsBytes: number): boolean {
    return this.#store.logged(batchBlockBytes(recordsBytes));
  }

  /** Examines every file of the log, which delays the next batch. */
  usage(): LogUsage {
    const store = this.#store;
    return { spares: store.spares(), ballast: store.ballast, bytesInUse: store.bytesInUse() };
  }

  /** Makes no system call. */
  status(): LogWriterStatus {
    return {
      state: this.#state.kind,
      mode: this.#mode,
      sequence: this.#sequence,
      position: this.position,
      syncedPosition: this.#syncedPosition,
      segments: this.#sealed.count + 1,
      longSegments: this.#sealed.countAfter(this.#store.lastShort) + 1,
      pinning: this.#sealed.pinning(),
      pinnedBytes: this.#sealed.pinnedBytes(this.#store.fullBytes),
    };
  }

  /**
   * Writes a mark (unless the log has failed) and closes. A mark that fails transiently is skipped:
   * it only speeds up the next start. Calls `afterLastWrite` before it deletes the spares. Throws
   * THEMIS_LOG_FAILED, THEMIS_IO.
   */
  close(afterLastWrite?: () => void): void {
    if (this.#state.kind === 'closed') return;
    try {
      if (this.#state.kind === 'open') {
        this.sync();
        this.#ifPossible(() => this.mark());
        this.recordEnd();
        afterLastWrite?.();
        this.#ifPossible(() => this.#attempt(() => this.#store.discardSpares(), 'prepare'));
        this.#ifPossible(() => this.#attempt(() => this.#store.keepBallast(), 'prepare'));
      }
    } finally {
      this.#state = { kind: 'closed' };
      this.#closeFiles();
    }
  }

  /** Makes no system call, so that it draws no fault of a simulated disk. */
  checkInvariants(): void {
    if (this.#state.kind !== 'open') return;
    assert(this.#syncedPosition <= this.position, 'only written batches are synced');
    assert(this.#unwrittenBytes === 0 || !this.#isRotating, 'a failed batch keeps its segment');
    this.#sealed.checkInvariants(this.#sequence);
    if (!this.#isRotating) this.#store.checkInvariants(this.#sequence);
  }

  #wroteRecords(): void {
    this.#recordsEnd = this.position;
    this.#lastIndex = this.#streams.lastIndex;
  }

  #closeFiles(): void {
    try {
      try {
        this.#store.close();
      } finally {
        this.#handle.close();
      }
    } catch (error) {
      // Everything is synced and the descriptors are closed, so a retry is impossible.
      const message = `Closing the log failed (${messageOf(error)}); check the disk.`;
      throw new ThemisError('THEMIS_IO', message, error);
    }
  }

  #ifPossible(work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!isTransient(error)) throw error;
    }
  }

  #settle(): void {
    if (this.#unwrittenBytes > 0) this.#writeSealed();
  }

  #begin(recordsBytes: number): void {
    assert(recordsBytes <= this.batchBytesMax, 'a batch fits its segment and the staging memory');
    assert(this.#unwrittenBytes === 0, 'a failed batch is written again before the next begins');
    const bytes = batchBlockBytes(batchHeaderBytes + recordsBytes);
    if (this.#lostUpTo > this.position) this.#rotate(bytes);
    while (this.#isRotating || this.#offset + bytes > this.#fileBytes) this.#rotate(bytes);
    assert(this.#offset % 4096 === 0, 'a batch shares no block with an earlier one');
    this.#sealer.begin({
      segmentTag: this.#tag,
      chain: this.#chain,
      number: this.#number,
      syncedPosition: this.#syncedPosition,
    });
  }

  #commit(failure?: Error): void {
    this.#unwrittenBytes = batchBlockBytes(this.#sealer.finish());
    if (failure !== undefined) throw failure;
    this.#writeSealed();
  }

  #writeSealed(): void {
    const bytes = this.#unwrittenBytes;
    assert(this.#state.kind === 'open', 'a log that has ended writes nothing');
    const { staging } = this.#deps;
    const { pattern } = this.#store;
    const roomBytes = Math.min(staging.length & ~4095, this.#fileBytes - this.#offset);
    const length = pattern.lengthFor(this.#offset, bytes, roomBytes);
    staging.fill(0, bytes, length);
    writeWhole(this.#handle, staging, length, this.#offset);
    if (this.#mode === 'fdatasync') this.#handle.sync();
    pattern.wrote(bytes, this.#offset + length);
    this.#unwrittenBytes = 0;
    this.#offset += bytes;
    this.#chain = this.#sealer.chain;
    this.#number += 1;
    if (this.#mode !== 'buffered') this.#syncedPosition = this.position;
  }

  /** Starts a new segment. After a transient failure the next batch repeats the missing steps. */
  #rotate(bytes: number): void {
    const { identity } = this.#deps;
    const isGap = this.#lostUpTo > this.position;
    const last = isGap ? Math.floor(this.#lostUpTo / this.#store.segmentBytes) : this.#sequence;
    const sequence = last + 1;
    if (!this.#isRotating) {
      requireInPlace(this.#handle);
      this.#syncFile();
      assert(this.#syncedPosition === this.position, 'a segment is synced before the next begins');
      const header = {
        identity,
        sequence,
        syncedPosition: Math.max(this.position, this.#lostUpTo),
        chain: this.#chain,
        segmentBytes: this.#store.segmentBytes,
        batchNumber: this.#number,
      };
      this.#store.begin(header, bytes);
      this.#isRotating = true;
    }
    this.#store.trimHistory();
    this.#store.syncNames();
    const file = this.#openNext(sequence);
    const previous = this.#handle;
    this.#handle = file.handle;
    this.#mode = file.mode;
    this.#fileBytes = file.handle.size();
    this.#isRotating = false;
    this.#sealed.add({ sequence: this.#sequence, lastIndexes: this.#streams.cutSegment() });
    this.#sequence = sequence;
    this.#offset = segmentDataOffset;
    this.#tag = segmentTag(identity.clusterId, identity.incarnation, sequence);
    this.#syncedPosition = this.position;
    // Last, because network file systems report errors here: the next segment is in use by now.
    previous.close();
  }

  #openNext(sequence: number): SyncedFile {
    const { fileSystem, syncMode, reached } = this.#deps;
    const file = openSynced(fileSystem, this.#store.path(sequence), syncMode);
    try {
      reached?.(sequence * this.#store.segmentBytes + segmentDataOffset);
      return file;
    } catch (error) {
      file.handle.close();
      throw error;
    }
  }

  /** Syncs records that were reported written. Any failure here ends the log. */
  #syncFile(): void {
    if (this.#mode !== 'buffered' || this.#syncedPosition === this.position) return;
    try {
      this.#handle.sync();
    } catch (error) {
      throw this.#end(error);
    }
    this.#syncedPosition = this.position;
  }

  #requireOpen(): void {
    if (this.#state.kind === 'failed') throw failedEarlier(this.#state.cause);
    if (this.#state.kind === 'closed') {
      throw new ThemisError('THEMIS_CLOSED', 'The log is closed; open it again to write.');
    }
  }

  #attempt<T>(work: () => T, purpose: 'write' | 'prepare' = 'write'): T {
    this.#requireOpen();
    try {
      return work();
    } catch (error) {
      throw this.#failed(error, purpose);
    }
  }

  /** Returns the error to throw. Ends the log unless the failure is transient. */
  #failed(error: unknown, purpose: 'write' | 'prepare' = 'write'): ThemisError {
    if (isThemisError(error, 'THEMIS_LOG_FAILED')) return error;
    const failure = systemFailure(`Writing the log at ${this.#store.path(this.#sequence)}`, error);
    if (!isTransient(failure)) return this.#end(error);
    if (failure.code === 'THEMIS_DISK_FULL' && purpose === 'write') this.#refused();
    return failure;
  }

  /** Frees space for the state, and for deletes where overwriting needs new blocks. */
  #refused(): void {
    try {
      this.#store.refused();
    } catch (error) {
      // The ballast stays and is released at the next refusal.
      if (!isTransient(systemFailure('Releasing the ballast', error))) throw this.#end(error);
    }
  }

  #end(error: unknown): ThemisError {
    this.#state = { kind: 'failed', cause: error };
    return failedNow(this.#store.path(this.#sequence), error);
  }
}

function failedNow(path: string, cause: unknown): ThemisError {
  const message =
    `The log failed at ${path} (${messageOf(cause)}). What was not acknowledged may be lost; ` +
    'check the disk, then restart the process.';
  return new ThemisError('THEMIS_LOG_FAILED', message, cause);
}

function failedEarlier(cause: unknown): ThemisError {
  const message = `The log failed earlier (${messageOf(cause)}); restart the process.`;
  return new ThemisError('THEMIS_LOG_FAILED', message, cause);
}

/**
 * Throws THEMIS_FOLDER_INVALID if the open file's path now names another file: all later files
 * would be created in another store.
 */
function requireInPlace(file: FileHandle): void {
  if (file.isNamed()) return;
  const message = 'its folder was removed, renamed or replaced while it was in use';
  throw new ThemisError('THEMIS_FOLDER_INVALID', message);
}
