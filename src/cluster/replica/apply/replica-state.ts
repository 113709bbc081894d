/**
 * Opens the state of a replica with the opener and the state thread of a plain store. The thread
 * applies the shard's ring; the main loop reads through a handle of its own.
 */

import { isThemisError } from '../../../runtime/base/index.ts';
import { makeSyncedFolder } from '../../../runtime/io/index.ts';
import {
  asDamaged,
  guardedStore,
  LiveSnapshots,
  rangeInDoubt,
  rangeLost,
  readDoubts,
  StateControl,
  type StateDoubts,
} from '../../../storage/state/index.ts';
import { hasLinkedAside } from '../../../storage/tables/index.ts';
import {
  type Backend,
  type ComputeTarget,
  type OpenState,
  type PreparedState,
  type SnapshotSurvey,
  type StateListener,
  StateOpener,
  stateDirectory,
} from '../../../store/core/index.ts';

export interface PreparedReplica {
  readonly setting: ComputeTarget;
  readonly survey: SnapshotSurvey;
  readonly prepared: PreparedState;
}

/** Audits and opens, rebuilds or creates the state in a shard's folder, and closes it again. */
export async function prepareReplicaState(
  backend: Backend,
  setting: ComputeTarget,
  logStart: number,
): Promise<PreparedReplica> {
  makeSyncedFolder(backend.fileSystem, setting.directory);
  const survey = await backend.compute('survey-snapshots', setting);
  const prepared = await new StateOpener(backend, setting, survey).prepare(logStart, 'later');
  return { setting, survey, prepared };
}

/** `prepareReplicaState`, with a salvage as the last resort. Throws THEMIS_SNAPSHOT_CORRUPT. */
export async function prepareOrSalvage(
  backend: Backend,
  setting: ComputeTarget,
  logStart: number,
): Promise<PreparedReplica> {
  try {
    return await prepareReplicaState(backend, setting, logStart);
  } catch (error) {
    if (!isThemisError(error, 'THEMIS_SNAPSHOT_CORRUPT')) throw error;
    if (!(await backend.compute('salvage-replica', { ...setting, logStart }))) throw error;
    return prepareReplicaState(backend, setting, logStart);
  }
}

/**
 * Whether the state ends before its journal begins, after a table of it was destroyed. A replica
 * keeps no parity across tables, so its host must salvage it, or get a copy.
 */
export function lacksTable(
  { fileSystem }: Backend,
  { setting, prepared }: PreparedReplica,
  journalBase: number,
): boolean {
  return prepared.meta.appliedIndex < journalBase && hasLinkedAside(fileSystem, setting.directory);
}

/** An open state whose loop is running. */
export interface ReplicaState extends OpenState {
  readonly ring: Uint8Array;
  /** The applied index at the open. */
  readonly openedIndex: number;
  /** At the open. `store` refuses reads of their ranges. */
  readonly doubts: StateDoubts;
  close(): Promise<void>;
}

export async function openReplicaState(
  backend: Backend,
  { setting, prepared }: PreparedReplica,
  { group, ringBytes, snapshotsMax }: Record<'group' | 'ringBytes' | 'snapshotsMax', number>,
  listener: StateListener & { readonly hasLostKeys: () => boolean },
): Promise<ReplicaState> {
  const statePath = stateDirectory(setting.directory);
  const handle = await backend.openReadHandle(statePath);
  const ring = new Uint8Array(new SharedArrayBuffer(ringBytes));
  const liveSnapshots = new LiveSnapshots(undefined, snapshotsMax);
  const stateControl = new StateControl();
  const { meta } = prepared;
  stateControl.reset(0, meta.appliedIndex);
  const serve = { statePath, meta, stream: group, lastIndex: meta.appliedIndex };
  const closeAndThrow = async (error: unknown): Promise<never> => {
    await handle.close();
    throw error;
  };
  const doubts = await readDoubts(handle, backend.kernel.kernel, meta).catch(closeAndThrow);
  const client = await backend
    .startState({ kind: 'replica', ...serve }, { ring, stateControl, liveSnapshots }, listener)
    .catch(closeAndThrow);
  const close = async (): Promise<void> => {
    await client.close();
    await handle.close();
  };
  const damaged = doubts.ranges.map(asDamaged);
  const refusal: typeof rangeLost = (ranges) =>
    listener.hasLostKeys() ? rangeLost(ranges) : rangeInDoubt(ranges);
  const store = damaged.length === 0 ? handle : guardedStore(handle, damaged, refusal);
  const openedIndex = meta.appliedIndex;
  return {
    setting,
    path: statePath,
    client,
    store,
    liveSnapshots,
    ring,
    openedIndex,
    doubts,
    close,
  };
}
