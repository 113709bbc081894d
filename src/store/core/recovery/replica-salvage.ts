/**
 * Gives a replica that cannot rebuild its state a state with doubts (state-doubts.ts): the sound
 * blocks of a linked snapshot, or else those of the damaged state. The snapshot comes first,
 * because the log then restores every later write, and its description has its index.
 *
 * Invariant: the result is built beside the state, and has its doubts before it takes that name.
 */
import { isThemisError, probe } from '../../../runtime/base/index.ts';
import { bodyReader } from '../../../runtime/codec/index.ts';
import {
  asidePath,
  buildState,
  DoubtedState,
  doubtsKey,
  examineState,
  expiringStateFormat,
  holdsKey,
  metaKey,
  rangePageCodec,
  rangesOfAllData,
  valueKinds,
  writeStateMeta,
} from '../../../storage/state/index.ts';
import {
  isDeviceError,
  type LinkedSnapshot,
  linkedPaths,
  readLinked,
  repairTable,
} from '../../../storage/tables/index.ts';
import { listSnapshots, setSnapshotAside } from '../../../storage/wal/index.ts';
import { stateDirectory } from '../folder/state-copy.ts';
import {
  linkedSnapshots,
  readingState,
  type SnapshotOwner,
  type StateReadDeps,
} from '../state-files/snapshot-tasks.ts';
import { readCorruptionMarker, removeCorruptionMarker } from './corruption-marker.ts';
import { asideSnapshots } from './state-sources.ts';

/** Plain data, sent between threads. */
export interface ReplicaSources extends SnapshotOwner {
  /** The log has the entries after this index. */
  readonly logStart: number;
}

/** Returns false, and leaves all files in place, if the log continues nothing that is readable. */
export async function salvageReplica(sources: ReplicaSources, deps: StateReadDeps) {
  const statePath = stateDirectory(sources.directory);
  const view = `${statePath}.salvage`;
  const states = [statePath, asidePath(statePath)].filter((path) => deps.stores.exists(path));
  try {
    for (const base of [...continuedSnapshots(sources, deps), ...states]) {
      if (!(await salvageInto(view, base, sources, deps).catch(falseIfDamaged))) continue;
      adopt(view, sources, deps);
      probe('replica salvaged');
      return true;
    }
    return false;
  } finally {
    deps.stores.remove(view);
  }
}

export interface ReplicaStart extends ReplicaSources {
  /** The ballot of the entry `logStart`. */
  readonly ballot: number;
  /** The shard's own records, in the order of their keys. */
  readonly records: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[];
}

/** For a shard that no source has: an empty state with all keys in doubt. Keeps the old files. */
export async function startReplicaOver(start: ReplicaStart, deps: StateReadDeps): Promise<void> {
  const { directory, identity, logStart, ballot, records } = start;
  const { stores, kernel } = deps;
  const statePath = stateDirectory(directory);
  const path = `${statePath}.salvage`;
  // One version for all, so that replicas which start over at different entries stay equal.
  const entries = () => records.map((one) => ({ ...one, version: 1, kind: valueKinds.inline }));
  stores.remove(path);
  try {
    const folder = { ...deps, ...identity, path, logStart };
    const { store } = await buildState({ index: logStart, ballot, entries }, folder);
    await DoubtedState.read(store, kernel)
      .then((state) => state.addLosses(rangesOfAllData(logStart)))
      .finally(() => store.close());
    // The state may be sound, and only too old for the log.
    if (stores.exists(statePath) && !stores.exists(asidePath(statePath))) {
      stores.rename(statePath, asidePath(statePath));
    }
    adopt(path, start, deps);
  } finally {
    stores.remove(path);
  }
}

/** Whether a snapshot is sound again: it was put back, or an error of the device has passed. */
export function hasSoundSnapshot(sources: ReplicaSources, deps: StateReadDeps): boolean {
  const { directory, identity, logStart } = sources;
  const check = { verify: 'full', identity } as const;
  const copies = listSnapshots(deps.fileSystem, directory, deps.kernel, check).valid;
  if (copies.some(({ manifest }) => manifest.index >= logStart)) return true;
  return continuedSnapshots(sources, deps).some(({ path, tables }) =>
    tables.every((table) => repairTable(path, table, deps) !== 'damaged'),
  );
}

/** The linked snapshots that the log continues, also those that were set aside; newest first. */
function continuedSnapshots(sources: ReplicaSources, deps: StateReadDeps): LinkedSnapshot[] {
  const aside = asideSnapshots(sources, deps)
    .snapshots.filter(({ kind }) => kind === 'links')
    .map(({ path }) => readLinked(path, sources.identity, deps));
  const all = [...linkedSnapshots(sources, deps), ...aside];
  return all.filter(({ index }) => index >= sources.logStart).sort((a, b) => b.index - a.index);
}

function falseIfDamaged(error: unknown): false {
  if (isThemisError(error, 'THEMIS_STATE_CORRUPT') || isDeviceError(error)) return false;
  throw error;
}

/** `base` is a snapshot, or the path of a state. */
async function salvageInto(
  view: string,
  base: LinkedSnapshot | string,
  sources: ReplicaSources,
  deps: StateReadDeps,
): Promise<boolean> {
  const { kernel, stores } = deps;
  const { identity, logStart } = sources;
  const isState = typeof base === 'string';
  const losses = stores.tables?.salvage(isState ? base : base.path, view, []);
  // Sound blocks do not explain a wrong record, or a state that differs from its peers'.
  if (losses === undefined || losses.tables.length === 0) return false;
  if (isState) {
    const isLost = (key: Uint8Array) => losses.ranges.some((range) => holdsKey(range, key));
    if (isLost(metaKey) || isLost(doubtsKey)) return false;
  } else {
    // No snapshot is taken of a state with doubts.
    const { clusterId, index: appliedIndex, ballot: appliedBallot } = base;
    const meta = { format: expiringStateFormat, clusterId, appliedIndex, appliedBallot };
    await readingState({ statePath: view }, deps, (store) => writeStateMeta(store, kernel, meta));
  }
  const found = await examineState({ ...deps, ...identity, path: view, logStart });
  if (found.kind !== 'usable') return false;
  try {
    const state = await DoubtedState.read(found.store, kernel);
    await state.addLosses(losses.ranges);
    if (!isState && base.shardRecords !== undefined) {
      await state.apply(rangePageCodec.read(bodyReader(Buffer.from(base.shardRecords, 'base64'))));
    }
    return true;
  } finally {
    await found.store.close();
  }
}

/** After a crash at any step, the next start finds the same sources. */
function adopt(view: string, { directory }: SnapshotOwner, deps: StateReadDeps): void {
  const { stores, fileSystem } = deps;
  const statePath = stateDirectory(directory);
  const aside = asidePath(statePath);
  for (const path of linkedPaths(fileSystem, directory)) {
    setSnapshotAside(fileSystem, directory, path);
  }
  // Without the marker, a start has set the damaged state aside, and put an empty one in its place.
  if (stores.exists(statePath) && readCorruptionMarker(fileSystem, directory) !== null) {
    stores.remove(aside);
    stores.rename(statePath, aside);
    fileSystem.syncDirectory(directory);
  }
  stores.remove(statePath);
  removeCorruptionMarker(fileSystem, directory);
  stores.rename(view, statePath);
  fileSystem.syncDirectory(directory);
}
