/** The handshake that nodes exchange while they start, and once a second afterwards. */
import type { MemberName } from '../consensus/index.js';
import type { VersionedTopology } from './cluster-directory.js';

/** One start of a node; starts are ordered by incarnation, then by boot. */
export interface NodeBoot {
  readonly incarnation: number;
  /** Grows at every start of an incarnation, by its superblock; 0: it never started. */
  readonly boot: number;
}

export interface NodeStart extends NodeBoot {
  readonly node: number;
  /** At which that process is called. Absent where an earlier release passed it on. */
  readonly address?: string | undefined;
}

/**
 *   founding   it has the id of a cluster that takes no calls yet
 *   joining    it has a new name, and its folder may hold files of an older one
 *   entering   it may have voted, but not every group has a journal at it
 *   member     it is complete
 */
export type MemberPhase = 'founding' | 'joining' | 'entering' | 'member';

/** A node's membership and topology, as stored in its folder. */
export interface NodeMembership extends VersionedTopology {
  /** 32 hexadecimal digits. */
  readonly clusterId: string;
  readonly phase: MemberPhase;
  /** Its own start; boot 0 until it has opened its log. */
  readonly self: NodeStart;
  /** The metadata shard included. */
  readonly groups: number;
  /** How many nodes founded the cluster: the first ones, in their first incarnation. */
  readonly founders: number;
  /** Replicas of every shard in an embedded cluster; absent for nodes that are processes. */
  readonly replicas?: number;
  /** Size of the files of its log; a new log adopts it. Absent for earlier releases. */
  readonly segmentBytes?: number;
  /** The zone of its last start; the directory may learn it later. Not sent to other nodes. */
  readonly zone?: string;
  /** The newest start of each node that this one has stored. */
  readonly starts: readonly NodeStart[];
}

/** The parameters with which a node would found a cluster. */
export interface FoundingPlan {
  readonly peers: readonly string[];
  /** Null: the first node decides. */
  readonly shards: number | null;
}

/** The members of a group, as its leader has committed them. */
export interface GroupMembers {
  readonly group: number;
  /** Of the membership; grows with each change. */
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
  /** Nodes that the survey asked; empty before the first one. */
  readonly surveyed: readonly number[];
  /** A value needs every fragment that these nodes have of it. */
  readonly isFragile: boolean;
  /** These nodes have too few fragments of a value. */
  readonly isLost: boolean;
}

/** The state of a node on which failover decides. */
export interface NodeVitals {
  /** It has started, and is not about to stop. */
  readonly isServing: boolean;
  /** It has not caught up with its shards since its start. */
  readonly isCatchingUp?: boolean;
  /** It was started as a spare. */
  readonly wantsSpare: boolean;
  /** Its log completes writes late. */
  readonly isSlow: boolean;
  /** Its log completes no writes. */
  readonly isStalled: boolean;
  /** Its disk has room for deletes at most. */
  readonly isDiskFull?: boolean;
  /** Its log has room for elections only. */
  readonly isLogExhausted?: boolean;
  /** Rises when it may have lost fragments since its start. */
  readonly fragmentLosses?: number;
  /** Of the shards that it leads, if their large values were not surveyed yet or are at risk. */
  readonly risks: readonly ValueRisk[];
}

export interface Introduction {
  readonly address: string;
  readonly zone: string;
  /** Null before the node belongs to a cluster. */
  readonly membership: NodeMembership | null;
  /** Null for a node that was founded, or joins. */
  readonly plan: FoundingPlan | null;
  /** Nodes whose heartbeats arrive here now, and this one once it takes part. */
  readonly heard: readonly number[];
  /** Groups that this node leads. */
  readonly led: readonly GroupMembers[];
  /** Fragments of large values on its devices. */
  readonly fragments: number;
  /** Whether the node supports shard splits. Absent for earlier releases. */
  readonly splitsShards?: boolean;
  /** The journal counts that it has received, and its own. Absent for earlier releases. */
  readonly journals?: readonly NodeJournals[];
  /** Absent for earlier releases. */
  readonly vitals?: NodeVitals;
}

/** Whether the node is active under its name; a process that waits for that name is not. */
export function isTakingPart({ membership, heard }: Introduction): boolean {
  return membership !== null && heard.includes(membership.self.node);
}

export function isOlderStart(a: NodeBoot, b: NodeBoot): boolean {
  return a.incarnation < b.incarnation || (a.incarnation === b.incarnation && a.boot < b.boot);
}
