/** The options of a ReplicaHost. */

import type { RecoveredGroup } from '../../../protocols/consensus/index.js';
import type { SlotMap } from '../../../protocols/metadata/index.js';
import type { TransactionPeer } from '../../../protocols/transaction/index.js';
import type {
  AuditPace,
  Backend,
  ComputeTarget,
  EngineMetrics,
} from '../../../store/core/index.js';
import type { ClusterValues } from '../values/cluster-values.js';
import type { ReadJournalChanges } from './group-changes.js';
import type { NodeMemory } from './node-memory.js';

export interface ReplicaHostOptions<Host> {
  readonly backend: Backend;
  readonly group: number;
  readonly setting: ComputeTarget;
  /** Reads the group's entries from the log on disk, including those evicted from memory. */
  readonly readJournal: () => Promise<RecoveredGroup>;
  readonly readJournalChanges: ReadJournalChanges;
  readonly metrics: EngineMetrics;
  /** Shared by all replicas of the node. */
  readonly values: ClusterValues;
  readonly memory: NodeMemory;
  readonly auditPace: AuditPace | null;
  /** Called when the membership, the role or the serving status has changed. */
  readonly changed: (host: Host) => void;
  /** Other shards, for cross-shard transactions. */
  readonly peerOf: (shard: number) => TransactionPeer;
  /** The newest slot map that the node knows. */
  readonly slots: () => SlotMap | null;
  readonly commandBytesMax: number;
  readonly blockBytesMax: number;
  /** Size of the ring, which holds the entries that the state has not applied. */
  readonly ringBytes: number;
  readonly snapshotLogBytes: number;
  /** The replica is a copy that is only read: expired values are hidden, and not deleted. */
  readonly isReadOnly?: boolean;
  /** Frees a part of the log's reserve for a state that found no space to open; never throws. */
  readonly spendReserve?: () => void;
}
