/** The handshake that nodes exchange while they start, and once a second afterwards. */
import type { MemberName } from '../consensus/index.ts';
import type { VersionedTopology } from './cluster-directory.ts';

/** One start of a node; starts are ordered by incarnation, then by boot. */
export interface NodeBoot {
  readonly incarnation: number;
  /** Counts the starts of this incarnation, in its superblock; 0 if it never started. */
  readonly boot: number;
}

export interface NodeStart extends NodeBoot {
  readonly node: number;
  /** The address of that process. Absent in a fence, and in old stored records. */
  readonly address?: string | undefined;
}

/**
 *   founding   the node has the id of a new cluster, which accepts no calls yet
 *   joining    the node has a new incarnation; its folder may hold files of an older one
 *   entering   the node may have voted, but some of its groups have no journal yet
 *   member     the node has fully joined
 */
export type MemberPhase = 'founding' | 'joining' | 'entering' | 'member';

const idDigits = 32;

/** The part of a cluster's id that names its data: files, backups, the archive and watches. */
export function storeIdOf(clusterId: string): string {
  return clusterId.slice(0, idDigits);
}

/** The part of a cluster's id that consensus packets carry. Each recovery changes it. */
export function packetIdOf(clusterId: string): Uint8Array {
  return Buffer.from(clusterId.slice(-idDigits), 'hex');
}

/** A node's membership and topology, as stored in its folder. */
export interface NodeMembership extends VersionedTopology {
  /** 32 hexadecimal digits. A recovery adds 32 of its own, in place of an earlier recovery's. */
  readonly clusterId: string;
  readonly phase: MemberPhase;
  /** The node's current start; `boot` is 0 until it has opened its log. */
  readonly self: NodeStart;
  /** Number of consensus groups, including the metadata shard. */
  readonly groups: number;
  /** Number of nodes that bootstrapped the cluster: nodes 1 to `founders`, in incarnation 1. */
  readonly founders: number;
  /** Replicas of every shard in an embedded cluster; absent for nodes that are processes. */
  readonly replicas?: number;
  /** The log's segment size, which a new log adopts. Absent in old stored records. */
  readonly segmentBytes?: number;
  /** The zone given at the last start; the directory may lag behind. Not sent to other nodes. */
  readonly zone?: string;
  /** The node has an archive, and has never served clients. Not sent to other nodes. */
  readonly awaitsArchive?: boolean | undefined;
  /** The latest start of each node, as this node has stored it. */
  readonly starts: readonly NodeStart[];
}

/** The parameters with which a node would bootstrap a cluster. */
export interface FoundingPlan {
  readonly peers: readonly string[];
  /** Null: the first node decides. */
  readonly shards: number | null;
  /** Absent: another founder decides, and otherwise the default applies. */
  readonly replicas?: number | undefined;
}

/** The members of a group, as its leader has committed them. */
export interface GroupMembers {
  readonly group: number;
  /** Version of the membership; grows with each change. */
  readonly epoch: number;
  readonly voters: readonly MemberName[];
  readonly learners: readonly MemberName[];
}

/** The number of durable journal records that a node reported during one of its starts. */
export interface NodeJournals extends NodeStart {
  readonly records: number;
}

/** The large values of a shard, according to the last survey of its leader. */
export interface ValueRisk {
  readonly shard: number;
  /** Nodes that the survey asked; empty before the first survey. */
  readonly surveyed: readonly number[];
  /** Some value has no spare fragment left on the surveyed nodes. */
  readonly isFragile: boolean;
  /** Some value has too few fragments on the surveyed nodes to be read. */
  readonly isLost: boolean;
}

/** A node's condition, which failover decisions use. */
export interface NodeVitals {
  /** The node has started, and is not about to stop. */
  readonly isServing: boolean;
  /** The node has not caught up with its shards since its start. */
  readonly isCatchingUp?: boolean;
  /** The node was started as a spare. */
  readonly wantsSpare: boolean;
  /** The node's log syncs slowly. */
  readonly isSlow: boolean;
  /** The node's log completes no writes. */
  readonly isStalled: boolean;
  /** The node's disk has room for deletes at most. */
  readonly isDiskFull?: boolean;
  /** The node's log has room for elections only. */
  readonly isLogExhausted?: boolean;
  /** The node knows of no reader of the logs' history; see replica/node-rest.ts. */
  readonly isUnwatched?: boolean;
  /** Counts the times since its start that the node may have lost fragments. */
  readonly fragmentLosses?: number;
  /** One entry for each shard that the node leads whose large values are at risk or unsurveyed. */
  readonly risks: readonly ValueRisk[];
}

/** The facts by which nodes place the leaders of shards. */
export interface LoadReport {
  /** The share of time in which the node's event loop has lately worked. */
  readonly percent: number;
  /** The node wants the leaders of its shards spread over their voters. */
  readonly isBusy: boolean;
  /** The state of one of its replicas is being restored, so that replica cannot lead. */
  readonly isRestoring: boolean;
  /** The node should lead only while no other can. */
  readonly leadsLast?: boolean;
}

export interface Introduction {
  readonly address: string;
  readonly zone: string;
  /** Null before the node belongs to a cluster. */
  readonly membership: NodeMembership | null;
  /** Null unless the node is waiting to bootstrap a cluster. */
  readonly plan: FoundingPlan | null;
  /** Nodes whose heartbeats currently arrive, plus this node once it takes part in consensus. */
  readonly heard: readonly number[];
  /** Groups that this node leads. */
  readonly led: readonly GroupMembers[];
  /** Number of fragments of large values on the node's devices. */
  readonly fragments: number;
  /** The node's own count of journal records, and the counts from its peers. */
  readonly journals?: readonly NodeJournals[];
  readonly vitals?: NodeVitals;
  readonly load?: LoadReport;
  readonly hasArchive?: true;
  /** See feature-level.ts. */
  readonly featureLevel: number;
}

/** Whether the node takes part in consensus. False while it still waits for its incarnation. */
export function isTakingPart({ membership, heard }: Introduction): boolean {
  return membership !== null && heard.includes(membership.self.node);
}

export function isOlderStart(a: NodeBoot, b: NodeBoot): boolean {
  return a.incarnation < b.incarnation || (a.incarnation === b.incarnation && a.boot < b.boot);
}
