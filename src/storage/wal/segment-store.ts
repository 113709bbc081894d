/**
 * The files of the log: segments, their history, spares, ballast and reserve, in `<directory>/log`.
 *
 * Invariants:
 * - Every `.wal` file has the size that its header names, and a synced header under a synced name
 *   before the first batch goes into it.
 * - A segment is four times as long as the one before, up to `fullBytes`: a log takes space as it
 *   grows. Short ones are filled when they are needed, spares are kept of full ones. Where space is
 *   short, sizes start again from the first. Only a batch that needs it gets a longer segment.
 * - Spares are deleted at a close. Reserve and ballast grow with the log, until `dropHistory`.
 *   All three shrink at a `rest` (pool-limit.ts).
 * - With `lendsChanges` and enough space, this thread frees no segment and no spare.
 * - A long segment without a spare is allocated instead of filled, and a bulk load keeps no spares.
 * - Sequences have no holes, except after a log has lost its end (LogTail.lostUpTo): segments leave
 *   oldest first, each with a sync of the folder before the next one goes.
 * - Measuring free space deletes nothing: space-plan.ts decides, and `reclaimSpace` acts.
 * - A quota may allow less than the file system reports as free. Once that is detected, free space
 *   is probed by allocating it: only deletes are accepted while there is no ballast.
 */

import {
  alignUp,
  assert,
  isThemisError,
  KiB,
  MiB,
  must,
  ThemisError,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type FileSystem,
  makeSyncedFolder,
  type Space,
  spaceOf,
  stateSpaceOf,
  unlessRefused,
  withFile,
  writeWhole,
} from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { FileChanges } from './file-changes.ts';
import { PoolLimit } from './pool-limit.ts';
import { makeBallast, makeShortBallast, type Preparation } from './preparation.ts';
import { logDirectory, Reserve } from './reserve.ts';
import {
  encodeSegmentHeader,
  type SegmentHeader,
  segmentDataOffset,
  segmentName,
  segmentSequences,
} from './segment.ts';
import { type KeptSegment, SegmentHistory } from './segment-history.ts';
import { SegmentPreallocator } from './segment-preallocator.ts';
import {
  openBytes,
  planSpace,
  type SpacePlan,
  type SpacePool,
  shortestSegmentBytes,
  spaceLevels,
  unmeasured,
} from './space-plan.ts';

export interface SegmentStoreDeps {
  readonly fileSystem: FileSystem;
  /** The folder that holds `log/` and `aside/`; it must exist. */
  readonly directory: string;
  readonly kernel: Kernel;
  /** Default limits.segmentBytes. */
  readonly segmentBytes?: number;
  /** Spares kept ready. Default limits.spareSegments. */
  readonly spareSegments?: number;
  /** Default limits.ballastBytes; 0 for none. */
  readonly ballastBytes?: number;
  /** Least size of the reserve, which grows with the log. Default: it keeps none. */
  readonly reserveBytes?: number;
  /** Share of the reserve that is never spent on segments. Default: half. */
  readonly keptShare?: number | undefined;
  /** Bytes of the newest log to retain in retired segments, space permitting. Default 0. */
  readonly historyBytes?: number | undefined;
  /** Lets another thread compress the history, if the kernel can. Default false. */
  readonly compression?: boolean | undefined;
  /** Another thread applies the queue `changes`. Default false: each call applies its changes. */
  readonly lendsChanges?: boolean | undefined;
  /** Measures the files of the state. Default: the state may be as large as all that was written. */
  readonly stateBytes?: (() => number) | undefined;
}

/** Size ratio of consecutive segments. */
const growth = 4;
/** Segments up to this size are filled in a few milliseconds, so none is prepared in advance. */
const quickBytes = 4 * MiB;
/** Free space for a state that is hardly larger than LevelDB's memtables. */
const smallStateBytes = 32 * MiB;
/** Maximum space checks (ten a second) between two attempts to create the ballast. */
const checksBetweenMax = 64;
/** With more plain segments in the history, a bulk load has outrun their compression. */
const uncompressedMax = 2;

