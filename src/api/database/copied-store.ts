/** The stores that commands copy: that of a database, or what the folder of a stopped node has. */
import { readSurvivors } from '../../cluster/member/index.ts';
import { hasDiverged, nodeMachine } from '../../cluster/replica/index.ts';
import { wholePath } from '../../runtime/io/index.ts';
import {
  type BackupOptions,
  type BackupReport,
  backUp,
  type CopiedStore,
} from '../../store/backup/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import { openedStore } from '../level/index.ts';
import { backupPorts } from './open-any-store.ts';
import type { Themis } from './themis.ts';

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
