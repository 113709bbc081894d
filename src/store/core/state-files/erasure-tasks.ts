/** The compute tasks of an erasure. docs/internals/ERASURE.md lists every kind of file. */
import { compareKeys } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type FileSystem, unlessRefused } from '../../../runtime/io/index.ts';
import { findFormerDevices } from '../../../storage/device/index.ts';
import { asidePath } from '../../../storage/state/index.ts';
import { findDeadValue, type LiveTable, tablesIn } from '../../../storage/tables/index.ts';
import { isSuperseded, mayHaveRecordsUpTo } from '../../../storage/wal/index.ts';
import { lostName } from '../folder/folder-kind.ts';
import { stateDirectory } from '../folder/state-copy.ts';
import { readingState, type StateReadDeps } from './snapshot-tasks.ts';
import { copyPath } from './table-copy.ts';

export interface InFolder {
  /** The folder of a plain store, of a node, or of one of its replicas. */
  readonly directory: string;
}

export interface InState extends InFolder {
  readonly statePath: string;
}

/** No stored key is this long. The longest are those of the history, which escapes each zero. */
const impossibleKeyBytes = 2 * limits.keyBytesMax + 64;

export const erasureTasks = {
  'find-dead-value': findDeadValue,
  'find-former-devices': findFormerDevices,
  'overlap-table': overlapTable,

  /** False for a state in memory. */
  'has-tables': (_: InState, { stores }: StateReadDeps) => stores.tables !== undefined,

  /** Null while the MANIFEST cannot be read. */
  'describe-tables': ({ statePath }: InState, { fileSystem, kernel }: StateReadDeps) => {
    const tables = tablesIn(fileSystem, statePath, kernel);
    if (tables === null) return null;
    const { live, unused, unusedLogs, lastSequence } = tables;
    const lastLevel = live.reduce((last, { level }) => Math.max(last, level), 0);
    return { lastSequence, lastLevel, unused: [...unused, ...unusedLogs] };
  },

  /** The folders from which a state has moved. Each stays until its last reader has closed. */
  'list-former-states': ({ directory, statePath }: InState, { fileSystem }: StateReadDeps) =>
    pathsIn(fileSystem, directory, isState).filter((path) => path !== statePath),

  /** The copies of a replica that are being sent or received. */
  'list-copies': (owner: InFolder, { fileSystem }: StateReadDeps) => [
    ...pathsIn(fileSystem, copyPath(owner)),
    ...pathsIn(fileSystem, `${owner.directory}/snapshots`, (name) => name.endsWith('.partial')),
  ],

  'list-old-log': (log: InFolder & { sequence: number }, { fileSystem }: StateReadDeps) =>
    pathsIn(fileSystem, `${log.directory}/log`, (name) => mayHaveRecordsUpTo(name, log.sequence)),

  /**
   * The caller knows that the state is whole, and that a new snapshot has all its data. Also makes
   * the earlier deletions durable: LevelDB and the log sync none that only frees space.
   */
  'remove-set-aside': ({ directory }: InFolder, { fileSystem, stores }: StateReadDeps) => {
    const broken = asidePath(stateDirectory(directory));
    if (stores.exists(broken)) stores.remove(broken);
    removeAll(fileSystem, directory, (name) => name === 'aside');
    removeAll(fileSystem, `${directory}/log`, isSuperseded);
    // LevelDB's log of the last open: it may have the bounds of compactions.
    for (const state of pathsIn(fileSystem, directory, isState)) {
      removeAll(fileSystem, state, (name) => name === 'LOG.old');
    }
    const hasData = (name: string) => /^(log|snapshots|state(\.\d+)?)$/.test(name);
    const folders = [
      ...pathsIn(fileSystem, directory, hasData),
      copyPath({ directory }),
      directory,
    ];
    for (const folder of folders) unlessRefused(() => fileSystem.syncDirectory(folder), 'ENOENT');
  },

  'list-lost': ({ directory }: InFolder, { fileSystem }: StateReadDeps) =>
    pathsIn(fileSystem, `${directory}/${lostName}`),

  /** The empty `lost/` stays: it marks the folder as a node's. */
  'remove-lost': ({ directory }: InFolder, { fileSystem }: StateReadDeps) =>
    removeAll(fileSystem, `${directory}/${lostName}`),
};

/**
 * Makes classic-level's next compaction rewrite a table, by deleting a key within its bounds. No
 * caller can have written that key, so the deletion changes no read. False for a table of one key.
 */
async function overlapTable(
  { statePath, first, last }: InState & Pick<LiveTable, 'first' | 'last'>,
  deps: StateReadDeps,
): Promise<boolean> {
  const key = new Uint8Array(Math.max(impossibleKeyBytes, first.length));
  key.set(first);
  if (compareKeys(key, last) > 0) return false;
  await readingState({ statePath }, deps, (store) => {
    const batch = store.batch();
    batch.delete(key);
    return store.write(batch, { sync: false });
  });
  return true;
}

function isState(name: string): boolean {
  return /^state(\.\d+)?$/.test(name);
}

function pathsIn(fileSystem: FileSystem, folder: string, isWanted = (_name: string) => true) {
  const names = fileSystem.stat(folder) === null ? [] : fileSystem.list(folder);
  return names.filter(isWanted).map((name) => `${folder}/${name}`);
}

function removeAll(fileSystem: FileSystem, folder: string, isWanted?: (name: string) => boolean) {
  const paths = pathsIn(fileSystem, folder, isWanted);
  for (const path of paths) fileSystem.removeTree(path);
  if (paths.length > 0) fileSystem.syncDirectory(folder);
}
