/** The facts that a verdict is computed from, and the verdict. */

import type { NodeRecord } from '../../protocols/metadata/index.ts';
import type { ShardHealthReport } from '../../storage/blob/index.ts';
import type { NodeAnswer } from './node-report.ts';
import type { AuditProgress, DeviceStatus, ReplicaStatus } from './status.ts';

export type HealthReport = SingleReport | ClusterReport;

/** The report of a store without replicas. */
export interface SingleReport {
  readonly kind: 'single';
  /** It takes no writes, or has lost keys. */
  readonly isFailed: boolean;
  readonly hasLostKeys?: boolean;
  /** As a phrase; the caveats have it too. */
  readonly slowDisk?: string;
  readonly findings: readonly string[];
  readonly caveats: readonly string[];
  readonly devices: readonly DeviceStatus[];
  readonly values: readonly ShardHealthReport[];
  readonly audit?: AuditProgress;
}

export interface ClusterReport {
  readonly kind: 'cluster';
  /** All nodes that have not left. */
  readonly nodes: readonly ReportedNode[];
  /** The directory's placement; it may lack the metadata shard. */
  readonly shards: readonly PlacedShard[];
  /** See Topology. */
  readonly replicasWanted?: number | undefined;
  /** Only where all nodes are in one process; `notes` has the problems that its open found. */
  readonly embedded?: { readonly notes: readonly string[]; readonly caveats: readonly string[] };
  /** The archive of an embedded store holds back all writes. */
  readonly areWritesPaused?: boolean;
}

export type ReportedNode = NodeRecord & NodeAnswer;

export interface PlacedShard {
  readonly shard: number;
  readonly nodes: readonly number[];
  /** 0 for the metadata shard, and for a new shard until its split is done. */
  readonly slots: number;
}

export interface Health {
  readonly verdict: 'healthy' | 'degraded' | 'failed';
  /** The verdict for people. */
  readonly sentence: string;
  /** The causes that `sentence` names, in its order; a finding may be among them, or not. */
  readonly causes: readonly string[];
  /** `sentence` with its first cause only. */
  readonly summary: string;
  /** Nodes that may fail while all data stays available; 0 without replicas. */
  readonly mayFail: number;
  /** Replicas that each shard should have. Absent unless a cluster of nodes has or had five. */
  readonly replicasWanted?: number;
  /** Zones whose loss would cause an outage. Absent without any, and in a cluster of one zone. */
  readonly criticalZones?: readonly CriticalZone[];
  /** Shards with damaged keys that no copy can restore; 1 in a plain store. Absent without any. */
  readonly damagedShards?: readonly number[];
  /** One sentence for each problem; empty when healthy. */
  readonly findings: readonly string[];
  /** One sentence for each weaker guarantee, or problem of this client; none affects the verdict. */
  readonly caveats: readonly string[];
  /** As from `devices`: empty except in a plain store with large values. */
  readonly devices: readonly DeviceStatus[];
  /** The health of large values. */
  readonly shards: readonly ShardHealthReport[];
  /** Empty in a store without replicas. */
  readonly nodes: readonly NodeHealth[];
  readonly groups: readonly GroupHealth[];
  readonly activities: readonly Activity[];
  /** In a cluster, the sum over all replicas. Absent where no node reports it. */
  readonly audit?: AuditProgress;
  /** The sublevels that confined clients write, the largest first. Absent without any. */
  readonly applications?: readonly ApplicationHealth[];
}

export interface ApplicationHealth {
  readonly sublevel: string;
  /** About the bytes on the disks of all nodes that answer. */
  readonly bytes: number;
  /** Calls of its clients since those nodes started. */
  readonly calls: number;
  /** Its puts fail with THEMIS_DISK_FULL, so that the others keep room. */
  readonly isRefused: boolean;
}

export interface CriticalZone {
  readonly zone: string;
  /** Shards that have no majority without the zone; 0 is the metadata shard. */
  readonly groups: readonly number[];
  /** Large values that cannot be read without the zone, as of the last surveys. */
  readonly largeValues: number;
}

export interface NodeHealth extends NodeRecord {
  /** Null for a silent node. */
  readonly version: string | null;
  /** The version of its package. Absent if silent. */
  readonly release?: string;
  /** The first that applies, from `silent` on. `expired`: its certificate. `damaged`: lost keys. */
  readonly condition:
    | 'silent'
    | 'starting'
    | 'expired'
    | 'not storing'
    | 'cut off'
    | 'damaged'
    | 'behind'
    | 'draining'
    | 'ok';
  /** The condition as a sentence; empty for `ok` and `draining`. */
  readonly why: string;
  /** Only for a silent node: the failure of the call to it, with which `why` ends. */
  readonly reason?: string;
  /** Shards of keys that it leads, and those that the directory places on it. */
  readonly leads: readonly number[];
  readonly holds: readonly number[];
  /** Null if all data stays available when this node stops now, and it can start again. */
  readonly whyNotStop: string | null;
}

export interface GroupHealth {
  /** 0 is the metadata shard. */
  readonly group: number;
  readonly leader: number | null;
  /** The nodes that should hold it. */
  readonly nodes: readonly number[];
  readonly slots: number;
  readonly committed: number;
  readonly isReadable: boolean;
  readonly isWritable: boolean;
  /** The replicas that count, minus a majority of the voters; negative without a quorum. */
  readonly mayFail: number;
  /** Lag of the slowest replica that answers, in entries. */
  readonly behind: number;
  readonly replicas: readonly ReplicaHealth[];
}

export interface ReplicaHealth extends Pick<ReplicaStatus, 'node' | 'role' | 'applied' | 'lag'> {
  /** Its vote belongs to the quorum, whether it answers or not. */
  readonly isVoter: boolean;
  /** Whether the replica counts towards `mayFail`: it votes, can write, and has caught up. */
  readonly counts: boolean;
  /** Why it does not count. */
  readonly problem: 'silent' | 'copying' | 'cut off' | 'behind' | 'not storing' | 'expired' | null;
}

/** Work that the cluster is doing. */
export interface Activity {
  readonly kind: 'catch-up' | 'move' | 'leave' | 'drain' | 'split' | 'repair';
  readonly node: number | null;
  readonly shard: number | null;
  readonly done: number;
  /** Null while it is unknown. */
  readonly total: number | null;
  readonly unit: 'entries' | 'bytes' | 'shards' | 'keys' | 'values';
  /** The reason why the work is blocked, or null. */
  readonly waitsFor: string | null;
  readonly sentence: string;
}
