/** What a node tells clients of itself. */
import type { ShardHealthReport } from '../blob/index.js';
import type { OldestSnapshot } from './snapshot-leases.js';
import type { ReplicaStatus } from './status.js';

export interface NodeReport {
  readonly kernel: string;
  /** Sentences about what is not well. */
  readonly findings: readonly string[];
  readonly groups: readonly (Omit<ReplicaStatus, 'node' | 'lag'> & {
    readonly group: number;
    readonly leader: number | null;
  })[];
  /** Large values of the shards that it leads. Earlier releases leave it out. */
  readonly shards?: readonly ShardHealthReport[];
  /** Of all that callers of the node have open. Earlier releases leave it out. */
  readonly oldestSnapshot?: OldestSnapshot | null;
}
