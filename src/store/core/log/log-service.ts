/**
 * Starts the log: recovers it, raises the ballot, and builds its loop. Runs in the log thread in
 * production (workers/log.ts), and inline over the memory file system in tests.
 */

import { ceilingFor } from '../../../protocols/consensus/index.ts';
import {
  type FileRepair,
  type FileRepairListener,
  isThemisError,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type Clock, coded, type FileSystem, unlessRefused } from '../../../runtime/io/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import { outcomeOf } from '../../../runtime/pool/index.ts';
import { BacklogBuilder, type BacklogData } from '../../../storage/state/index.ts';
import {
  type Identity,
  LogLoop,
  type LogMeter,
  type LogRecord,
  LogWriter,
  type RecoveredLog,
  raiseInSuperblock,
  readSuperblock,
  recordHeaderBytes,
  recoverLog,
  type Superblock,
  type SyncMode,
  segmentBytesOf,
  storeLogEnd,
  superblockPath,
  superblockVersions,
  type TailLoan,
  writeSuperblock,
} from '../../../storage/wal/index.ts';
import { type JournalFound, type JournalOptions, JournalRecovery } from './journal-recovery.ts';
import { type BatchLocation, commandStream, isNeeded } from './log-terms.ts';

/** Plain data, sent to the log thread. */
export interface LogStart {
  /**
   * Whether other files prove that the folder had a log. If not, its creation may have been
   * interrupted.
   */
  readonly hasRun?: boolean;
  readonly directory: string;
  readonly identity: Identity;
  readonly syncMode: SyncMode;
  /** See the option `inlineCommit`. Only a log in a thread uses it. Default false. */
  readonly inlineCommit?: boolean;
  /** Default: the size in the log's files, or `newSegmentBytes` for a new log. */
  readonly segmentBytes?: number | undefined;
  /** Default limits.segmentBytes. */
  readonly newSegmentBytes?: number | undefined;
  /** See SegmentStoreDeps. It applies only to a log that is watched. */
  readonly historyBytes?: number;
  /** Leaves the superblock's `watched` as it is. Default: this start raises it. */
  readonly mayBeUnwatched?: boolean;
  /** Raises the superblock to the version `runs`. Default false. */
  readonly hasRuns?: boolean;
  readonly compression?: boolean;
  /** Least size of the file that keeps space for the next open; null for no file. Default 0. */
  readonly reserveBytes?: number | null;
  /** A plain store's state, whose size bounds that of the log's reserves. */
  readonly statePath?: string;
  readonly acceptLoss: boolean;
  /** Reads segments without their superblock, as `acceptLoss` does. Default false. */
  readonly acceptsLostSuperblock?: boolean;
  /** Set by `examineLog`. */
  readonly isExamined?: boolean;
  /** Records after this index go into the backlog. */
  readonly appliedIndex: number;
  /**
   * The ballot of the state's last record, or 0 if unknown. A log whose record at that index has
   * another ballot is refused.
   */
  readonly appliedBallot?: number;
  /**
   * How much the ballot rises. Default 1. A random step makes copies of a folder distinguishable.
   */
  readonly ballotStep?: number;
  /** A snapshot can bring the state up to this index. Default 0. */
  readonly snapshotIndex?: number;
  /** Index of the newest snapshot; see `grownBytes`. Default 0. */
  readonly checkpointIndex?: number;
  /** Set for a node: its streams are the journals of groups, and are replayed without a backlog. */
  readonly journals?: JournalOptions;
}

/** The location of a log; plain data. */
export interface LogLocation {
  readonly directory: string;
  readonly segmentBytes: number;
  /** Log position after the last record to read. */
  readonly limit: number;
}

type ReportedField = 'tail' | 'damages' | 'missing' | 'torn' | 'cut' | 'records' | 'bytes';

