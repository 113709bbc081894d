/**
 * `themis cluster recover`, which lets the stopped nodes of processes continue without a majority,
 * and the reading of such nodes for its rehearsal and for `backup --dir`.
 */

import {
  inState,
  type NodeRecord,
  storeIdOf,
  type Topology,
} from '../../../protocols/metadata/index.ts';
import { invalid, isThemisError, ThemisError, Undo } from '../../../runtime/base/index.ts';
import { systemFailure } from '../../../runtime/io/index.ts';
import { floorAbove, versionFloorKey } from '../../../storage/state/index.ts';
import { countEntries, sourceOfStore } from '../../../store/backup/index.ts';
import type { NodeMachine } from '../../replica/index.ts';
import type { RoutedStore } from '../../router/index.ts';
import { randomId } from '../directory/founding.ts';
import { unlinkDurably } from './apply.ts';
import { copyNodeFolder, readingDevices, ScratchFolders } from './scratch.ts';
import {
  absentNodes,
  newestOf,
  recoveringName,
  type StoppedFolder,
  surveyFolders,
} from './survey.ts';
import { type AbsentShards, Survivors, type SurvivorsPlan } from './survivors.ts';

export interface ShardRecovery {
  /** 0 is the metadata shard. */
  readonly shard: number;
  /** The survivor with the best log, and the last entry of that log. */
  readonly node: number;
  readonly lastIndex: number;
  /** The shard may have lost its majority, and with it acknowledged writes after that entry. */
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

/**
 * Runs stopped nodes in temporary copies, and calls `read` with their store. Throws LEVEL_LOCKED
 * while one of the nodes runs, and like `surveyFolders` and `Survivors.open`.
 */
export async function readSurvivors<T>(
  machine: NodeMachine,
  directories: readonly string[],
  read: (store: RoutedStore, plan: SurvivorsPlan) => Promise<T>,
  absentShards: AbsentShards = 'refused',
): Promise<T> {
  const undo = new Undo();
  const scratch = new ScratchFolders(undo);
  try {
    const copies: StoppedFolder[] = [];
    for (const { directory, membership } of surveyFolders(machine, directories)) {
      const copy = await scratch.create(directory).catch((error: unknown) => {
        if (!isThemisError(error, 'LEVEL_LOCKED')) throw error;
        const advice = 'Stop it first, or use its cluster with --endpoints.';
        throw new ThemisError('LEVEL_LOCKED', `The node of ${directory} is running. ${advice}`);
      });
      await copyNodeFolder(directory, copy);
      copies.push({ directory: copy, membership });
    }
    const engine: NodeMachine['engine'] = (...given) => readingDevices(machine.engine(...given));
    const survivors = new Survivors({ ...machine, engine }, undo, absentShards);
    const plan = await survivors.open(copies);
    const ends = plan.groups.map((logs) => logs?.lastIndex ?? 0);
    await survivors.nodes.force(plan.forced);
    const store = await survivors.serve(plan);
    store.watches.originalEnds = ends;
    const result = await read(store, plan);
    await undo.run();
    return result;
  } catch (error) {
    await undo.runAfterFailure();
    throw scratch.translated(systemFailure(`Reading ${directories.join(', ')}`, error));
  }
}

/** Rehearses a recovery on copies. Throws THEMIS_CONFIG_INVALID when the nodes need none. */
export function planRecovery(
  machine: NodeMachine,
  directories: readonly string[],
  signal: AbortSignal,
): Promise<RecoveryPlan> {
  return readSurvivors(machine, directories, async (store, plan) => {
    checkNeeded(plan);
    const { folders, groups, forced, isResumed } = plan;
    const { clusterId, nodes } = newestOf(folders);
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
      shards: groups
        .filter((logs) => logs !== null)
        .map(({ group: shard, node, lastIndex }) => {
          // An interrupted recovery may have forced any shard already.
          const mayLoseWrites = isResumed || forced.some(({ logs }) => logs.group === shard);
          return { shard, node, lastIndex, mayLoseWrites };
        }),
      entries,
      lostValues,
      lostKeys,
    };
  });
}

/**
 * Performs all steps of apply.ts, also after an interruption. The survivors get a new cluster id,
 * so they and the absent nodes refuse each other's calls.
 */
export async function recoverCluster(
  machine: NodeMachine,
  directories: readonly string[],
): Promise<void> {
  const undo = new Undo();
  try {
    // Before the locks, which would create a folder that is missing.
    surveyFolders(machine, directories);
    const survivors = new Survivors(machine, undo);
    for (const directory of directories) await survivors.nodes.lock(directory);
    const folders = surveyFolders(machine, directories);
    const plan = await survivors.open(folders);
    checkNeeded(plan);
    for (const directory of directories) {
      await machine.files.replace(`${directory}/${recoveringName}`, new Uint8Array(0));
    }
    const clusterId = storeIdOf(newestOf(folders).clusterId) + randomId(machine.random);
    const renew = (nodes: readonly NodeRecord[], groups = 0) => {
      return survivors.nodes.fence({
        absent: absentNodes(nodes, folders),
        update: (own) => ({ ...own, clusterId, nodes, groups: Math.max(own.groups, groups) }),
      });
    };
    await renew(newestOf(folders).nodes);
    await survivors.nodes.force(plan.forced);
    await raiseVersions(await survivors.serve(plan), machine.clock.wallMs());
    const directory = await survivors.directory();
    await directory.update((known) => ({ nodes: recoveredNodes(known, folders) }));
    // The directory may list nodes and shards that the folders' copies of it lack.
    const { nodes, shards } = await directory.read();
    await renew(nodes, shards.length);
    for (const folder of directories) unlinkDurably(machine.fileSystem, folder, recoveringName);
  } catch (error) {
    await undo.runAfterFailure();
    throw systemFailure(`Recovering ${directories.join(', ')}`, error);
  }
  await undo.run();
}

async function raiseVersions(store: RoutedStore, wallMs: number): Promise<void> {
  const record = await store.get(versionFloorKey);
  await store.writeFloor(floorAbove(record, { record, splits: true, isAfterLoss: true }, wallMs));
}

/** The records of the survivors come from their folders if the directory has lost them. */
function recoveredNodes({ nodes }: Topology, folders: readonly StoppedFolder[]): NodeRecord[] {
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

function checkNeeded({ folders, needsRecovery }: SurvivorsPlan): void {
  const { replicas } = newestOf(folders);
  if (replicas !== undefined) {
    const advice = "Open that store with recovery: 'unsafe-recover'.";
    const message = `${folders[0]?.directory} is one node of a store with replicas. ${advice}`;
    throw new ThemisError('THEMIS_FOLDER_INVALID', message);
  }
  if (needsRecovery) return;
  const message =
    'These nodes have a majority of every shard, and need no recovery; nothing was changed. ' +
    'Start them. To make another cluster from copies, name only a minority of them.';
  throw invalid(message);
}
