/** The compute tasks with which replicas repair each other's states. */
import { limits } from '../../../runtime/config/index.ts';
import { writeSmallFile } from '../../../runtime/io/index.ts';
import {
  asidePath,
  DoubtedState,
  type KeyValueStore,
  type RangeSummary,
  type RepairPage,
  readRangePage,
  type StoredRange,
  summarizeRange,
} from '../../../storage/state/index.ts';
import { stateDirectory } from '../folder/state-copy.ts';
import {
  findSnapshots,
  readingState,
  type SnapshotOwner,
  type StateReadDeps,
} from '../state-files/snapshot-tasks.ts';
import { hasSoundSnapshot, salvageReplica, startReplicaOver } from './replica-salvage.ts';
import { asideSnapshots } from './state-sources.ts';

export const replicaRepairTasks = {
  'salvage-replica': salvageReplica,
  'start-replica-over': startReplicaOver,
  'has-sound-snapshot': hasSoundSnapshot,
  'expire-aside': expireAside,

  /** Includes the snapshots that were set aside. */
  'snapshot-indexes': (owner: SnapshotOwner, deps: StateReadDeps): number[] => {
    const all = [...findSnapshots(owner, deps).snapshots, ...asideSnapshots(owner, deps).snapshots];
    return all.map(({ index }) => index);
  },

  'summarize-range': (query: SnapshotOwner & { range: StoredRange }, deps: StateReadDeps) =>
    withState(query, deps, (store) => summarizeRange(store, deps.kernel, query.range)),

  'read-range-page': (query: SnapshotOwner & { summary: RangeSummary }, deps: StateReadDeps) =>
    withState(query, deps, (store) => readRangePage(store, deps.kernel, query.summary)),

  'apply-range-page': (order: SnapshotOwner & { page: RepairPage }, deps: StateReadDeps) =>
    withState(order, deps, async (store) => {
      const state = await DoubtedState.read(store, deps.kernel);
      await state.apply(order.page);
    }),

  'discard-ranges': (order: SnapshotOwner & { name: string }, deps: StateReadDeps) =>
    withState(order, deps, async (store) => {
      const state = await DoubtedState.read(store, deps.kernel);
      await state.discard(order.name);
    }),
};

function withState<T>(
  { directory }: SnapshotOwner,
  deps: StateReadDeps,
  work: (store: KeyValueStore) => Promise<T>,
): Promise<T> {
  return readingState({ statePath: stateDirectory(directory) }, deps, work);
}

/** An empty file in `aside/`. Its name has the wall time since which the replica is whole. */
const wholeSinceName = /^whole-since-(\d+)$/;

export interface AsideCheck extends SnapshotOwner {
  readonly wallMs: number;
  /** The replica was repaired since the last call, so the time begins anew. */
  readonly wasRepaired: boolean;
}

export interface CheckedAside {
  readonly isRemoved: boolean;
  /** No file expires before `limits.asideKeptMs` after this wall time. */
  readonly sinceMs: number;
}

/** For a replica that is whole. */
function expireAside(check: AsideCheck, deps: StateReadDeps): CheckedAside {
  const { directory, wallMs, wasRepaired } = check;
  const { fileSystem, stores } = deps;
  const folder = `${directory}/aside`;
  const begun = { isRemoved: false, sinceMs: wallMs };
  if (fileSystem.stat(folder) === null) {
    if (!stores.exists(asidePath(stateDirectory(directory)))) return begun;
    fileSystem.makeDirectory(folder);
  }
  const [note] = fileSystem.list(folder).filter((name) => wholeSinceName.test(name));
  const sinceMs = note === undefined ? null : Number(wholeSinceName.exec(note)?.[1]);
  if (sinceMs === null || sinceMs > wallMs || wasRepaired) {
    if (note !== undefined) fileSystem.unlink(`${folder}/${note}`);
    writeSmallFile(fileSystem, `${folder}/whole-since-${Math.floor(wallMs)}`, new Uint8Array(0));
    return begun;
  }
  if (wallMs - sinceMs < limits.asideKeptMs) return { isRemoved: false, sinceMs };
  stores.remove(asidePath(stateDirectory(directory)));
  fileSystem.removeTree(folder);
  return { isRemoved: true, sinceMs: wallMs };
}