export interface LogReport extends Pick<RecoveredLog, ReportedField> {
  /** The ballot of this run, higher than that of any earlier run. */
  readonly ballot: number;
  readonly incarnation: number;
  /** Ballots below this may be promised in this run; Log.raiseInSuperblock for more. */
  readonly ballotCeiling: number;
  /** It was missing or damaged, so the log may have lost its end unnoticed. */
  readonly isSuperblockLost: boolean;
  /** See Superblock.watched. */
  readonly isWatched: boolean;
  /** Higher at every start of this node. */
  readonly boot: number;
  /** First and last index of the command stream in the log; both 0 when it is empty. */
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly segmentBytes: number;
  /** The sync mode in force. */
  readonly mode: SyncMode;
  /** Most bytes of records that one batch can carry. */
  readonly batchBytesMax: number;
  /** Bytes of the segments that recovery has skipped. */
  readonly unreadBytes: number;
  /** Bytes of the records after the newest snapshot; estimated where recovery skipped them. */
  readonly grownBytes: number;
  /** The records that the state lacks, or null. */
  readonly backlog: BacklogData | null;
  /** The first batch with a record that the state does not have, or null. */
  readonly replayFrom: BatchLocation | null;
  /** The recovered replicas of this node; empty for a plain store. */
  readonly journals: readonly JournalFound[];
  /** The changes of this start to superblock and segments. Absent for a log that is examined. */
  readonly repairs?: readonly FileRepair[];
}

export interface LogFiles {
  readonly fileSystem: FileSystem;
  readonly kernel: Kernel;
  /** Page-aligned buffer in which batches are read and assembled. */
  readonly staging: Uint8Array;
  readonly repaired?: FileRepairListener | undefined;
}

export interface LogDeps extends LogFiles {
  readonly clock: Clock;
  readonly memory: Uint8Array;
  readonly control: Int32Array;
  readonly meter: LogMeter;
  readonly loan?: TailLoan | undefined;
  /** See SegmentStoreDeps. */
  readonly lendsChanges?: boolean;
}

export interface StartedLog {
  readonly report: LogReport;
  readonly loop: LogLoop;
  readonly writer: LogWriter;
}

/** Recovers the log and makes it ready to write. Errors are those of recoverLog and superblock. */
export function startLog(start: LogStart, deps: LogDeps): StartedLog {
  const repairs: FileRepair[] = [];
  const files: LogFiles = { ...deps, repaired: (repair) => repairs.push(repair) };
  const { options, recovered, reportOf, needsMark } = readUsable(start, files);
  const writer = new LogWriter({ ...options, lendsChanges: deps.lendsChanges }, recovered.tail);
  const promised = beginRun(start, deps, writer, recovered, needsMark);
  const { batchBytesMax } = writer;
  const report = reportOf({ ...promised, mode: writer.status().mode, batchBytesMax, repairs });
  const { memory, control, clock, meter, loan } = deps;
  const monotonicMs = () => clock.monotonicMs();
  const loop = new LogLoop({ memory, control, writer, monotonicMs, meter, loan });
  return { report, loop, writer };
}

/** Reads a log without writing to it: its file system drops the changes of recovery. */
export function examineLog(start: LogStart, deps: LogFiles): LogReport {
  const { before, reportOf } = readUsable({ ...start, isExamined: true }, deps);
  const batchBytesMax = limits.commandBytesMax;
  return reportOf({ ...promisesOf(before), mode: start.syncMode, batchBytesMax });
}

/** The fields that differ between a writable log and one that is only examined. */
type RunReport = Pick<LogReport, keyof Promises | 'mode' | 'batchBytesMax' | 'repairs'>;

/** Where a log is cut if its loss is accepted; see RecoverLogDeps. */
type LogCut = { readonly keptDamages: number } | { readonly dropsAll: true };

/**
 * Reads the log. If loss is accepted, reads it again to cut it before the first record that the
 * state needs and cannot get: damage to applied records costs nothing.
 */
