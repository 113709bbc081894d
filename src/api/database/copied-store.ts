/** The stores that commands copy: that of a database, or what the folder of a stopped node has. */
import { readSurvivors } from '../../cluster/member/index.js';
import { hasDiverged, nodeMachine } from '../../cluster/replica/index.js';
import { wholePath } from '../../runtime/io/index.js';
import {
  type BackupOptions,
  type BackupReport,
  backUp,
  type CopiedStore,
} from '../../store/backup/index.js';
import type { PublicStore } from '../../store/contract/index.js';
import { openedStore } from '../level/index.js';
import { backupPorts } from './open-any-store.js';
import type { Themis } from './themis.js';

/** The database must be open. */
export function storeOf<K, V>(db: Themis<K, V>): PublicStore {
  return db[openedStore]();
}

/** Changes nothing in the folder. The node must have a replica of every shard. */
export function readStoppedNode<T>(
  folder: string,
  read: (store: CopiedStore) => Promise<T>,
): Promise<T> {
  const machine = nodeMachine(undefined);
  const path = wholePath(folder);
  // The cluster of a diverged node still has the other shards.
  const absentShards = hasDiverged(machine.fileSystem, path) ? 'empty' : 'refused';
  return readSurvivors(machine, [path], (store) => read(store), absentShards);
}

export function backUpStoppedNode(
  location: string,
  folder: string,
  options: BackupOptions,
): Promise<BackupReport> {
  const target = { folder: wholePath(folder), options: {} };
  return readStoppedNode(location, (store) => {
    return backUp(backupPorts(), { store, location: wholePath(location) }, target, options);
  });
}
