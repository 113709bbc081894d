/**
 * A backup is in the past of its writer, and also of every copy of that store and every store that
 * was restored from it. Only the folder of the writer shows which of them is the real store.
 * A rename within its parent changes nothing.
 *
 *   that folder                                        another store with the backup in its past
 *   has no such store, or one too damaged to open      replaces the backup, as after a loss
 *   is open, or has writes that the other lacks        is refused
 *   is closed, and the other is of another form        replaces it, as after a conversion
 *   is closed, and the other is of the same form       is refused: it may be a test copy
 *   has the files that the other was copied from       is refused
 */
import { dirname, join } from 'node:path';
import { codeOf, messageOf } from '../../runtime/base/index.ts';
import { validateOptions } from '../../runtime/config/index.ts';
import { type FileSystem, isSameFolder, unlessRefused } from '../../runtime/io/index.ts';
import { loadKernel } from '../../runtime/kernel/index.ts';
import { areCopies, identityIn, inspectFolder, lockFileIn, nodeFoldersIn } from '../core/index.ts';
import type { BackupPorts } from './copy.ts';
import { type Lineage, relationOf } from './lineage.ts';
import { sourceOfStore } from './restore-source.ts';

export interface StoreInFolder {
  readonly folder: string;
  readonly lineage: Lineage;
}

/** Bounds the search for a renamed store, which makes calls on the event loop. */
const foldersBesideMax = 256;

const damageCodes: ReadonlySet<string | undefined> = new Set([
  'THEMIS_LOG_CORRUPT',
  'THEMIS_LOG_UNKNOWN',
  'THEMIS_SNAPSHOT_CORRUPT',
  'THEMIS_SUPERBLOCK_CORRUPT',
  // A store with replicas has lost its majority.
  'THEMIS_UNAVAILABLE',
]);

/** Why the backup stays with its `writer`, as a clause; null if `heir` may replace it. */
export async function whyOriginalKeeps(
  { fileSystem, openStore }: BackupPorts,
  writer: StoreInFolder,
  heir: StoreInFolder,
): Promise<string | null> {
  if (areCopies(fileSystem, heir.folder, writer.folder))
    return `${heir.folder} is a copy of that store`;
  if (isSameFolder(fileSystem, heir.folder, writer.folder)) return null;
  // The id comes first, so that no unrelated store is locked.
  const folder = presentFolder(fileSystem, writer, heir);
  if (folder === undefined) return null;
  const store = folder === writer.folder ? 'that store' : `that store, now in ${folder},`;
  try {
    const closed = validateOptions(folder, { createIfMissing: false, readOnly: true });
    const opened = await openStore(closed);
    const present = await sourceOfStore(opened, folder)
      .lineage()
      .finally(() => opened.close());
    if (relationOf(present, heir.lineage) !== 'past') {
      return `${store} has writes that ${heir.folder} lacks`;
    }
    const [form, formOfHeir] = [folder, heir.folder].map(
      (one) => inspectFolder(fileSystem, one).kind,
    );
    return form === formOfHeir ? `${heir.folder} was restored from the store in ${folder}` : null;
  } catch (error) {
    if (damageCodes.has(codeOf(error))) return null;
    if (codeOf(error) === 'LEVEL_LOCKED') return `${store} is still running`;
    return `${store} may still be in use (${messageOf(error)})`;
  }
}

/** The folder of the writer, or one beside it to which the writer was renamed. */
function presentFolder(fileSystem: FileSystem, writer: StoreInFolder, heir: StoreInFolder) {
  const id = writer.lineage.stores[0]?.id ?? '';
  if (storeIdsIn(fileSystem, writer.folder).includes(id)) return writer.folder;
  // A store with the same id may be the renamed writer itself.
  if (heir.lineage.stores[0]?.id === id) return undefined;
  const parent = dirname(writer.folder);
  const names = unlessRefused(() => fileSystem.list(parent)) ?? [];
  return names
    .slice(0, foldersBesideMax)
    .map((name) => join(parent, name))
    .filter((folder) => unlessRefused(() => fileSystem.stat(lockFileIn(folder))))
    .find((folder) => unlessRefused(() => storeIdsIn(fileSystem, folder))?.includes(id));
}

/** A store with replicas has its id in each node, of which some may be lost. */
function storeIdsIn(fileSystem: FileSystem, folder: string): string[] {
  const { kind } = inspectFolder(fileSystem, folder);
  if (kind !== 'store' && kind !== 'replicas') return [];
  const { kernel } = loadKernel({ force: undefined });
  return [folder, ...nodeFoldersIn(fileSystem, folder)].flatMap((path) => {
    const identity = unlessRefused(() => identityIn(fileSystem, path, kernel));
    return identity === null ? [] : Buffer.from(identity.clusterId).toString('hex');
  });
}