function readUsable(start: LogStart, deps: LogFiles) {
  const whole = readLog(start, deps, { keptDamages: Number.POSITIVE_INFINITY });
  if (!start.acceptLoss) return whole;
  const { appliedIndex, snapshotIndex = 0 } = start;
  const { damages, streams, isEndLost } = whole.recovered;
  const firstIndex = streams.get(commandStream)?.firstIndex ?? 0;
  if (firstIndex > Math.max(appliedIndex, snapshotIndex) + 1) {
    return readLog(start, deps, { dropsAll: true });
  }
  // If the last damage is the lost end of the log, no record follows it, and nothing is cut.
  const inside = isEndLost ? damages.slice(0, -1) : damages;
  const keptDamages = inside.findIndex((one) => isNeeded(one, appliedIndex, whole.replayFrom));
  return keptDamages < 0 ? whole : readLog(start, deps, { keptDamages });
}

const measuredFilesMax = 64;

const adviceWithoutFiles = {
  store: ", or open with recovery: 'accept-loss'",
  node: ' or mount their drive, and start again',
} as const;

function readLog(start: LogStart, deps: LogFiles, cut: LogCut) {
  const { kernel } = deps;
  const what = `The superblock of ${start.directory}`;
  const { superblock: before, isLost } = coded(what, () => superblockOf(start, deps));
  // The records of a node go to its journals, and those of a plain store to a backlog.
  const groups = start.journals ? new JournalRecovery(start.journals, kernel) : null;
  const backlog = groups ? null : new BacklogBuilder(commandStream, start.appliedIndex);
  const segmentBytes = segmentBytesFor(start, deps);
  let replayFrom: LogReport['replayFrom'] = null;
  let grownBytes = 0;
  let lastBatchPosition = 0;
  const options = {
    ...segmentOptions(start, deps, before, segmentBytes),
    acceptLoss: start.acceptLoss,
    isExamined: start.isExamined === true,
    ...cut,
    adviceWithoutFiles: adviceWithoutFiles[start.journals === undefined ? 'store' : 'node'],
    reachedPosition: before.logPosition,
    known: knownRecordOf(start, before),
    firstSequence: before.firstSequence,
    isOfNode: start.journals !== undefined,
    applied: appliedRecordOf(start),
    onRecord: (record: LogRecord) => {
      lastBatchPosition = record.batchPosition;
      if (backlog !== null) {
        requireOwnState(start, record);
        const needed = record.stream === commandStream && record.index > start.appliedIndex;
        if (needed) replayFrom ??= placeOf(record.batchPosition, segmentBytes);
        const isLater = record.index > (start.checkpointIndex ?? 0);
        if (isLater) grownBytes += recordHeaderBytes + record.payloadLength;
      }
      (groups ?? backlog)?.add(record);
    },
  };
  const recovered = recoverLog(options);
  reportRepairs(recovered, deps);
  const stream = recovered.streams.get(commandStream);
  const journals = groups?.finish(recovered.damages, before.ballotCeiling) ?? [];
  const reportOf = (run: RunReport): LogReport => ({
    ...run,
    isSuperblockLost: isLost,
    isWatched: isWatched(start, before),
    firstIndex: stream?.firstIndex ?? 0,
    lastIndex: stream?.lastIndex ?? 0,
    segmentBytes,
    tail: recovered.tail,
    damages: recovered.damages,
    missing: recovered.missing,
    torn: recovered.torn,
    cut: recovered.cut,
    records: recovered.records,
    bytes: recovered.bytes,
    unreadBytes: recovered.skipped.reduce((sum, { bytes }) => sum + bytes, 0),
    grownBytes: grownBytes + skippedBytesAfter(recovered, start.checkpointIndex ?? 0),
    backlog: backlog?.finish() ?? null,
    replayFrom,
    journals,
  });
  // A new log beside an old state gets no mark, or it would look like a truncated log.
  const isNewBesideState = recovered.tail.batchNumber === 1 && start.appliedIndex > 0;
  const mayBeRefused = isNewBesideState || lacksStart(start, stream?.firstIndex ?? 0, journals);
  // Programs that only read must not lengthen the log.
  const isEndKnown = backlog !== null && lastBatchPosition < before.logPosition;
  const needsMark = !mayBeRefused && !isEndKnown;
  return { before, options, recovered, reportOf, replayFrom, needsMark };
}

