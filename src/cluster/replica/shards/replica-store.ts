/** Builds the store of a replica: the same `Store` as a plain one, over the log of a group. */
import { ThemisError } from '../../../runtime/base/index.js';
import type { PendingIndex, VersionedReader } from '../../../storage/state/index.js';
import { spaceLevels } from '../../../storage/wal/index.js';
import { ArchiveSlot, SnapshotLeases, ValueWriter } from '../../../store/contract/index.js';
import {
  type Backend,
  type Checkpoint,
  type Committer,
  type ComputeTarget,
  type EngineMetrics,
  type ExpirySweeper,
  type Observation,
  ShardSpace,
  type StateAudit,
  StateReader,
  Store,
} from '../../../store/core/index.js';
import type { ShardValues } from '../values/shard-values.js';
import { GroupChanges, type ReadJournalChanges } from './group-changes.js';
import type { ReplicaNode } from './replica-node.js';
import type { ReplicaState } from './replica-state.js';
import type { ShardLog } from './shard-log.js';
import type { ShardTerritory } from './shard-territory.js';

interface ReplicaStoreDeps {
  readonly backend: Backend;
  readonly group: number;
  readonly setting: ComputeTarget;
  readonly readJournalChanges: ReadJournalChanges;
  readonly node: ReplicaNode;
  readonly state: ReplicaState;
  readonly metrics: EngineMetrics;
  readonly values: { readonly inlineBytesMax: number };
}

/** Objects that the replica owns and its store uses. */
interface SharedWithStore {
  readonly log: ShardLog;
  readonly pending: PendingIndex;
  readonly reader: VersionedReader;
  readonly committer: Committer;
  readonly values: ShardValues;
  readonly territory: ShardTerritory;
  readonly checkpoint: Checkpoint;
  readonly audit: StateAudit;
  readonly expiries: ExpirySweeper;
  readonly confirm: () => Promise<unknown>;
}

export function createReplicaStore(deps: ReplicaStoreDeps, parts: SharedWithStore): Store {
  const { backend, group, node, state, metrics } = deps;
  const { log, pending, committer, values, territory, checkpoint, expiries, confirm } = parts;
  const { client, liveSnapshots, store } = state;
  const reader = new StateReader({
    reader: parts.reader,
    pending,
    backlog: null,
    findSync: () => ({ kind: 'absent' }),
    find: async () => ({ kind: 'absent' }),
    failed: metrics.countFailure,
    shown: (cursor, version) => territory.shown(cursor, version),
  });
  const writer = new ValueWriter({
    committer,
    blobs: values,
    timers: backend.timers,
    inlineBytesMax: deps.values.inlineBytesMax,
    rejected: metrics.countFailure,
  });
  const changes = new GroupChanges({
    replica: () => (node.isRunning ? node.replica(group) : undefined),
    readJournalChanges: deps.readJournalChanges,
  });
  return new Store({
    backend,
    storeId: Buffer.from(deps.setting.identity.clusterId).toString('hex'),
    confirm,
    readChanges: ({ after }, range, upTo) => changes.read(after, range, upTo),
    log,
    pending,
    reader,
    state: client,
    liveSnapshots,
    leases: new SnapshotLeases({ ...backend, secondsMax: 0 }),
    committer,
    writer,
    checkpoint,
    audit: parts.audit,
    expiries,
    space: new ShardSpace({
      store,
      kernel: backend.kernel.kernel,
      state: client,
      log,
      liveSnapshots,
      checkpoint,
    }),
    observation: { ...unobserved, archive: new ArchiveSlot(backend.events) },
    measured: null,
    metrics,
    blobs: values,
    dropHistory: async () => undefined,
    endLog: async () => undefined,
    shutDown: () => state.close(),
  });
}

/** Replicas are observed through their node. */
const unobserved: Pick<Observation, 'status' | 'spaceLevel'> = {
  spaceLevel: spaceLevels.ok,
  status: () => {
    throw new ThemisError('THEMIS_ASSERTION', 'A replica has no status of its own.');
  },
};
