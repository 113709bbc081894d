/**
 * The files of one pass of the audit (audit-step.ts), in the order in which it reads them.
 *
 * Listing them reads the MANIFESTs of state and snapshot, which grow with the number of tables. So
 * a pass is planned once, and again only after a new snapshot or MANIFEST, which have cost as
 * much. The plan lies in shared memory: it passes between threads without a copy, and a step
 * decodes only the files that it reads.
 */
import { limits } from '../../../runtime/config/index.ts';
import { readSmallFile, unchangedFiles } from '../../../runtime/io/index.ts';
import {
  bytesOfFiles,
  type LinkedSnapshot,
  type NamedTable,
  parityBytesOf,
  readLinked,
  type TableDeps,
  type TableGroup,
  tablesIn,
} from '../../../storage/tables/index.ts';
import { logDirectory, segmentSequence } from '../../../storage/wal/index.ts';
import { findSnapshots, type SnapshotOwner } from './snapshot-tasks.ts';

export interface AuditTarget extends SnapshotOwner {
  readonly statePath: string;
  /**
   * The segment size of a plain store's log. Absent for a node, which reads its whole log at start.
   */
  readonly segmentBytes?: number | undefined;
}

/** `bytes` is what the check is expected to read. */
export type PlannedFile = { readonly rank: number; readonly bytes: number } & (
  | { readonly kind: 'table'; readonly table: NamedTable }
  | { readonly kind: 'snapshot table'; readonly path: string; readonly table: NamedTable }
  | { readonly kind: 'parity'; readonly path: string; readonly group: TableGroup }
  | { readonly kind: 'copy'; readonly path: string }
  | { readonly kind: 'unreadable snapshot'; readonly why: string }
  | { readonly kind: 'segment'; readonly segmentBytes: number }
  /** Ends the pass: whether the state still has all tables that its MANIFEST lists. */
  | { readonly kind: 'listing' }
);

/** Plain data, sent between threads. */
export interface AuditPlan {
  /** See `planStamp`. */
  readonly stamp: string;
  /** The files that are left, by descending rank: a line of JSON each. */
  readonly lines: Uint8Array<SharedArrayBuffer>;
  readonly leftBytes: number;
  readonly totalBytes: number;
}

/** The rank of a table is this plus its number, which is above the sequence of any segment. */
const tablesRank = 2 ** 48;

/** Plans the files below a rank. */
export function planAudit(target: AuditTarget, below: number, deps: TableDeps): AuditPlan {
  const stamp = planStamp(target, deps);
  const live = tablesIn(deps.fileSystem, target.statePath, deps.kernel)?.live ?? [];
  const all: PlannedFile[] = [
    ...live.map(({ number, bytes }): PlannedFile => {
      return { kind: 'table', rank: tablesRank + number, bytes, table: { number, bytes } };
    }),
    ...snapshotFiles(target, new Set(live.map(({ number }) => number)), deps),
    ...segmentFiles(target, deps),
    { kind: 'listing', rank: 0, bytes: 0 },
  ];
  const left = all.filter(({ rank }) => rank < below).sort((a, b) => b.rank - a.rank);
  const text = left.map((file) => `${JSON.stringify(file)}\n`).join('');
  const lines = new Uint8Array(new SharedArrayBuffer(Buffer.byteLength(text)));
  Buffer.from(lines.buffer).write(text);
  return { stamp, lines, leftBytes: bytesOfFiles(left), totalBytes: bytesOfFiles(all) };
}

/** Changes when a plan is outdated by more than compactions and a growing log. */
export function planStamp(
  { directory, statePath }: AuditTarget,
  { fileSystem }: TableDeps,
): string {
  const folder = `${directory}/snapshots`;
  const snapshots = fileSystem.stat(folder) === null ? [] : fileSystem.list(folder);
  return [statePath, readSmallFile(fileSystem, `${statePath}/CURRENT`), ...snapshots].join();
}

/** The first file of a plan, and the plan without it; null at its end. */
export function nextFile(plan: AuditPlan): { file: PlannedFile; rest: AuditPlan } | null {
  const { lines, leftBytes } = plan;
  const end = lines.indexOf('\n'.charCodeAt(0));
  if (end < 0) return null;
  const file: PlannedFile = JSON.parse(Buffer.from(lines.subarray(0, end)).toString());
  const rest = { ...plan, lines: lines.subarray(end + 1), leftBytes: leftBytes - file.bytes };
  return { file, rest };
}

/** No snapshot is taken or removed during a step. `live` are the numbers of the state's tables. */
function snapshotFiles(
  target: AuditTarget,
  live: ReadonlySet<number>,
  deps: TableDeps,
): PlannedFile[] {
  const { snapshots, setAside } = findSnapshots(target, {
    ...deps,
    fileSystem: unchangedFiles(deps.fileSystem),
  });
  const unreadable = setAside.map(({ why }): PlannedFile => {
    return { kind: 'unreadable snapshot', rank: tablesRank, bytes: 0, why };
  });
  const files = snapshots.flatMap(({ kind, path, bytes }): PlannedFile[] => {
    if (kind === 'links') return linkedFiles(readLinked(path, target.identity, deps), live);
    // Skip the copy of a large state: it is too long for one step, and links soon replace it.
    return bytes > limits.snapshotIntervalBytesMin ? [] : [{ kind, rank: tablesRank, bytes, path }];
  });
  return [...unreadable, ...files];
}

function linkedFiles(
  { path, tables, groups }: LinkedSnapshot,
  live: ReadonlySet<number>,
): PlannedFile[] {
  const tableFiles = tables.map(({ number, bytes }): PlannedFile => {
    const [rank, table] = [tablesRank + number, { number, bytes }];
    // A table that the state has too is one file, which is read once.
    return { kind: 'snapshot table', rank, bytes: live.has(number) ? 0 : bytes, path, table };
  });
  const parityFiles = groups.map((group): PlannedFile => {
    const rank = tablesRank + (group.tables[0]?.number ?? 0);
    return { kind: 'parity', rank, bytes: parityBytesOf(group), path, group };
  });
  return [...tableFiles, ...parityFiles];
}

function segmentFiles(
  { directory, segmentBytes }: AuditTarget,
  { fileSystem }: TableDeps,
): PlannedFile[] {
  if (segmentBytes === undefined) return [];
  const folder = logDirectory(directory);
  const names = fileSystem.list(folder).filter((name) => segmentSequence(name) !== null);
  // Skip the last segment, which is being written.
  return names.slice(0, -1).map((name) => {
    const bytes = fileSystem.stat(`${folder}/${name}`)?.bytes ?? 0;
    return { kind: 'segment', rank: segmentSequence(name) ?? 0, bytes, segmentBytes };
  });
}