/** Shared by recovery and by the writer that continues the log. */
function segmentOptions(start: LogStart, deps: LogFiles, before: Superblock, segmentBytes: number) {
  return {
    fileSystem: deps.fileSystem,
    kernel: deps.kernel,
    directory: start.directory,
    identity: { ...start.identity, incarnation: before.incarnation },
    syncMode: start.syncMode,
    segmentBytes,
    staging: deps.staging,
    ...spaceKeeping(start, segmentBytes, isWatched(start, before)),
    stateBytes: () => stateBytesOf(start, deps),
    ...positionKeeping(start, deps),
  };
}

function reportRepairs(
  { repaired: blocks, torn, cut }: RecoveredLog,
  { repaired }: LogFiles,
): void {
  for (const { file, offset } of blocks) {
    // Other blocks than the header are idle marks, whose write a power cut can tear.
    const kind = offset === 0 ? 'log' : 'crash';
    repaired?.({ kind, path: file, what: `the block at offset ${offset} was rewritten` });
  }
  const removed = torn ?? cut;
  if (removed === null) return;
  const what = `${removed.bytes} bytes from offset ${removed.offset} on were moved to aside/`;
  repaired?.({ kind: torn === null ? 'log' : 'crash', path: removed.file, what });
}

function isWatched({ mayBeUnwatched }: LogStart, before: Superblock): boolean {
  return mayBeUnwatched !== true || before.watched === 1;
}

/** The sizes of the log's ballast, reserve and history; see wal/space-plan.ts. */
function spaceKeeping(
  { reserveBytes = 0, journals, historyBytes, compression }: LogStart,
  segmentBytes: number,
  keepsHistory: boolean,
) {
  // Room for a few whole segments: any record may need one, and votes queue behind it.
  const reserveBytesMax = limits.nodeReserveParts * segmentBytes;
  return {
    ballastBytes: Math.min(limits.ballastBytes, segmentBytes),
    ...(reserveBytes !== null && { reserveBytes: Math.min(reserveBytes, reserveBytesMax) }),
    // A node gives nearly all of its reserve to segments, because it cannot vote without its log.
    keptShare: journals === undefined ? undefined : 1 / limits.nodeReserveParts,
    historyBytes: keepsHistory ? historyBytes : 0,
    compression,
  };
}

/** Infinite for a node, for a state of many files, and if they cannot be listed. */
function stateBytesOf({ statePath: folder }: LogStart, { fileSystem }: LogFiles): number {
  if (folder === undefined) return Number.POSITIVE_INFINITY;
  const measured = unlessRefused(() => {
    const names = fileSystem.list(folder);
    if (names.length > measuredFilesMax) return undefined;
    return names.reduce((sum, name) => sum + (fileSystem.stat(`${folder}/${name}`)?.bytes ?? 0), 0);
  });
  return measured ?? Number.POSITIVE_INFINITY;
}

/** Where recovery may begin. Undefined for a node, which replays its journals from the start. */
function appliedRecordOf({ journals, appliedIndex }: LogStart) {
  return journals === undefined ? { stream: commandStream, index: appliedIndex } : undefined;
}

/** Undefined for a node, whose batches mix streams. */
function knownRecordOf({ journals }: LogStart, { knownPosition, knownIndex }: Superblock) {
  if (journals !== undefined) return undefined;
  return { stream: commandStream, index: knownIndex, position: knownPosition };
}

/** Assumes that the records of a segment are equally long. */
function skippedBytesAfter({ skipped }: RecoveredLog, index: number): number {
  let sum = 0;
  for (const { firstIndex, lastIndex, bytes } of skipped) {
    const later = lastIndex - Math.max(index, firstIndex - 1);
    if (later > 0) sum += Math.round((bytes * later) / (lastIndex - firstIndex + 1));
  }
  return sum;
}

