/**
 * One step of the background audit (state-audit.ts), in a compute thread: it verifies about one
 * table's size of the files that an open does not read, and repairs tables by their parity.
 *
 * A pass goes through the tables of state and snapshot, then through the sealed segments of the
 * log, each from the newest down. So files that are written meanwhile do not prolong it, and one
 * number, a file's *rank*, says how far it has come. The file `AUDIT` in the state's folder keeps
 * that over a restart, as a sealed block (sealed-block.ts):
 *
 *   offset  size  field
 *        0     8  magic      "THEMISAU"
 *        8     4  version    1
 *       12     4  checksum   1 = CRC32C
 *       16     8  below      the pass has read all files from this rank on
 *       24     4  CRC32C of everything before
 *
 * It only saves work, and is not synced: if it is lost or torn, the pass starts over.
 */
import { codeOf, messageOf, readU64, viewOf, writeU64 } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import {
  alignedBytes,
  hardLinks,
  readSmallFile,
  unchangedFiles,
  withFile,
  writeWhole,
} from '../../../runtime/io/index.js';
import { type BlockFormat, checkSeal, sealBlock } from '../../../runtime/kernel/index.js';
import {
  hasSoundParity,
  type LinkedSnapshot,
  parityBytesOf,
  parityName,
  readLinked,
  repairTable,
  type TableDeps,
  tableName,
  tablesIn,
} from '../../../storage/state/index.js';
import {
  checkSegment,
  logDirectory,
  segmentSequence,
  verifySnapshot,
} from '../../../storage/wal/index.js';
import { stagingBytes } from './log-service.js';
import { findSnapshots, type SnapshotOwner, type StoredSnapshot } from './snapshot-tasks.js';

/** Plain data, sent between threads. */
export interface AuditStep extends SnapshotOwner {
  readonly statePath: string;
  /**
   * The segment size of a plain store's log. Absent for a node, which reads its whole log at start.
   */
  readonly segmentBytes?: number | undefined;
  /** The rank that the previous step returned; null for the first step of a process or a pass. */
  readonly below: number | null;
}

export type AuditFinding =
  | { readonly kind: 'repaired' }
  /** The state must be rebuilt. */
  | { readonly kind: 'state'; readonly why: string }
  /** The snapshot or the log could not rebuild the state, so a new snapshot must replace them. */
  | { readonly kind: 'source'; readonly why: string };

export interface AuditedStep {
  /** Null at the end of the pass. */
  readonly below: number | null;
  /** Bytes that this step read, that remain in the pass, and that all files have. */
  readonly bytes: number;
  readonly leftBytes: number;
  readonly totalBytes: number;
  readonly findings: readonly AuditFinding[];
}

interface AuditedFile {
  readonly rank: number;
  readonly bytes: number;
  check(): AuditFinding | null;
}

const format: BlockFormat = { magic: 'THEMISAU', version: 1 };
const noteBytes = 28;
/** The rank of a table is this plus its number, which is above the sequence of any segment. */
const tablesRank = 2 ** 48;

export function auditStep(step: AuditStep, deps: TableDeps): AuditedStep {
  const all = [...tablesOf(step, deps), ...snapshotFiles(step, deps), ...segmentsOf(step, deps)];
  let below = step.below ?? readNote(step, deps);
  const left = all.filter(({ rank }) => rank < below).sort((a, b) => b.rank - a.rank);
  const findings: AuditFinding[] = [];
  let bytes = 0;
  for (const file of left) {
    if (bytes >= limits.stateFileBytes && file.rank < below) break;
    findings.push(...[file.check()].filter((finding) => finding !== null));
    bytes += file.bytes;
    below = file.rank;
  }
  const next = left.some(({ rank }) => rank < below) ? below : null;
  writeNote(step, next, deps);
  return {
    below: next,
    bytes,
    leftBytes: bytesOf(left) - bytes,
    totalBytes: bytesOf(all),
    findings,
  };
}

function bytesOf(files: readonly AuditedFile[]): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}

function tablesOf({ statePath }: AuditStep, deps: TableDeps): AuditedFile[] {
  const live = () => tablesIn(deps.fileSystem, statePath, deps.kernel)?.live ?? [];
  return live().map((table) => {
    const isLive = () => live().some(({ number }) => number === table.number);
    const check = (): AuditFinding | null => {
      try {
        const found = repairTable(statePath, table, deps);
        if (found !== 'damaged') return found === 'repaired' ? { kind: 'repaired' } : null;
      } catch (error) {
        // A compaction may delete the table at any time.
        if (isLive()) throw error;
      }
      const why = `The table ${tableName(table)} is damaged beyond its parity.`;
      return isLive() ? { kind: 'state', why } : null;
    };
    return { rank: tablesRank + table.number, bytes: table.bytes, check };
  });
}

