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
  const audit = await backend.compute('audit-state', setting);
  const damage = audit.kind === 'damaged' ? `${audit.file} at ${audit.offset}: ${audit.why}` : null;
  const statePath = stateDirectory(setting.directory);
  const { snapshots } = survey;
  const argument = { ...setting, statePath, damage, logStart, snapshots };
  return { setting, survey, prepared: await backend.compute('prepare-state', argument) };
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
  const serve = { statePath, meta, stream: group };
  const shared = { ring, stateControl, liveSnapshots };
  const client = await startOrClose(store, () => backend.startReplicaState(serve, shared));
  const close = async (): Promise<void> => {
    await client.close();
    await store.close();
  };
  return { client, store, liveSnapshots, ring, openedIndex: meta.appliedIndex, close };
}

/** A handle whose state does not start is closed again. */
async function startOrClose(
  store: KeyValueStore,
  start: () => Promise<StateClient>,
): Promise<StateClient> {
  try {
    return await start();
  } catch (error) {
    await store.close();
    throw error;
  }
}
