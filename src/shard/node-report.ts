/** A node's status report for clients. */
import type { ShardHealthReport } from '../blob/index.js';
import type { OldestSnapshot } from './snapshot-leases.js';
import type { ReplicaStatus } from './status.js';

export interface NodeReport {
  readonly kernel: string;
  /** One sentence for each problem. */
  readonly findings: readonly string[];
  readonly groups: readonly (Omit<ReplicaStatus, 'node' | 'lag'> & {
    readonly group: number;
    readonly leader: number | null;
  })[];
  /** Large values of the shards that it leads. Earlier releases leave it out. */
  readonly shards?: readonly ShardHealthReport[];
  /** The oldest lease of the node's callers. Earlier releases leave it out. */
  readonly oldestSnapshot?: OldestSnapshot | null;
  /** Its versions count from the floor that a restore sets. Earlier releases leave it out. */
  readonly hasVersionFloors?: boolean;
}

export type NodeAnswer =
  | { readonly node: number; readonly report: NodeReport }
  | { readonly node: number; readonly report: null; readonly why: string };
