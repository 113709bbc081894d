/** The options of a ReplicaHost. */

import type { RecoveredGroup } from '../../consensus/index.js';
import type { Backend, ComputeTarget, EngineMetrics } from '../../store/index.js';
import type { TransactionPeer } from '../../transaction/index.js';
import type { ClusterValues } from '../values/cluster-values.js';

export interface ReplicaHostOptions<Host> {
  readonly backend: Backend;
  readonly group: number;
  readonly setting: ComputeTarget;
  /** Reads the group's entries from the log on disk, those that memory has dropped among them. */
  readonly readJournal: () => Promise<RecoveredGroup>;
  readonly metrics: EngineMetrics;
  /** Of the node. */
  readonly values: ClusterValues;
  /** Members, the role or the service of the group changed here. */
  readonly changed: (host: Host) => void;
  /** Other shards of the cluster, for transactions over several. */
  readonly peerOf: (shard: number) => TransactionPeer;
  readonly commandBytesMax: number;
  readonly blockBytesMax: number;
  /** Memory for what the state has not applied. */
  readonly ringBytes: number;
  readonly snapshotLogBytes: number;
}