/** Whether the log begins later than its state or a journal needs. */
function lacksStart(
  start: LogStart,
  firstIndex: number,
  journals: readonly JournalFound[],
): boolean {
  const known = start.journals?.groups;
  if (known === undefined) return firstIndex > start.appliedIndex + 1;
  return journals.some(({ group, lost, recovered }) => {
    const appliedIndex = known.find((one) => one.group === group)?.appliedIndex ?? 0;
    return lost !== null || (appliedIndex === 0 && (recovered?.baseIndex ?? 0) > 0);
  });
}

/**
 * Refuses a log and a state from different copies of a store. It must run before `beginRun`, which
 * would store the end of the wrong log in the superblock.
 */
function requireOwnState(start: LogStart, { stream, index, ballot }: LogRecord): void {
  const { directory, appliedIndex, appliedBallot = 0 } = start;
  if (index !== appliedIndex || stream !== commandStream) return;
  if (appliedBallot === 0 || ballot === appliedBallot) return;
  throw new ThemisError(
    'THEMIS_FOLDER_FOREIGN',
    `The state and the log of ${directory} have different records ${index}: they are of copies ` +
      "of one store that were written separately. Is a link or mount wrong? Put the store's own " +
      'folders state, snapshots and log back. If log and snapshots are its own, move the state ' +
      'away: it is then rebuilt from them.',
  );
}

/** A node starts despite lost records, because other nodes have them. */
function refusesLoss({ acceptLoss, journals }: LogStart): boolean {
  return !acceptLoss && journals === undefined;
}

/**
 * Callbacks that store the log's start and end in the superblock, so that lost files are detected.
 */
function positionKeeping({ directory, identity }: LogStart, { fileSystem, kernel }: LogFiles) {
  const reached = (position: number) => {
    raiseInSuperblock(fileSystem, directory, kernel, 'logPosition', position, identity);
  };
  // A failure is ignored: the records are durable, and the folder then looks as after a crash.
  const ended = (position: number, index: number) => {
    void outcomeOf(() => storeLogEnd(fileSystem, directory, kernel, { position, index }, identity));
  };
  const retires = (sequence: number) => {
    raiseInSuperblock(fileSystem, directory, kernel, 'firstSequence', sequence + 1, identity);
  };
  return { reached, ended, retires };
}

/** Makes the ballot of this run durable. The writer is closed when that fails. */
function beginRun(
  start: LogStart,
  deps: LogDeps,
  writer: LogWriter,
  log: RecoveredLog,
  needsMark: boolean,
): Promises {
  const isDamaged = log.damages.length > 0;
  try {
    // Writing to a damaged log before the verdict would hide how much was lost.
    if (!isDamaged && needsMark) writer.forceMark();
    const isKept = log.tail.isEndHidden === true || (isDamaged && refusesLoss(start));
    const what = `The superblock of ${start.directory}`;
    return coded(what, () => raiseBallot(start, deps, isKept ? null : writer, log));
  } catch (error) {
    // The first failure is reported; a failing close frees the descriptors as well.
    void outcomeOf(() => writer.close());
    throw error;
  }
}

function segmentBytesFor(start: LogStart, { fileSystem, kernel }: LogFiles): number {
  const { directory, segmentBytes, newSegmentBytes } = start;
  return segmentBytes ?? segmentBytesOf(fileSystem, directory, kernel, newSegmentBytes);
}

function placeOf(position: number, segmentBytes: number): BatchLocation {
  const sequence = Math.floor(position / segmentBytes);
  return { sequence, offset: position - sequence * segmentBytes };
}

/**
 * Reads the promises of this node. A new folder gets its superblock before its log. A damaged
 * superblock counts as a missing one: either is replaced only if the loss is accepted.
 */