/** Header fields of a new segment; the store chooses the size of its file. */
type NewSegment = Omit<SegmentHeader, 'fileBytes'>;

export class SegmentStore {
  readonly segmentBytes: number;
  /** Size at which segments stop growing. */
  readonly fullBytes: number;
  /** The writer reports its batches here. */
  readonly pattern = new WritePattern();
  readonly changes: FileChanges;
  readonly #deps: SegmentStoreDeps;
  readonly #poolLimit = new PoolLimit();
  readonly #fileSystem: FileSystem;
  readonly #folder: string;
  readonly #sparesMax: number;
  readonly #ballastBytes: number;
  readonly #reserve: Reserve;
  readonly #spares: SegmentPreallocator;
  readonly #history: SegmentHistory;
  /** Size of the next segment, if its first batch fits. */
  #nextBytes: number;
  /** Sequence of the newest segment, 0 before the first. */
  #newest: number;
  /** Upper bound of the state once the current segment is full. It sizes reserve and ballast. */
  #dataBytesMax: number;
  #plan = unmeasured;
  /** See SpaceMeasure. */
  #borrowedBytes = 0;
  /** Whether even the smallest segment failed for lack of space since the level was last `ok`. */
  #wasShortestRefused = false;
  #ballast: 'kept' | 'released' = 'released';
  /** While another thread creates the ballast: whether to release it as soon as it is complete. */
  #lentBallast: 'none' | 'wanted' | 'unwanted' = 'none';
  /** Less can be written than the system reports as free. */
  #hasQuota = false;
  /** Backoff for the ballast: space checks until the next attempt, and the next interval. */
  #checksLeft = 0;
  #checksBetween = 1;

  constructor(deps: SegmentStoreDeps) {
    const { fileSystem, directory } = deps;
    this.#deps = deps;
    this.#fileSystem = fileSystem;
    this.#folder = logDirectory(directory);
    this.segmentBytes = deps.segmentBytes ?? limits.segmentBytes;
    this.fullBytes = Math.min(limits.segmentFileBytes, this.segmentBytes);
    this.#sparesMax = deps.spareSegments ?? limits.spareSegments;
    this.#ballastBytes = deps.ballastBytes ?? limits.ballastBytes;
    this.#reserve = new Reserve(fileSystem, this.#folder);
    makeSyncedFolder(fileSystem, this.#folder);
    this.changes = new FileChanges(fileSystem);
    this.#history = new SegmentHistory({
      fileSystem,
      changes: this.changes,
      folder: this.#folder,
      bytesMin: deps.historyBytes ?? 0,
      fullBytes: this.fullBytes,
      recycle: (segment) => this.#recycle(segment),
    });
    this.#newest = this.sequences().at(-1) ?? 0;
    this.#dataBytesMax = this.#measureData();
    const newestBytes = fileSystem.stat(this.path(this.#newest))?.bytes ?? 0;
    this.#nextBytes =
      this.#newest === 0
        ? Math.min(shortestSegmentBytes, this.fullBytes)
        : this.#sizeAfter(newestBytes);
    this.pattern.enter(this.#blocksOf(newestBytes));
    this.#spares = new SegmentPreallocator({
      fileSystem,
      directory: this.#folder,
      segmentBytes: this.#nextBytes,
    });
    const reserveBytes = this.#reserve.bytes;
    // An open does not undo a rest: it has emptied LevelDB's logs, too.
    if (reserveBytes > 0 && reserveBytes < this.#reserveWanted && this.#isSpaceAmple) {
      this.#poolLimit.fit(this.#history.logBytes, reserveBytes);
    }
    this.#detectBallast();
    this.#reserve.fill(this.#reserveWanted);
  }

  get ballast(): 'kept' | 'released' {
    return this.#ballast;
  }

  /** The plan from the last `reclaimSpace`. */
  get plan(): SpacePlan {
    return this.#plan;
  }

