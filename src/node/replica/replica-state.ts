/**
 * The applied state of a replica: looked through, opened or rebuilt, and applied to from the ring
 * of its shard, beside the main loop, which reads it through a handle of its own.
 */
import { type KeyValueStore, LiveSnapshots, StateControl } from '../../state/index.js';
import {
  type Backend,
  type ComputeTarget,
  type PreparedState,
  type SnapshotSurvey,
  type StateClient,
  StateOpener,
  stateDirectory,
} from '../../store/index.js';

export interface PreparedReplica {
  readonly setting: ComputeTarget;
  readonly survey: SnapshotSurvey;
  readonly prepared: PreparedState;
}

/** Audits and opens or rebuilds the state in a shard's folder, and closes it again. */
export async function prepareReplicaState(
  backend: Backend,
  setting: ComputeTarget,
  logStart: number,
): Promise<PreparedReplica> {
  const survey = await backend.compute('survey-snapshots', setting);
  const prepared = await new StateOpener(backend, setting, survey).prepare(logStart, 'later');
  return { setting, survey, prepared };
}

/** A state that is being applied to. */
export interface ReplicaState {
  readonly client: StateClient;
  readonly store: KeyValueStore;
  readonly liveSnapshots: LiveSnapshots;
  readonly ring: Uint8Array;
  /** What it had when it was opened. */
  readonly openedIndex: number;
  close(): Promise<void>;
}

export async function openReplicaState(
  backend: Backend,
  { setting, prepared }: PreparedReplica,
  group: number,
  ringBytes: number,
): Promise<ReplicaState> {
  const statePath = stateDirectory(setting.directory);
  const store = await backend.openReadHandle(statePath);
  const ring = new Uint8Array(new SharedArrayBuffer(ringBytes));
  const liveSnapshots = new LiveSnapshots();
  const stateControl = new StateControl();
  const { meta } = prepared;
  stateControl.reset(0, meta.appliedIndex);
  const serve = { statePath, meta, stream: group, lastIndex: meta.appliedIndex };
  const client = await backend
    .startState({ kind: 'replica', ...serve }, { ring, stateControl, liveSnapshots })
    .catch(async (error: unknown) => {
      await store.close();
      throw error;
    });
  const close = async (): Promise<void> => {
    await client.close();
    await store.close();
  };
  return { client, store, liveSnapshots, ring, openedIndex: meta.appliedIndex, close };
}