function superblockOf(start: LogStart, deps: LogFiles) {
  const { fileSystem, kernel } = deps;
  const { directory, acceptLoss, acceptsLostSuperblock = false } = start;
  const path = superblockPath(directory);
  let isDamaged = false;
  try {
    const read = readSuperblock(fileSystem, path, kernel, start.identity, deps.repaired);
    if (read.kind === 'valid') return { ...read, isLost: false };
  } catch (error) {
    isDamaged = isThemisError(error, 'THEMIS_SUPERBLOCK_CORRUPT');
    if (!isDamaged || start.journals !== undefined) throw error;
  }
  const names = fileSystem.stat(`${directory}/log`) ? fileSystem.list(`${directory}/log`) : [];
  const isUsed = names.some((name) => name.endsWith('.wal'));
  const isLost = isUsed || isDamaged;
  if ((isLost || start.hasRun === true) && !acceptLoss && !(isUsed && acceptsLostSuperblock)) {
    const message =
      `${path} is ${isDamaged ? 'damaged or unreadable' : 'missing'}. It records the end of the ` +
      `log, ${isUsed ? 'so the last writes may be lost' : 'whose files are missing'}. Put the ` +
      "missing files back, restore a backup, or open with recovery: 'accept-loss'.";
    const ifMissing = isUsed ? 'THEMIS_INCARNATION_STALE' : 'THEMIS_LOG_CORRUPT';
    throw new ThemisError(isDamaged ? 'THEMIS_SUPERBLOCK_CORRUPT' : ifMissing, message);
  }
  if (isDamaged) fileSystem.rename(path, `${path}.broken`);
  const superblock = { ...firstSuperblock(start.identity), watched: isLost ? 1 : 0 };
  writeSuperblock(fileSystem, path, kernel, superblock);
  if (isLost) deps.repaired?.({ kind: 'superblock', path, what: 'it was lost, and was replaced' });
  return { superblock, isLost };
}

/**
 * Every run writes under a new ballot, which is durable before its first record. The superblock
 * also stores the log's position; null keeps the stored one, for a log that may be refused.
 */
function raiseBallot(start: LogStart, deps: LogDeps, log: LogWriter | null, found: RecoveredLog) {
  const { fileSystem, kernel } = deps;
  const { superblock: before } = superblockOf(start, deps);
  const next = {
    ...before,
    sequence: before.sequence + 1,
    ballot: before.ballot + (start.ballotStep ?? 1),
    ballotCeiling: ceilingFor(before.ballotCeiling),
    // An open that is refused leaves the way back to the previous release.
    version: log !== null && start.hasRuns ? superblockVersions.runs : before.version,
    logPosition: log?.position ?? before.logPosition,
    // After an accepted loss, the log may restart at a lower sequence.
    firstSequence: log !== null && log.sequence < before.firstSequence ? 0 : before.firstSequence,
    watched: isWatched(start, before) ? 1 : 0,
    ...(log !== null && { knownPosition: log.position, knownIndex: soundEndOf(found) }),
  };
  writeSuperblock(fileSystem, superblockPath(start.directory), kernel, next);
  return promisesOf(next);
}

/** The last index of the command stream; 0 if damage leaves it in doubt. */
function soundEndOf({ damages, streams }: RecoveredLog): number {
  return damages.length > 0 ? 0 : (streams.get(commandStream)?.lastIndex ?? 0);
}

type Promises = ReturnType<typeof promisesOf>;

function promisesOf({ ballot, sequence: boot, incarnation, ballotCeiling }: Superblock) {
  return { ballot, boot, incarnation, ballotCeiling };
}

/** The superblock of a new folder, without promises. */
function firstSuperblock(identity: Identity): Omit<Superblock, 'watched'> {
  const { clusterId, nodeId } = identity;
  return {
    version: superblockVersions.first,
    clusterId,
    nodeId,
    incarnation: 1,
    sequence: 1,
    ballot: 0,
    membershipEpoch: 1,
    ballotCeiling: 0,
    logPosition: 0,
    firstSequence: 1,
    knownPosition: 0,
    knownIndex: 0,
  };
}
