/**
 * The one table of migrations of old folders. An open applies its rows in order, under the lock.
 *
 * A row only reads: it returns the changes that the folder still needs, and none once they are
 * made. Each change is atomic, and durable before the next begins. So the files themselves record
 * the progress, and the open after a power cut continues with the first change that is missing.
 *
 * Versions only rise, and a release refuses a version that it does not know. The previous release
 * reads all that these rows write. A row that writes anything else must wait for the ratchet of the
 * cluster (feature-level.ts), or a node could not go back.
 */
import { Undo } from '../../../runtime/base/index.ts';
import {
  type FileSystem,
  parentOf,
  replaceSmallFile,
  unlessRefused,
} from '../../../runtime/io/index.ts';
import { releaseReserve } from '../../../storage/wal/index.ts';
import { memberName } from './folder-kind.ts';
import {
  type FileReplacement,
  markersAsJson,
  membersAsNodes,
  nodesIn,
  raiseCluster,
  raiseIdentity,
} from './migration-steps.ts';

interface FolderMigration {
  /** `replicas`: the top folder of such a store. `data`: the folder of a plain store or a node. */
  readonly folder: 'replicas' | 'data';
  readonly changes: (fileSystem: FileSystem, folder: string) => FileReplacement[];
}

const migrations: readonly FolderMigration[] = [
  // Precedes the next row: a release that reads version 1 takes a node without `member` for lost.
  { folder: 'replicas', changes: raiseCluster },
  { folder: 'replicas', changes: membersAsNodes },
  { folder: 'data', changes: raiseIdentity },
  { folder: 'data', changes: markersAsJson },
];

/** Migrates the locked folder of a plain store or a node. Throws the system's errors. */
export function migrateFolder(fileSystem: FileSystem, folder: string): void {
  for (const change of changesOf(fileSystem, folder, 'data')) apply(fileSystem, change);
}

/**
 * Migrates the locked top folder of a store with replicas, whose nodes do not run yet. Throws the
 * system's errors, and LEVEL_LOCKED if another store uses the folder of a node.
 */
export async function migrateReplicas(
  ports: { fileSystem: FileSystem; lock(folder: string): Promise<() => Promise<void>> },
  location: string,
): Promise<void> {
  const { fileSystem } = ports;
  const changes = () => changesOf(fileSystem, location, 'replicas');
  if (changes().next().done) return;
  const locks = new Undo();
  try {
    for (const node of nodesIn(fileSystem, location)) {
      // The open reports a node whose drive is away, and a later open migrates it.
      if (unlessRefused(() => fileSystem.stat(`${node}/${memberName}`)) === null) continue;
      locks.add(await ports.lock(node));
      releaseReserve(fileSystem, node);
    }
    for (const change of changes()) apply(fileSystem, change);
  } finally {
    await locks.run();
  }
}

/** Writes nothing: `view` is `unchangedFiles` with the map `replaced`, which this fills. */
export function migrateInMemory(
  view: FileSystem,
  folder: string,
  replaced: Map<string, Uint8Array | null>,
): void {
  for (const { path, bytes } of changesOf(view, folder)) replaced.set(path, bytes);
}

/** Whether an open that writes would migrate this store, with or without replicas. */
export function needsMigration(fileSystem: FileSystem, location: string): boolean {
  const isOld = (folder: string) => changesOf(fileSystem, folder).next().done !== true;
  // The open reports a folder that cannot be read.
  return unlessRefused(() => [location, ...nodesIn(fileSystem, location)].some(isOld)) ?? false;
}

/** A row reads the folder only after the caller has made the changes of the earlier rows. */
function* changesOf(fileSystem: FileSystem, folder: string, kind?: FolderMigration['folder']) {
  for (const row of migrations) {
    if (kind === undefined || row.folder === kind) yield* row.changes(fileSystem, folder);
  }
}

function apply(fileSystem: FileSystem, { path, bytes }: FileReplacement): void {
  if (bytes === null) {
    fileSystem.unlink(path);
    fileSystem.syncDirectory(parentOf(path));
  } else replaceSmallFile(fileSystem, path, bytes);
}
