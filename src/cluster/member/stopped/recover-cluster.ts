/**
 * Lets the stopped nodes that are left of a cluster go on without a majority.
 *
 *   1  plan    rehearse on copies, and list what may be lost
 *   2  mark    a file in each folder keeps its node from starting until step 6
 *   3  fence   each survivor stores that the others may not start with their data
 *   4  force   each group without a majority gets the node with its best log as the only voter
 *   5  record  the directory lists the others as fenced; versions rise above those that were lost
 *   6  unmark
 *
 * After an interruption, all steps are repeated.
 */

import {
  inState,
  isPresent,
  type NodeRecord,
  type Topology,
} from '../../../protocols/metadata/index.js';
import { ThemisError, Undo } from '../../../runtime/base/index.js';
import { systemFailure } from '../../../runtime/io/index.js';
import { floorAbove, versionFloorKey } from '../../../storage/state/index.js';
import { countEntries, sourceOfStore } from '../../../store/backup/index.js';
import { NodeFolder, type NodeMachine } from '../../replica/index.js';
import { fenced } from './recover-replicas.js';
import { isRecovering, recoveringName } from './recovery-mark.js';
import { readSurvivors } from './read-survivors.js';
import { absentNodes, newestOf, readFolders, type SurvivingFolder } from './surviving-folders.js';
import { Survivors } from './survivors.js';

export interface ShardRecovery {
  /** 0 is the metadata shard. */
  readonly shard: number;
  /** The survivor with the best log, and the last entry of that log. */
  readonly node: number;
  readonly lastIndex: number;
  /** It had no majority left, or may have had none: acknowledged writes after that entry are lost. */
  readonly mayLoseWrites: boolean;
}

export interface RecoveryPlan {
  readonly clusterId: string;
  readonly survivors: readonly number[];
  readonly givenUp: readonly Pick<NodeRecord, 'node' | 'address'>[];
  readonly shards: readonly ShardRecovery[];
  /** Entries that can be read afterwards. */
  readonly entries: number;
  /** Large values that have too few fragments left, and the first of their keys. */
  readonly lostValues: number;
  readonly lostKeys: readonly string[];
}

const lostKeysMax = 20;

/** Changes nothing. Throws THEMIS_CONFIG_INVALID when the nodes need no recovery. */
export function planRecovery(
  machine: NodeMachine,
  directories: readonly string[],
  signal: AbortSignal,
): Promise<RecoveryPlan> {
  return readSurvivors(machine, directories, async ({ folders, survivors, store }) => {
    checkNeeded(machine, folders, survivors);
    const { clusterId, nodes } = newestOf(folders);
    // An interrupted recovery may have given any shard its majority.
    const isResumed = wasInterrupted(machine, folders);
    const lostKeys: string[] = [];
    let lostValues = 0;
    const onLost = (key: Buffer): void => {
      if (lostValues++ < lostKeysMax) lostKeys.push(key.toString());
    };
    const entries = await countEntries(sourceOfStore(store, ''), { signal, onLost });
    return {
      clusterId,
      survivors: folders.map(({ membership }) => membership.self.node),
      givenUp: absentNodes(nodes, folders).map(({ node, address }) => ({ node, address })),
      shards: survivors.groups.map(({ group: shard, node, lastIndex, forced }) => {
        return { shard, node, lastIndex, mayLoseWrites: isResumed || forced !== null };
      }),
      entries,
      lostValues,
      lostKeys,
    };
  });
}

/** Steps 2 to 6. */
export async function recoverCluster(
  machine: NodeMachine,
  directories: readonly string[],
): Promise<void> {
  const undo = new Undo();
  try {
    // Before the locks, which would create a folder that is missing.
    readFolders(machine, directories);
    const locked: NodeFolder[] = [];
    for (const directory of directories) {
      const folder = await NodeFolder.open(directory, machine);
      undo.add(() => folder.close());
      locked.push(folder);
    }
    const folders = readFolders(machine, directories);
    const survivors = await Survivors.open(machine, folders, undo);
    checkNeeded(machine, folders, survivors);
    for (const directory of directories) {
      await machine.files.replace(`${directory}/${recoveringName}`, new Uint8Array(0));
    }
    const fence = async (nodes: readonly NodeRecord[], hosted = 0): Promise<void> => {
      const missing = absentNodes(nodes, folders);
      for (const [at, { membership }] of readFolders(machine, directories).entries()) {
        const groups = Math.max(membership.groups, hosted);
        await locked[at]?.write(fenced({ ...membership, nodes, groups }, missing));
      }
    };
    await fence(newestOf(folders).nodes);
    const { nodes, shards } = await goOn(machine, survivors, folders);
    await fence(nodes, shards.length);
    for (const directory of directories) {
      machine.fileSystem.unlink(`${directory}/${recoveringName}`);
      machine.fileSystem.syncDirectory(directory);
    }
  } catch (error) {
    await undo.runAfterFailure();
    throw systemFailure(`Recovering ${directories.join(', ')}`, error);
  }
  await undo.run();
}

/** Steps 4 and 5. Resolves with the directory, which may list more than the folders. */
async function goOn(
  { clock }: NodeMachine,
  survivors: Survivors,
  folders: readonly SurvivingFolder[],
): Promise<Topology> {
  const store = await survivors.start();
  const record = await store.get(versionFloorKey);
  const target = { record, splits: true, isAfterLoss: true };
  await store.writeFloor(floorAbove(record, target, clock.wallMs()));
  const directory = await survivors.directory();
  await directory.update((known) => ({ nodes: recoveredNodes(known, folders) }));
  return directory.read();
}

/** The records of the survivors come from their folders if the directory has lost them. */
function recoveredNodes({ nodes }: Topology, folders: readonly SurvivingFolder[]): NodeRecord[] {
  const lost = absentNodes(nodes, folders).map((record): NodeRecord => {
    const incarnation = record.incarnation + (record.isFenced ? 0 : 1);
    return { ...inState(record, 'LOST'), incarnation, isFenced: true };
  });
  const active = folders.flatMap(({ membership: { self, nodes: own } }): NodeRecord[] => {
    const record = [...nodes, ...own].find(({ node }) => node === self.node);
    if (record === undefined) return [];
    const { node, address, zone } = record;
    return [{ node, incarnation: self.incarnation, address, zone, state: 'ACTIVE' }];
  });
  return [...lost, ...active];
}

function wasInterrupted({ fileSystem }: NodeMachine, folders: readonly SurvivingFolder[]): boolean {
  return folders.some(({ directory }) => isRecovering(fileSystem, directory));
}

function checkNeeded(
  machine: NodeMachine,
  folders: readonly SurvivingFolder[],
  { groups }: Survivors,
): void {
  const { nodes, replicas } = newestOf(folders);
  if (replicas !== undefined) {
    const advice = "Open that store with recovery: 'unsafe-recover'.";
    const message = `${folders[0]?.directory} is one node of a store with replicas. ${advice}`;
    throw new ThemisError('THEMIS_FOLDER_INVALID', message);
  }
  const witnesses = nodes.filter(isPresent);
  const isMinority = 2 * absentNodes(witnesses, folders).length >= witnesses.length;
  if (isMinority || wasInterrupted(machine, folders)) return;
  if (groups.some(({ forced }) => forced !== null)) return;
  const message =
    'These nodes have a majority of every shard, and need no recovery; nothing was changed. ' +
    'Start them.';
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}
