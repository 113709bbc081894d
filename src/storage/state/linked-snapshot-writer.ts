/** Takes a linked snapshot (linked-snapshot.ts) of a state that is in use. */
import { ThemisError } from '../../runtime/base/index.ts';
import { type FileLinks, stateSpaceOf, unlessRefused } from '../../runtime/io/index.ts';
import {
  bytesOfFiles,
  encodeGroup,
  groupsOf,
  type LinkedSnapshot,
  type LiveTable,
  linkedPaths,
  linkedTables,
  nextLinkedPath,
  parityBytesOf,
  parityName,
  partialLinkedPath,
  readLinked,
  type TableDeps,
  type TableGroup,
  tableName,
  writeDescription,
} from '../tables/index.ts';
import type { Identity } from '../wal/index.ts';
import type { StoreTables } from './kv/key-value-store.ts';
import { metaKey } from './records/state-key.ts';
import { decodeMeta } from './records/state-record.ts';

export interface LinkedWriterDeps extends TableDeps {
  readonly tables: StoreTables;
  readonly links: FileLinks;
  /** The data folder, and the state's folder in it. */
  readonly directory: string;
  readonly statePath: string;
  readonly identity: Identity;
  /** Writes parity across the tables. */
  readonly hasParity: boolean;
  /** See LinkedDescription. It is called after the tables are linked. */
  readonly shardRecords?: (() => Promise<string>) | undefined;
  /** Called between reads; throwing aborts the snapshot. */
  readonly check: () => void;
}

/**
 * Null if the file system refuses a hard link to the state. Throws THEMIS_STATE_CORRUPT,
 * THEMIS_DISK_FULL and the system's errors, leaving no files behind.
 */
export async function writeLinkedSnapshot(
  deps: LinkedWriterDeps,
): Promise<{ readonly index: number; readonly bytes: number } | null> {
  const { fileSystem, links, directory } = deps;
  const partial = partialLinkedPath(directory);
  fileSystem.removeTree(partial);
  fileSystem.makeDirectory(partial);
  try {
    if (!links.link(`${deps.statePath}/CURRENT`, `${partial}/trial`)) return null;
    fileSystem.unlink(`${partial}/trial`);
    const meta = await deps.tables.link(partial, metaKey);
    if (meta === null) return null;
    const { appliedIndex: index, appliedBallot: ballot } = decodeMeta(deps.kernel, meta);
    const tables = linkedTables(partial, deps);
    const groups = deps.hasParity ? writeGroups(partial, tables, deps) : [];
    const shardRecords = await deps.shardRecords?.();
    writeDescription(partial, { ...deps.identity, index, ballot, groups, shardRecords }, deps);
    fileSystem.syncDirectory(partial);
    fileSystem.rename(partial, nextLinkedPath(fileSystem, directory, index));
    fileSystem.syncDirectory(`${directory}/snapshots`);
    return { index, bytes: bytesOfFiles(tables) };
  } finally {
    fileSystem.removeTree(partial);
  }
}

/** Reuses the previous snapshot's parity groups that are still complete, and encodes the rest. */
function writeGroups(
  folder: string,
  tables: readonly LiveTable[],
  deps: LinkedWriterDeps,
): TableGroup[] {
  const { fileSystem, links } = deps;
  const { path = '', groups: before = [] } = previousOf(deps) ?? {};
  // Compare files, not names: a rebuilt state reuses table numbers.
  const isShared = (name: string) => links.isSame(`${path}/${name}`, `${folder}/${name}`);
  const whole = before.filter((group) => {
    const parity = fileSystem.stat(`${path}/${parityName(group)}`);
    return parity?.bytes === parityBytesOf(group) && group.tables.map(tableName).every(isShared);
  });
  const kept = whole.filter((group) =>
    links.link(`${path}/${parityName(group)}`, `${folder}/${parityName(group)}`),
  );
  const grouped = new Set(kept.flatMap((group) => group.tables.map(({ number }) => number)));
  const added = groupsOf(tables.filter(({ number }) => !grouped.has(number))).map((members) => {
    requireSpace(folder, parityBytesOf({ tables: members }), deps);
    return encodeGroup(folder, members, deps);
  });
  return [...kept, ...added];
}

function previousOf(deps: LinkedWriterDeps): LinkedSnapshot | null {
  const [path] = linkedPaths(deps.fileSystem, deps.directory);
  if (path === undefined) return null;
  return unlessRefused(() => readLinked(path, deps.identity, deps), 'THEMIS_SNAPSHOT_CORRUPT');
}

/** The state's compactions need space, too. */
function requireSpace(folder: string, bytes: number, { fileSystem }: LinkedWriterDeps): void {
  const space = fileSystem.space(folder);
  if (space.freeBytes - bytes >= stateSpaceOf(space) / 2) return;
  const message = `There is no space for the snapshot ${folder}; free some on its disk.`;
  throw new ThemisError('THEMIS_DISK_FULL', message);
}