  /** The plan for the present free space. Changes nothing. */
  measureSpace(): SpacePlan {
    const space = spaceOf(this.#fileSystem, this.#folder);
    if (space === null) return unmeasured;
    const ballastBytes = this.#ballast === 'kept' ? this.#quotaBallastBytes(space) : 0;
    return planSpace({
      freeBytes: space.freeBytes,
      neededBytes: this.#neededBytes(space),
      segmentBytes: this.segmentBytes,
      provenBytes: this.#hasQuota ? ballastBytes : Number.POSITIVE_INFINITY,
      level: this.#plan.level,
      borrowedBytes: this.#borrowedBytes,
      isReserveSpent: this.#wasShortestRefused && this.#reserve.bytes < 0.75 * this.#reserveWanted,
    });
  }

  /** Releases pools as long as the plan names one that holds space; returns the last plan. */
  reclaimSpace(): SpacePlan {
    for (;;) {
      const plan = this.measureSpace();
      const releases = (pool: SpacePool) => plan.release.includes(pool);
      // The history counts as free space, so the disk is not full while there is any.
      if (releases('history') && this.#shortenHistory()) continue;
      this.#plan = plan;
      if (plan.level === spaceLevels.ok) {
        this.#borrowedBytes = 0;
        this.#wasShortestRefused = false;
      }
      if (releases('spares') && this.discardSpares()) continue;
      // Not measured again: this space is for the state, and must not admit new puts.
      if (releases('ballast')) this.releaseBallast();
      return plan;
    }
  }

  path(sequence: number): string {
    return `${this.#folder}/${segmentName(sequence)}`;
  }

  /** Sequences of the existing segments, ascending. */
  sequences(): number[] {
    return segmentSequences(this.#fileSystem.list(this.#folder));
  }

  /** Number of spares that are ready. */
  spares(): number {
    return this.#spares.numbers('zero').length;
  }

  /** Bytes that the files of the log take. */
  bytesInUse(): number {
    let bytes = 0;
    for (const name of this.#fileSystem.list(this.#folder)) {
      bytes += alignUp(this.#fileSystem.stat(`${this.#folder}/${name}`)?.bytes ?? 0, 4096);
    }
    return bytes;
  }

  /**
   * Turns a spare into the segment that `header` describes, with room for `roomBytes` of batches;
   * its name is durable after `syncNames`. If no spare is ready, fills one synchronously: a short
   * one if another thread is preparing the next or a rest has left none, to avoid a long wait.
   * If it throws, no segment was created.
   */
  begin(header: NewSegment, roomBytes = 0): void {
    const isSlowToMake = this.#sparesWanted < this.#sparesMax && !this.#spares.canAllocate;
    const isLate = (this.#spares.isLending || isSlowToMake) && this.spares() === 0;
    const bytes = isLate ? Math.min(quickBytes, this.#nextBytes) : this.#nextBytes;
    this.#nextBytes = this.#fitting(bytes, roomBytes);
    this.#spares.resize(this.#nextBytes);
    const isPrepared = this.spares() > 0;
    if (!isPrepared) this.#makeSpare(roomBytes);
    const number = must(this.#spares.numbers('zero')[0], 'a spare segment');
    const spare = this.#spares.path(number, 'zero');
    const fileBytes = withFile(this.#fileSystem, spare, { access: 'read-write' }, (handle) => {
      const size = handle.size();
      const bytes = encodeSegmentHeader({ ...header, fileBytes: size }, this.#deps.kernel);
      writeWhole(handle, bytes, bytes.length, 0);
      handle.sync();
      return size;
    });
    this.#fileSystem.rename(spare, this.path(header.sequence));
    this.#nextBytes = this.#sizeAfter(fileBytes);
    this.#newest = header.sequence;
    const grownBytes = Math.max(growth * this.#dataBytesMax, fileBytes);
    this.#dataBytesMax = Math.min(grownBytes, this.#writtenBytesMax);
    this.#history.began(fileBytes);
    this.pattern.enter(isPrepared ? 'written' : this.#blocksOf(fileBytes));
    if (this.#plan.level > spaceLevels.ok) this.#borrowedBytes += fileBytes;
    else this.#reserve.fill(this.#reserveWanted);
  }

  /** Like `begin`, for callers that abort on any failure; durable when it returns. */
  take(header: NewSegment): void {
    this.begin(header);
    this.syncNames();
  }

  /** Sequence of the last of the short segments with which every log begins. */
  get lastShort(): number {
    let sequence = 0;
    for (let bytes = shortestSegmentBytes; bytes < this.fullBytes; bytes *= growth) sequence++;
    return sequence;
  }

  /** Syncs the folder, which makes the segments' names durable. */
  syncNames(): void {
    this.#fileSystem.syncDirectory(this.#folder);
  }

  /** Moves the oldest segment to the history. A call that threw can be repeated. */
  retire(sequence: number): void {
    this.#history.add(sequence);
    // A full disk needs the space at once.
    if (this.#plan.level > spaceLevels.ok) this.#history.clear();
    this.#applyUnlessLent();
  }

  /** Drops the history that the log has outgrown. */
  trimHistory(): void {
    this.#history.trim();
    this.#applyUnlessLent();
  }

  /** Lets the history grow by `bytes` beyond its usual size; a lack of space still shortens it. */
  retainHistory(stream: number, bytes: number): void {
    this.#history.heldBytes.set(stream, bytes);
  }

  /** Makes the next segment as short as the first one of a log. */
  restartSizes(): void {
    this.#nextBytes = Math.min(shortestSegmentBytes, this.fullBytes);
    this.#dropSpares();
    this.#applyUnlessLent();
  }

  /** Deletes the spares at once; false if there was nothing to delete. */
  discardSpares(): boolean {
    // A queued change may make another spare.
    this.changes.apply();
    this.#dropSpares();
    return this.changes.apply();
  }

  /**
   * Writes have paused, and the memtables of `stateBytes` of state are flushed. Allows compression,
   * and shrinks the pools.
   */
  rest(stateBytes: number): void {
    this.#poolLimit.rest();
    // On a disk that is filling up, the pools might not get their space back.
    if (!this.#isSpaceAmple) return;
    this.#poolLimit.fit(Math.max(stateBytes, this.#history.logBytes));
    this.#dropSpares(this.#sparesWanted);
    this.#shrink(this.#reserve.path, this.#reserveWanted);
    if (this.#lentBallast === 'none') this.#shrink(this.#ballastPath, this.#ballastWanted);
    this.#applyUnlessLent();
  }

  /** Grows the reserve back after a rest. Returns whether spares or ballast may be missing now. */
  logged(bytes: number): boolean {
    if (!this.#poolLimit.logged(bytes) || this.#plan.level > spaceLevels.ok) return false;
    // The next segment repeats this.
    unlessRefused(() => {
      if (this.changes.queued.some(({ kind }) => kind === 'shrink')) this.changes.apply();
      this.#reserve.fill(this.#reserveWanted);
      this.#detectBallast();
    });
    return true;
  }

  /** Drops the whole history, durably, and cuts the other pools to what the data then needs. */
  dropHistory(): void {
    if (this.#history.clear()) this.changes.add({ kind: 'syncDirectory', path: this.#folder });
    // A spare that is not zeroed yet still has the records of a segment.
    this.#dropSpares(this.#isNextQuick ? 0 : Number.POSITIVE_INFINITY);
    this.#applyUnlessLent();
    // A full disk needs its pools for the next open, and under a quota the ballast admits puts.
    if (this.#plan.level > spaceLevels.ok || this.#hasQuota) return;
    this.#dataBytesMax = this.#measureData();
    const surplusBytes = this.#reserve.bytes - this.#reserveWanted;
    if (surplusBytes > 0) this.#reserve.spend(surplusBytes, 0);
    const ballastBytes = this.#fileSystem.stat(this.#ballastPath)?.bytes ?? 0;
    if (ballastBytes > this.#ballastWanted) this.releaseBallast();
  }

  /**
   * One bounded step of background work: fills spares up to the number wanted, then makes the
   * ballast. Returns whether there is more to do. Throws THEMIS_DISK_FULL, also when only deletes
   * may be written.
   */
  prepare(): boolean {
    if (this.#isBallastDue) this.#tryBallast();
    this.#requireSpace();
    this.#reserve.fill(this.#reserveWanted);
    this.#spares.resize(this.#nextBytes);
    const missing = this.#missingSpares;
    if (missing > 0 && this.#hasRoomFor(this.#nextBytes)) {
      const complete = this.#step('write');
      return !complete || missing > 1 || this.#wantsBallast();
    }
    if (this.#wantsBallast()) {
      makeBallast(this.#fileSystem, this.#ballastPath, this.#ballastWanted);
      this.#detectBallast();
    }
    return false;
  }

  /** With an incomplete reserve or a full disk, allocates what ballast it can for the next open. */
  keepBallast(): void {
    if (this.#ballast === 'kept' || this.#ballastBytes === 0) return;
    const isReserved = this.#reserve.bytes >= Math.max(1, this.#reserveWanted);
    if (isReserved && this.#plan.level === spaceLevels.ok) return;
    makeShortBallast(this.#fileSystem, this.#ballastPath, this.#ballastWanted);
  }

  /**
   * The next work of `prepare`, for another thread to do as a whole; null when there is none, or
   * when work is already lent. The files that it names are left alone until `returned`. Throws like
   * `prepare`.
   */
  lend(): Preparation | null {
    this.#requireSpace();
    const segmentBytes = this.#nextBytes;
    // Queued changes may bring the next spare, or the segment to compress.
    if (this.#isNextQuick || !this.changes.isEmpty) return null;
    if (this.#missingSpares > 0 && this.#hasRoomFor(segmentBytes)) {
      this.#spares.resize(segmentBytes);
      const number = this.#spares.lend();
      if (number === null) return null;
      return { kind: 'spare', directory: this.#folder, segmentBytes, number };
    }
    if (!this.#wantsBallast()) return this.#lendHistory();
    this.#lentBallast = 'wanted';
    return { kind: 'ballast', path: this.#ballastPath, bytes: this.#ballastWanted };
  }

  /** Ends `lend`, whether or not the other thread did the work. */
  returned(): void {
    this.#spares.returned();
    this.#history.returned();
    // The sizes have restarted meanwhile, and a long spare would end their slow growth.
    if (this.#isNextQuick) this.#dropSpares();
    this.#detectBallast();
    const isUnwanted = this.#lentBallast === 'unwanted';
    this.#lentBallast = 'none';
    if (isUnwanted) this.releaseBallast();
    this.#applyUnlessLent();
  }

  /** Called when the state runs out of space: releases the whole reserve, unless enough is free. */
  makeRoom(): void {
    this.refused();
    this.reclaimSpace();
  }

  /** The system refused a write for lack of space: releases the ballast. */
  refused(): void {
    const space = spaceOf(this.#fileSystem, this.#folder);
    const isHidden = space !== null && space.freeBytes > this.#neededBytes(space);
    if (isHidden && this.#ballastBytes > 0) this.#hasQuota = true;
    // Under a hidden limit such as a quota, the reserve may hold the space meant for the state.
    if (isHidden) this.#reserve.release();
    // The batch may fit without its padding.
    this.pattern.enter('written');
    this.#shortenHistory();
    this.releaseBallast();
  }

  /** Frees the ballast's space for work that must still run on a full disk. */
  releaseBallast(): void {
    if (this.#lentBallast !== 'none') {
      this.#lentBallast = 'unwanted';
      return;
    }
    // A ballast shorter than the current target counts as released.
    if (this.#fileSystem.stat(this.#ballastPath) === null) return;
    this.#fileSystem.unlink(this.#ballastPath);
    this.#ballast = 'released';
    this.syncNames();
  }

  close(): void {
    this.#spares.close();
  }

  /** `current`: the segment that the log writes. */
  checkInvariants(current: number): void {
    assert(this.#newest === current, 'the log writes its newest segment');
    assert(this.#nextBytes <= this.segmentBytes, 'the positions of segments do not overlap');
    assert(this.#borrowedBytes >= 0, 'borrowed space is returned once');
  }

  /** A full disk needs the space at once. */
  #applyUnlessLent(): void {
    if (this.#deps.lendsChanges !== true || this.#plan.level > spaceLevels.ok) this.changes.apply();
  }

  /** Frees the files that are queued, or else the oldest of the history; false without any. */
  #shortenHistory(): boolean {
    if (this.changes.isEmpty) this.#history.shorten();
    return this.changes.apply();
  }

  #dropSpares(kept = 0): void {
    for (const path of this.#spares.abandon(kept)) this.changes.add({ kind: 'unlink', path });
  }

  #shrink(path: string, bytes: number): void {
    const isLonger = (this.#fileSystem.stat(path)?.bytes ?? 0) > bytes;
    if (isLonger) this.changes.add({ kind: 'shrink', path, bytes, isOptional: true });
  }

  get #isSpaceAmple(): boolean {
    return !this.#hasQuota && this.measureSpace().release.length === 0;
  }

  /** Compression frees a segment instead of recycling it, which delays the syncs of small batches. */
  #lendHistory(): Preparation | null {
    const { compression, kernel } = this.#deps;
    const { isResting } = this.#poolLimit;
    if (compression !== true || kernel.snappy === undefined) return null;
    if (!isResting && !this.pattern.isBulk) return null;
    const path = this.#hasRoomFor(this.fullBytes) ? this.#history.lend() : null;
    if (path === null) return null;
    const isOutrun = !isResting && this.#history.uncompressed > uncompressedMax;
    return { kind: 'history', path, kernel: kernel.name, isOutrun };
  }

  /** A segment that leaves the history becomes a spare, if it has full size and one is wanted. */
  #recycle({ path, bytes, isUntouched }: KeptSegment): void {
    const isUsable = isUntouched && !this.#isNextQuick && this.#plan.level === spaceLevels.ok;
    if (isUsable && this.#missingSpares > this.#comingSpares) {
      this.changes.add({ kind: 'rename', path, to: this.#spares.nextRawPath() });
    } else this.changes.add({ kind: 'unlink', path });
    this.#borrowedBytes = Math.max(0, this.#borrowedBytes - bytes);
  }

  /** Files that wait to be zeroed. */
  get #comingSpares(): number {
    const queued = this.changes.queued.filter((one) => 'to' in one && one.to.endsWith('.raw'));
    return this.#spares.numbers('raw').length + queued.length;
  }

  get #sparesWanted(): number {
    return Math.min(this.#sparesMax, Math.floor(this.#poolLimit.bytes / this.fullBytes));
  }

  /** The block state of a segment that may not have been a spare. Copy-on-write needs no zeros. */
  #blocksOf(fileBytes: number): 'written' | 'allocated' {
    if (fileBytes <= quickBytes) return 'written';
    return spaceOf(this.#fileSystem, this.#folder)?.copiesOnWrite === true
      ? 'written'
      : 'allocated';
  }

  /** Whether the next segment is allocated when it is needed, instead of filled in advance. */
  get #allocates(): boolean {
    return this.pattern.isBulk && this.#nextBytes > quickBytes && this.#spares.canAllocate;
  }

  /** Whether the next segment is too short to be prepared by another thread. */
  get #isNextQuick(): boolean {
    return this.#nextBytes <= quickBytes && this.#nextBytes < this.fullBytes;
  }

  /** Several spares are kept only at full segment size. */
  get #missingSpares(): number {
    if (this.#allocates || this.#poolLimit.isResting) return 0;
    const wanted = this.#nextBytes === this.fullBytes ? this.#sparesWanted : 1;
    return Math.min(wanted, this.#sparesWanted) - this.spares();
  }

  /** Size of the segment after one of this size. */
  #sizeAfter(bytes: number): number {
    return Math.min(growth * Math.max(bytes, shortestSegmentBytes), this.fullBytes);
  }

  /** A segment size of at least `bytes` that holds a batch of `roomBytes`. */
  #fitting(bytes: number, roomBytes: number): number {
    const shortest = this.#shortestFor(roomBytes);
    if (shortest > this.fullBytes) return shortest;
    let fitting = bytes;
    while (fitting - segmentDataOffset < roomBytes) fitting = this.#sizeAfter(fitting);
    return fitting;
  }

  #shortestFor(roomBytes: number): number {
    const bytes = alignUp(segmentDataOffset + roomBytes, shortestSegmentBytes);
    return Math.min(bytes, this.segmentBytes);
  }

  /** Fills a spare synchronously; a short one if the next size would use up the free space. */
  #makeSpare(roomBytes: number): void {
    if (!this.#hasRoomFor(this.#nextBytes)) this.#shorten(roomBytes);
    while (this.spares() === 0) {
      try {
        this.#step(this.#nextBytes > quickBytes ? 'allocate' : 'write');
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_DISK_FULL')) throw error;
        if (this.#shorten(roomBytes)) continue;
        this.#wasShortestRefused = true;
        const { keptShare = 1 / 2 } = this.#deps;
        if (this.#reserve.spend(this.#nextBytes, keptShare * this.#reserveWanted)) continue;
        // A partial spare would only withhold space from the state.
        this.discardSpares();
        throw error;
      }
    }
  }

  /** Resets the segment size to the smallest that fits the batch; false if it already is. */
  #shorten(roomBytes: number): boolean {
    const shortest = this.#shortestFor(roomBytes);
    if (shortest >= this.#nextBytes) return false;
    this.#nextBytes = shortest;
    this.#spares.resize(shortest);
    return true;
  }

  #hasRoomFor(bytes: number): boolean {
    return bytes <= this.reclaimSpace().growBytesMax;
  }

  #requireSpace(): void {
    if (this.reclaimSpace().level === spaceLevels.ok) return;
    const message = `Too little space is free for ${this.#folder}; free some on its disk.`;
    throw new ThemisError('THEMIS_DISK_FULL', message);
  }

  /** Free space that is left to the state. */
  #neededBytes(space: Space): number {
    return Math.min(stateSpaceOf(space), Math.max(smallStateBytes, this.#writtenBytesMax));
  }

  /** Whether only deletes are accepted until there is a ballast. */
  get #isBallastDue(): boolean {
    return this.#hasQuota && this.#ballast === 'released';
  }

  /** Probes for space by allocating it; rarely, because the state may need it meanwhile. */
  #tryBallast(): void {
    if (--this.#checksLeft > 0) return;
    makeBallast(this.#fileSystem, this.#ballastPath, this.#ballastWanted);
    this.#detectBallast();
    this.#checksBetween = this.#isBallastDue
      ? Math.min(2 * this.#checksBetween, checksBetweenMax)
      : 1;
    this.#checksLeft = this.#checksBetween;
  }

  /** A small state needs little space to open, and on a small disk its compactions need more. */
  get #ballastWanted(): number {
    const space = spaceOf(this.#fileSystem, this.#folder);
    if (this.#hasQuota && space !== null) return this.#quotaBallastBytes(space);
    const most = space === null ? this.#ballastBytes : Math.ceil(stateSpaceOf(space) / 4);
    const bytes = Math.min(this.#ballastBytes, this.#dataBytesMax, this.#poolLimit.bytes, most);
    // On a copy-on-write file system spares are sparse and reserve no space.
    const areSparesHoles = space?.copiesOnWrite === true && this.#nextBytes === this.fullBytes;
    return areSparesHoles ? bytes + this.#sparesWanted * this.fullBytes : bytes;
  }

  /** At most a sixteenth of the disk: other stores may share it, and need its free space. */
  #quotaBallastBytes(space: Space): number {
    return Math.min(smallStateBytes, this.#neededBytes(space), Math.ceil(space.totalBytes / 16));
  }

  /** Bytes to reserve for the next open, which flushes the memtables that it replays. */
  get #reserveWanted(): number {
    const { reserveBytes } = this.#deps;
    if (reserveBytes === undefined || this.#isBallastDue) return 0;
    const space = spaceOf(this.#fileSystem, this.#folder);
    const most = space === null ? openBytes : Math.ceil(stateSpaceOf(space) / 4);
    const logged = this.#newest <= 1 ? shortestSegmentBytes : 2 * this.#dataBytesMax;
    const grown = Math.min(logged, this.#ballastBytes, this.#poolLimit.bytes);
    return Math.min(Math.max(reserveBytes, grown), most);
  }

  /** Upper bound of all bytes ever written, and so of the state: small for a new store. */
  get #writtenBytesMax(): number {
    return shortestSegmentBytes * growth ** Math.max(0, this.#newest - 1);
  }

  /** State and segments, rounded up to a size of segments so that the pools rarely change. */
  #measureData(): number {
    let bytes = 0;
    for (const sequence of this.sequences()) {
      bytes += this.#fileSystem.stat(this.path(sequence))?.bytes ?? 0;
      if (bytes >= this.#ballastBytes) return this.#writtenBytesMax;
    }
    bytes += this.#deps.stateBytes?.() ?? Number.POSITIVE_INFINITY;
    let rounded = shortestSegmentBytes;
    while (rounded < Math.min(bytes, this.#writtenBytesMax)) rounded *= growth;
    return rounded;
  }

  get #ballastPath(): string {
    return `${this.#folder}/ballast`;
  }

  #step(method: 'write' | 'allocate'): boolean {
    try {
      return this.#spares.step(undefined, method);
    } catch (error) {
      if (isThemisError(error, 'THEMIS_DISK_FULL')) this.refused();
      throw error;
    }
  }

  #wantsBallast(): boolean {
    if (this.#ballast === 'kept' || this.#ballastBytes === 0) return false;
    return this.#hasRoomFor(this.#ballastWanted);
  }

  #detectBallast(): void {
    const bytes = this.#fileSystem.stat(this.#ballastPath)?.bytes ?? 0;
    this.#ballast = bytes > 0 && bytes >= this.#ballastWanted ? 'kept' : 'released';
  }
}

/** Batches of this mean size are a bulk load. */
const bulkBytesMin = 64 * KiB;
/** The moving mean covers about this many batches. */
const recentBatches = 16;
/** A small batch in allocated blocks is padded to this size, which serves 256 batches at most. */
const paddedBytes = 1 * MiB;

/**
 * Decides from the sizes of recent batches whether zeros are worth writing ahead of the log.
 *
 * The first write to an allocated block changes the file's metadata, so its sync also commits the
 * file system's journal. That is cheap beside a large batch, and doubles the time of a small one.
 * Written zeros avoid it, and double the bytes that the log writes.
 */
class WritePattern {
  #batches = 0;
  #meanBytes = 0;
  /** Offset in the current segment from which its blocks may be allocated and not written. */
  #unwrittenFrom = Number.POSITIVE_INFINITY;

  get isBulk(): boolean {
    return this.#meanBytes >= bulkBytesMin;
  }

  /** Offset in the current segment up to which a write changes no metadata. */
  get writtenEnd(): number {
    return this.#unwrittenFrom;
  }

  /** Sets the kind of the blocks that the log writes next; only `allocated` ones are padded. */
  enter(blocks: 'written' | 'allocated'): void {
    this.#unwrittenFrom = blocks === 'written' ? Number.POSITIVE_INFINITY : 0;
  }

  /** Bytes to write for a batch, zeros after it included; at most `roomBytes`. */
  lengthFor(offset: number, bytes: number, roomBytes: number): number {
    // A store that is opened for a few writes gains nothing from padding.
    const isSmall = this.#batches >= recentBatches && !this.isBulk;
    if (!isSmall || offset + bytes <= this.#unwrittenFrom) return bytes;
    return Math.max(bytes, Math.min(paddedBytes, roomBytes));
  }

  /** Records a write that ended at offset `end` and held a batch of `bytes`. */
  wrote(bytes: number, end: number): void {
    this.#batches++;
    this.#meanBytes += (bytes - this.#meanBytes) / recentBatches;
    this.#unwrittenFrom = Math.max(this.#unwrittenFrom, end);
  }
}
