/**
 * Recovery: reads the log, repairs it where possible, and returns where it continues.
 *
 * 1. Segment headers are read and checked (segment-files.ts); superseded files go aside.
 * 2. The log is scanned without a change (recovery-scan.ts, recovery-table.ts), except for segments
 *    whose records are all applied (recovery-start.ts).
 * 3. Known blocks are rewritten, a torn tail goes aside, the unproved tail is written again
 *    (recovery-repair.ts). Nothing else is ever changed: damage stays where it is, as evidence
 *    and as data, until the segment is truncated or `acceptLoss` cuts the log before it.
 *
 * Damage is returned, not thrown: only the engine can check whether the state already contains the
 * damaged records. It must not use the log unless that is proved.
 */
import { assert, defect, probe, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { coded, type FileSystem, withFile } from '../../runtime/io/index.ts';
import type { Damage, StreamRange } from './damage.ts';
import type { LogRecord } from './log-record.ts';
import type { LogTail } from './log-tail.ts';
import {
  gapsOf,
  givenUpSegments,
  missingText,
  type SegmentRange,
  withoutRanges,
} from './missing-segments.ts';
import {
  fullSize,
  moveAside,
  repairBlock,
  rewriteRegion,
  saveAside,
  zeroRegion,
} from './recovery-repair.ts';
import { RecoveryScan, type ScanStop } from './recovery-scan.ts';
import { type AppliedRecord, type SkippedSegment, skippedSegments } from './recovery-start.ts';
import { logDirectory } from './reserve.ts';
import { encodeSegmentHeader, segmentDataOffset, segmentSequence, segmentTag } from './segment.ts';
import { type FindSegmentsDeps, type FoundSegment, findSegments } from './segment-files.ts';
import { SegmentStore, type SegmentStoreDeps } from './segment-store.ts';

export interface RecoverLogDeps extends SegmentStoreDeps, FindSegmentsDeps {
  /** Read buffer, at least as large as the writer's staging memory. */
  readonly staging: Uint8Array;
  /** Ends the log before its first damage and moves the rest aside. Default false. */
  readonly acceptLoss?: boolean;
  /** With acceptLoss: this many damages stay, and the log ends before the next. Default 0. */
  readonly keptDamages?: number;
  /** Ends the log before its first record and moves all records aside. Default false. */
  readonly dropsAll?: boolean;
  /** The file system drops all changes, so a new log is reported but not made. Default false. */
  readonly isExamined?: boolean;
  /** Advice appended to the error for a log without segments: alternatives to restoring them. */
  readonly adviceWithoutFiles?: string;
  /** From the superblock: a log that ends before this position lost its end. Default 0. */
  readonly reachedPosition?: number;
  /** For a log of one stream: its last record before `position`. */
  readonly known?: (AppliedRecord & { readonly position: number }) | undefined;
  /** The scan may begin at the segment of this record. Default: it reads the whole log. */
  readonly applied?: AppliedRecord | undefined;
  /** Every intact record of the scan in order, marks excepted; valid during the call. */
  readonly onRecord: (record: LogRecord) => void;
}

/** Bytes removed from the log: an incomplete write, or the part that acceptLoss dropped. */
export interface RemovedTail {
  readonly file: string;
  readonly offset: number;
  readonly bytes: number;
  /** Where it was saved. */
  readonly aside: readonly string[];
}

export interface RecoveredLog {
  readonly tail: LogTail;
  readonly streams: ReadonlyMap<number, StreamRange>;
  readonly damages: readonly Damage[];
  /** The last damage is that the log ends before `reachedPosition`. */
  readonly isEndLost: boolean;
  /** Segments that are missing and may still be put back. */
  readonly missing: readonly SegmentRange[];
  readonly torn: RemovedTail | null;
  /** The part that acceptLoss dropped. */
  readonly cut: RemovedTail | null;
  /** Blocks that were rewritten because their content was known. */
  readonly repaired: readonly { readonly file: string; readonly offset: number }[];
  /** Segments before the scan. */
  readonly skipped: readonly SkippedSegment[];
  /** Intact records of the scan. */
  readonly records: number;
  /** Total bytes of the scan's intact batches. */
  readonly bytes: number;
}

/**
 * Recovers the log in `<directory>/log`, or makes a new one. Throws THEMIS_FOLDER_FOREIGN,
 * THEMIS_FORMAT_NEWER, THEMIS_INCARNATION_STALE, THEMIS_CONFIG_INVALID (other segment size),
 * THEMIS_DISK_FULL, and THEMIS_IO for any other failed call; and the errors of onRecord. Without
 * `acceptLoss`, THEMIS_LOG_CORRUPT when all segments are missing.
 */
export function recoverLog(deps: RecoverLogDeps): RecoveredLog {
  return coded(`Recovery of the log in ${logDirectory(deps.directory)}`, () => recover(deps));
}

function recover(deps: RecoverLogDeps): RecoveredLog {
  const mustHaveFiles = deps.acceptLoss !== true && isShort(0, deps);
  if (mustHaveFiles) requireSegments(deps.fileSystem, deps.directory, deps.adviceWithoutFiles);
  const store = new SegmentStore(deps);
  try {
    return recoverFrom(store, deps);
  } finally {
    store.close();
  }
}

/** Runs before any write: the folder may be the mount point of a temporarily absent drive. */
export function requireSegments(fileSystem: FileSystem, directory: string, advice = ''): void {
  const folder = logDirectory(directory);
  const names = fileSystem.stat(folder) === null ? [] : fileSystem.list(folder);
  if (names.some((name) => segmentSequence(name) !== null)) return;
  const message = `${folder} has no log files. Put the missing files back${advice}.`;
  throw new ThemisError('THEMIS_LOG_CORRUPT', message);
}

function recoverFrom(store: SegmentStore, deps: RecoverLogDeps): RecoveredLog {
  // A killed process may have left names unsynced, and later writes depend on them.
  deps.fileSystem.syncDirectory(logDirectory(deps.directory));
  const givenUp = givenUpSegments(deps.fileSystem, deps.directory);
  const segments = findSegments(store, deps, givenUp);
  if (segments.length === 0) return deps.isExamined ? emptyLog(deps) : newLog(store, deps);
  const scan = new RecoveryScan({
    kernel: deps.kernel,
    segmentBytes: store.segmentBytes,
    memory: deps.staging,
    keptDamages: deps.acceptLoss === true ? (deps.keptDamages ?? 0) : Number.POSITIVE_INFINITY,
    dropsAll: deps.dropsAll === true,
    onRecord: deps.onRecord,
  });
  const gaps = gapsIn(segments, store, deps);
  const [start] = gaps;
  if (deps.isOfNode === true && start !== undefined && start.last < (segments[0]?.sequence ?? 0)) {
    scan.ledger.add(lostPart(logDirectory(deps.directory), 0, missingText([start])));
  }
  const skipped = skipApplied(scan, segments, store, deps);
  const stop = scanAll(scan, segments.slice(skipped.length), deps);
  const mayCut = deps.acceptLoss === true || deps.dropsAll === true;
  assert(stop.end.kind !== 'cut' || mayCut, 'recovery cuts the log only if a loss is accepted');
  // Records written after a cut may reuse indexes that are in the history.
  if (stop.end.kind === 'cut') store.dropHistory();
  const missing = withoutRanges(gaps, givenUp);
  return { ...repairAll(scan, stop, segments, store, deps), missing, skipped };
}

function skipApplied(
  scan: RecoveryScan,
  segments: readonly FoundSegment[],
  { segmentBytes }: SegmentStore,
  { applied, dropsAll, fileSystem, kernel }: RecoverLogDeps,
): readonly SkippedSegment[] {
  if (applied === undefined || dropsAll === true) return [];
  const skipped = skippedSegments(segments, applied, { fileSystem, kernel, segmentBytes });
  scan.skip(applied.stream, skipped);
  return skipped;
}

/** Segments that must exist, according to the superblock or their neighbours, but are missing. */
function gapsIn(
  segments: readonly FoundSegment[],
  { segmentBytes }: SegmentStore,
  { firstSequence = 0, reachedPosition = 0 }: RecoverLogDeps,
): SegmentRange[] {
  const present = segments.map(({ sequence }) => sequence);
  const last = Math.max(present.at(-1) ?? 0, Math.floor((reachedPosition - 1) / segmentBytes));
  return gapsOf(present, { first: firstSequence || (present[0] ?? 1), last });
}

const firstPlace = { sequence: 1, chain: 0, batchNumber: 1 };

function newLog(store: SegmentStore, deps: RecoverLogDeps): RecoveredLog {
  const { segmentBytes } = store;
  // A new log reuses the history's sequences.
  store.dropHistory();
  store.take({ identity: deps.identity, syncedPosition: 0, segmentBytes, ...firstPlace });
  return emptyLog(deps);
}

function emptyLog(deps: RecoverLogDeps): RecoveredLog {
  const { identity, segmentBytes = limits.segmentBytes } = deps;
  const isLost = isShort(0, deps);
  const tail: LogTail = {
    ...firstPlace,
    segmentTag: segmentTag(identity.clusterId, identity.incarnation, firstPlace.sequence),
    offset: segmentDataOffset,
    syncedPosition: firstPlace.sequence * segmentBytes + segmentDataOffset,
    sealed: [],
    current: new Map(),
    lastIndexes: new Map(),
  };
  const folder = logDirectory(deps.directory);
  const damages = isLost ? [{ ...lostPart(folder, 0, endMissing), lost: [] }] : [];
  const nothing = { streams: new Map(), damages, torn: null, cut: null, repaired: [], missing: [] };
  return { tail, ...nothing, isEndLost: isLost, skipped: [], records: 0, bytes: 0 };
}

function isShort(end: number, { reachedPosition = 0 }: RecoverLogDeps): boolean {
  return end < reachedPosition;
}

const endMissing = 'the log continued after this point, and that part is missing';

function lostPart(file: string, offset: number, what: string): Omit<Damage, 'lost'> {
  return { kind: 'corrupt', file, offset, bytes: 0, what, known: [], blind: true };
}

function scanAll(
  scan: RecoveryScan,
  segments: readonly FoundSegment[],
  deps: RecoverLogDeps,
): ScanStop {
  for (const [i, segment] of segments.entries()) {
    const next = segments[i + 1] ?? null;
    const stop = withFile(deps.fileSystem, segment.path, { access: 'read' }, (handle) => {
      return scan.scanSegment(segment, handle, next);
    });
    if (stop !== null) return stop;
  }
  throw defect('The scan of the last segment ends the log.');
}

function repairAll(
  scan: RecoveryScan,
  stop: ScanStop,
  segments: readonly FoundSegment[],
  store: SegmentStore,
  deps: RecoverLogDeps,
): Omit<RecoveredLog, 'missing' | 'skipped'> {
  const { fileSystem } = deps;
  const { segment } = stop;
  const repairs = [...scan.repairs];
  for (const { path, headerRepair } of segments) {
    if (headerRepair !== null) repairs.push({ path, offset: 0, bytes: headerRepair });
  }
  for (const repair of repairs) repairBlock(fileSystem, repair);
  const removed = removeTail(stop, segments, deps);
  if (stop.end.kind === 'cut' && segment.header === null && stop.offset === segmentDataOffset) {
    renewHeader(scan, segment, store, deps);
  }
  const salvaged = stop.end.kind === 'cut' ? (stop.end.salvage?.length ?? 0) : 0;
  const offset = stop.offset + salvaged;
  const start = segment.sequence * store.segmentBytes;
  const from = Math.max(segmentDataOffset, scan.syncedPosition - start);
  if (from < offset) rewriteRegion(fileSystem, segment.path, from, offset);
  const isLost = stop.end.kind !== 'cut' && isShort(start + offset, deps);
  if (isLost) {
    const files = gapsIn(segments, store, deps).filter(({ first }) => first > segment.sequence);
    const what = files.length === 0 ? endMissing : `${endMissing} (${missingText(files)})`;
    scan.ledger.add(lostPart(segment.path, offset, what));
  } else if (stop.end.kind !== 'cut') boundHiddenEnd(scan, store, deps);
  const damages = scan.ledger.finish();
  const streams = scan.ledger.streams();
  const lasts = [...streams].map(([stream, range]) => [stream, range.lastIndex] as const);
  const mayReturn = deps.acceptLoss !== true;
  const tail: LogTail = {
    sequence: segment.sequence,
    segmentTag: segment.tag,
    offset,
    chain: scan.chain,
    batchNumber: scan.number + 1,
    syncedPosition: start + offset,
    sealed: scan.extents.slice(0, -1),
    current: scan.extents.at(-1)?.lastIndexes ?? new Map(),
    lastIndexes: new Map(damages.length === 0 ? lasts : []),
    ...(isLost && mayReturn && { lostUpTo: deps.reachedPosition ?? 0 }),
    ...(scan.ledger.isEndHidden && mayReturn && { isEndHidden: true }),
  };
  return {
    tail,
    streams,
    damages,
    isEndLost: isLost,
    torn: stop.end.kind === 'torn' ? removed : null,
    cut: stop.end.kind === 'cut' ? removed : null,
    repaired: repairs.map((repair) => ({ file: repair.path, offset: repair.offset })),
    records: scan.records,
    bytes: scan.bytes,
  };
}

/** No later record shows how many a damaged last batch had, but the superblock may. */
function boundHiddenEnd({ ledger }: RecoveryScan, store: SegmentStore, { known }: RecoverLogDeps) {
  const { last } = ledger;
  if (known === undefined || last === undefined || !ledger.isEndHidden) return;
  const sequence = segmentSequence(last.file.slice(last.file.lastIndexOf('/') + 1));
  if (sequence === null) return;
  const isBefore = sequence * store.segmentBytes + last.offset + last.bytes <= known.position;
  const isHidden = known.index > (ledger.streams().get(known.stream)?.lastIndex ?? 0);
  if (isBefore && isHidden) ledger.bound(known.stream, known.index);
}

/** Writes a new header to a segment that lost its header and was emptied. */
function renewHeader(
  { chain, number }: RecoveryScan,
  { path, sequence, fileBytes }: FoundSegment,
  { segmentBytes }: SegmentStore,
  { fileSystem, identity, kernel }: RecoverLogDeps,
): void {
  const place = { chain, batchNumber: number + 1, syncedPosition: 0 };
  const header = { identity, sequence, segmentBytes, fileBytes, ...place };
  repairBlock(fileSystem, { path, offset: 0, bytes: encodeSegmentHeader(header, kernel) });
}

/** Saves aside and removes the bytes after the end of the log. Null when there are none. */
function removeTail(
  stop: ScanStop,
  segments: readonly FoundSegment[],
  deps: RecoverLogDeps,
): RemovedTail | null {
  const { fileSystem, directory } = deps;
  const { segment, offset, end } = stop;
  if (end.kind === 'clean') return null;
  if (end.kind === 'torn') probe('torn tail cut');
  const aside = [saveAside(fileSystem, directory, segment, offset, end.dataEnd)];
  // Newest first, so that an interruption leaves no hole in the sequences.
  for (const later of [...segments].reverse()) {
    if (later.sequence <= segment.sequence) break;
    aside.push(moveAside(fileSystem, directory, later.path));
  }
  let from = offset;
  if (end.kind === 'cut' && end.salvage !== null) {
    repairBlock(fileSystem, { path: segment.path, offset, bytes: end.salvage });
    from += end.salvage.length;
  }
  const to = end.kind === 'cut' ? segment.fileBytes : end.dataEnd;
  if (from < to) zeroRegion(fileSystem, segment.path, from, to);
  fullSize(fileSystem, segment.path, segment.fileBytes);
  return { file: segment.path, offset, bytes: Math.max(0, end.dataEnd - offset), aside };
}
