/** The sources from which a state may be rebuilt, and whether the log continues each of them. */
import { codeOf, isThemisError, type ThemisError } from '../../../runtime/base/index.ts';
import { alignedBytes, systemFailure, unchangedFiles } from '../../../runtime/io/index.ts';
import { type FileCondition, isDeviceError, readLinked } from '../../../storage/tables/index.ts';
import { missingText, openSnapshot } from '../../../storage/wal/index.ts';
import { examineLog, type LogStart } from '../log/log-service.ts';
import { commandStream, isNeeded, stagingBytes } from '../log/log-terms.ts';
import type {
  SnapshotFolderDeps,
  SnapshotOwner,
  StoredSnapshot,
} from '../state-files/snapshot-tasks.ts';

/** The last record that a source contains. */
export interface SourceEnd {
  readonly index: number;
  /**
   * Given for a source that was set aside. It may belong to a history that an accepted loss has
   * ended, so the log must prove that it continues this one.
   */
  readonly asideBallot?: number;
}

export type SourceSnapshot = Omit<StoredSnapshot, 'bytes'> & SourceEnd;

export interface LogFinding {
  readonly condition: FileCondition;
  /** The log has the records after this index, and lost no file; null if that is not known. */
  readonly start: number | null;
  /** The last record that a replay from the source reaches; lower if the log ends before it. */
  readonly end: number;
  /** The superblock is lost, and `end` is only the last record that was found. */
  readonly isEndUnknown?: boolean;
  /** A sentence about missing files, or empty. */
  readonly missing: string;
  /** The error with which recovery refuses the log. */
  readonly refusal?: ThemisError;
}

const asideName = /\.(linked|snapshot)(\.\d+)?$/;

export function asideSnapshotPaths(
  { fileSystem }: SnapshotFolderDeps,
  directory: string,
): string[] {
  const folder = `${directory}/aside`;
  const names = fileSystem.stat(folder) === null ? [] : fileSystem.list(folder);
  return names.filter((name) => asideName.test(name)).map((name) => `${folder}/${name}`);
}

/** The snapshots that were set aside and can be read again, newest first. */
export function asideSnapshots({ directory, identity }: SnapshotOwner, deps: SnapshotFolderDeps) {
  const snapshots: SourceSnapshot[] = [];
  let isAnyUnreadable = false;
  for (const path of asideSnapshotPaths(deps, directory)) {
    const kind = asideName.exec(path)?.[1] === 'linked' ? 'links' : 'copy';
    try {
      const { index, ballot } =
        kind === 'links'
          ? readLinked(path, identity, deps)
          : openSnapshot(deps.fileSystem, path, deps.kernel, identity).manifest;
      snapshots.push({ kind, path, index, asideBallot: ballot });
    } catch (error) {
      if (!isThemisError(error)) throw error;
      isAnyUnreadable ||= isDeviceError(error);
    }
  }
  return { snapshots: snapshots.sort((a, b) => b.index - a.index), isAnyUnreadable };
}

/** Reads the log of a plain store as a recovery from this source would, and changes nothing. */
export function examineLogAfter(
  { index, asideBallot }: SourceEnd,
  log: LogStart,
  { fileSystem, kernel }: SnapshotFolderDeps,
): LogFinding {
  const start = { ...log, acceptLoss: false, appliedIndex: index, appliedBallot: asideBallot ?? 0 };
  const staging = alignedBytes(stagingBytes);
  const files = { fileSystem: unchangedFiles(fileSystem), kernel, staging };
  try {
    const report = examineLog({ ...start, acceptsLostSuperblock: true }, files);
    const { firstIndex, lastIndex, tail, damages, replayFrom, missing, isSuperblockLost } = report;
    // A log without records may have been truncated after the newest snapshot.
    const isTruncated = lastIndex === 0 && (tail.sealed[0] ?? tail).sequence > 1;
    const isProved = asideBallot === undefined || lastIndex >= index;
    const reaches = firstIndex <= index + 1 && isProved && !(isTruncated && index === 0);
    const needed = damages.find((damage) => isNeeded(damage, index, replayFrom));
    const reached = needed === undefined && !isSuperblockLost ? 'sound' : 'damaged';
    const firstLost = needed?.lost.find(({ stream }) => stream === commandStream)?.firstIndex ?? 0;
    const end = needed === undefined ? lastIndex || index : Math.max(index, firstLost - 1);
    return {
      condition: reaches ? reached : 'missing',
      end: reaches ? end : index,
      isEndUnknown: isSuperblockLost && reaches && needed === undefined,
      start: lastIndex > 0 && missing.length === 0 ? firstIndex - 1 : null,
      missing: missing.length === 0 ? '' : ` In the log, ${missingText(missing)}.`,
    };
  } catch (error) {
    const refusal = systemFailure('Reading the log', error);
    const isOfLog = isDeviceError(error) || refusals.has(codeOf(refusal));
    if (!isOfLog || !isThemisError(refusal)) throw refusal;
    const condition = isDeviceError(error) ? 'unreadable' : 'missing';
    return { condition, start: null, end: index, missing: '', refusal };
  }
}

/** Null if the log takes a state at `index` to its end. Otherwise later writes than `end` are lost. */
export function lostWrites(
  index: number,
  log: LogStart,
  [newest]: readonly StoredSnapshot[],
  deps: SnapshotFolderDeps,
): LogFinding | null {
  let found = examineLogAfter({ index }, log, deps);
  // A state that ends before the log begins is rebuilt from a snapshot that reaches the log.
  if (found.condition === 'missing' && newest !== undefined && newest.index > index) {
    const bridged = examineLogAfter(newest, log, deps);
    if (bridged.condition !== 'missing') found = bridged;
  }
  if (found.condition === 'sound' && found.end >= index) return null;
  return { ...found, end: Math.max(index, found.end) };
}

/** The log lacks its files, or belongs to another history than the source. */
const refusals: ReadonlySet<unknown> = new Set([
  'THEMIS_LOG_CORRUPT',
  'THEMIS_SUPERBLOCK_CORRUPT',
  'THEMIS_INCARNATION_STALE',
  'THEMIS_FOLDER_FOREIGN',
]);