/** No snapshot is taken or removed during a step. */
function snapshotFiles(step: AuditStep, deps: TableDeps): AuditedFile[] {
  const { snapshots, setAside } = findSnapshots(step, {
    ...deps,
    fileSystem: unchangedFiles(deps.fileSystem),
  });
  const unreadable = setAside.map(({ why }): AuditedFile => {
    return { rank: tablesRank, bytes: 0, check: () => ({ kind: 'source', why }) };
  });
  const files = snapshots.flatMap((snapshot) =>
    snapshot.kind === 'copy'
      ? copiedFiles(snapshot, deps)
      : linkedFiles(readLinked(snapshot.path, step.identity, deps), step, deps),
  );
  return [...unreadable, ...files];
}

/** Skips the copy of a large state: it is too long for one step, and links soon replace it. */
function copiedFiles({ path, bytes }: StoredSnapshot, deps: TableDeps): AuditedFile[] {
  const check = (): AuditFinding | null => {
    try {
      verifySnapshot(deps.fileSystem, path, deps.kernel);
      return null;
    } catch (error) {
      if (codeOf(error) !== 'THEMIS_SNAPSHOT_CORRUPT') throw error;
      return { kind: 'source', why: messageOf(error) };
    }
  };
  return bytes > limits.snapshotIntervalBytesMin ? [] : [{ rank: tablesRank, bytes, check }];
}

/** The parity files of a linked snapshot, and those of its tables that the state has deleted. */
function linkedFiles(
  { path, tables, groups }: LinkedSnapshot,
  { statePath }: AuditStep,
  deps: TableDeps,
): AuditedFile[] {
  const { fileSystem } = deps;
  const damaged = (name: string): AuditFinding => {
    return { kind: 'source', why: `${path}/${name} is damaged.` };
  };
  const isOwn = (name: string) => !hardLinks.isSame(`${path}/${name}`, `${statePath}/${name}`);
  const ownTables = tables.filter((table) => isOwn(tableName(table)));
  const tableFiles = ownTables.map((table): AuditedFile => {
    const check = (): AuditFinding | null => {
      const found = repairTable(path, table, deps);
      if (found === 'damaged') return damaged(tableName(table));
      return found === 'repaired' ? { kind: 'repaired' } : null;
    };
    return { rank: tablesRank + table.number, bytes: table.bytes, check };
  });
  const parityFiles = groups.map((group): AuditedFile => {
    const name = parityName(group);
    const check = (): AuditFinding | null => {
      if (hasSoundParity(path, group, deps)) return null;
      // Delete the damaged parity, or the next snapshot would reuse it.
      if (fileSystem.stat(`${path}/${name}`) !== null) fileSystem.unlink(`${path}/${name}`);
      return damaged(name);
    };
    return {
      rank: tablesRank + (group.tables[0]?.number ?? 0),
      bytes: parityBytesOf(group),
      check,
    };
  });
  return [...tableFiles, ...parityFiles];
}

function segmentsOf({ directory, segmentBytes }: AuditStep, deps: TableDeps): AuditedFile[] {
  if (segmentBytes === undefined) return [];
  const folder = logDirectory(directory);
  const names = deps.fileSystem.list(folder).filter((name) => segmentSequence(name) !== null);
  // Skip the last segment, which is being written.
  return names.slice(0, -1).map((name) => {
    const rank = segmentSequence(name) ?? 0;
    const check = (): AuditFinding | null => {
      const staging = alignedBytes(stagingBytes);
      const found = checkSegment({ ...deps, directory, segmentBytes, staging }, rank);
      if (found.kind !== 'damaged') return null;
      const { file, offset, what } = found.damage;
      return { kind: 'source', why: `${file} is damaged at offset ${offset}: ${what}.` };
    };
    return { rank, bytes: deps.fileSystem.stat(`${folder}/${name}`)?.bytes ?? 0, check };
  });
}

function readNote({ statePath }: AuditStep, { fileSystem, kernel }: TableDeps): number {
  const note = readSmallFile(fileSystem, `${statePath}/AUDIT`);
  const isSound = note?.length === noteBytes && checkSeal(kernel, note, format).kind === 'sound';
  return isSound ? readU64(viewOf(note), 16) : Number.MAX_SAFE_INTEGER;
}

function writeNote({ statePath }: AuditStep, below: number | null, deps: TableDeps): void {
  const { fileSystem, kernel } = deps;
  const path = `${statePath}/AUDIT`;
  const note = new Uint8Array(noteBytes);
  writeU64(viewOf(note), 16, below ?? Number.MAX_SAFE_INTEGER);
  sealBlock(kernel, note, format);
  try {
    const options = { access: 'read-write', create: fileSystem.stat(path) === null } as const;
    withFile(fileSystem, path, options, (file) => writeWhole(file, note, noteBytes, 0));
  } catch (error) {
    // A full disk must not end the audit.
    if (codeOf(error) === undefined) throw error;
  }
}
