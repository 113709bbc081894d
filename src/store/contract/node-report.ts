/** A node's status report for clients. */

import type { NodeRecord } from '../../protocols/metadata/index.ts';
import type { DiskTrouble } from '../../runtime/io/index.ts';
import type { ShardHealthReport } from '../../storage/blob/index.ts';
import type { OldestSnapshot } from '../scans/index.ts';
import type { ArchiveStatus } from './archive-status.ts';
import type { AuditProgress, ReplicaStatus } from './status.ts';

export interface NodeReport {
  readonly kernel: string;
  /** One sentence for each problem. */
  readonly findings: readonly string[];
  /** `findings` as data. */
  readonly problems?: readonly ReportedFinding[];
  readonly groups: readonly ReplicaReport[];
  /**
   * Replicas that the directory no longer places on this node. They vote until their leader removes
   * them, and get no notice of that.
   */
  readonly outgoing?: readonly ReplicaReport[];
  /** Large values of the shards that it leads. */
  readonly shards?: readonly ShardHealthReport[];
  /** The oldest lease of the node's callers. */
  readonly oldestSnapshot?: OldestSnapshot | null;
  readonly version?: string;
  readonly phase?: 'starting' | 'ready' | 'draining' | 'stopped';
  /** Wall time of its first report in the phase `draining`. */
  readonly drainingSinceMs?: number | undefined;
  /** During the start: the step that the node is waiting for. */
  readonly waitsFor?: string | undefined;
  /** Present while its log accepts no records: the reason, as a phrase. */
  readonly notStoring?: string | undefined;
  /** Present while its disk is slow or hangs. */
  readonly disk?: DiskTrouble | undefined;
  /** Its certificate has expired. */
  readonly isExpired?: boolean;
  /** Nodes whose heartbeats arrive. */
  readonly hears?: readonly number[];
  /** Fragments of large values on its devices. */
  readonly fragments?: number;
  /** None of its fragments can be read. */
  readonly isDeviceFailed?: boolean;
  /**
   * The widest stripe, in fragments, in the shards that the node leads, as of their last surveys.
   */
  readonly stripeWidthMax?: number;
  /** Fragments that every whole value of those shards can lose; absent without large values. */
  readonly parityMin?: number;
  /** For each of those shards, the values that need a zone to be read. */
  readonly valuesByCriticalZone?: readonly (readonly [zone: string, values: number])[];
  /** Size of the files of its log. */
  readonly segmentBytes?: number | undefined;
  readonly directory?: ReportedDirectory | undefined;
  /** Present while a shard is split. */
  readonly split?: SplitReport | undefined;
  readonly audit?: AuditProgress | undefined;
  readonly copies?: readonly CopyReport[] | undefined;
  /** Absent while no confined client is known. */
  readonly applications?: readonly ApplicationReport[] | undefined;
  /** Absent at a node without an archive. */
  readonly archive?: ArchiveStatus;
}

/** A sublevel that confined clients write, at one node. */
export interface ApplicationReport {
  readonly sublevel: string;
  /** About the bytes of its tables and large values on this node's disk. */
  readonly bytes: number;
  /** Calls of its clients at this node, since the node started. */
  readonly calls: number;
  /** It holds too much for the room that this disk has left: see `crowds`. */
  readonly isCrowding: boolean;
}

export type ReportedFinding =
  /** Several nodes may have this problem alike, and the verdict then names it once. */
  | { readonly kind: 'shared'; readonly nodes: readonly number[]; readonly problem: string }
  /** The part that has the problem has worded it. */
  | { readonly kind: 'sentence'; readonly text: string };

/** The part of a node's copy of the directory that changes while replicas move. */
export interface ReportedDirectory {
  readonly revision: number;
  /** See Topology. */
  readonly replicasWanted?: number | undefined;
  /** Nodes that leave, or are lost or fenced. */
  readonly departing: readonly NodeRecord[];
  /** For each shard its number, and then its nodes. */
  readonly placed: readonly (readonly number[])[];
}

export interface ReplicaReport extends Omit<ReplicaStatus, 'node' | 'lag'> {
  readonly group: number;
  readonly leader: number | null;
  readonly voters?: readonly number[];
  readonly snapshotIndex?: number | undefined;
  /** Whether the replica has every entry that its leader had committed some seconds ago. */
  readonly isCaughtUp?: boolean | undefined;
  /** The replica has lost its leader, or its leadership, within the last `leaderChangeMs`. */
  readonly hasLeftLeader?: boolean;
  /** The replica votes, but its state lacks keys or entries, so it cannot stand in for another. */
  readonly isRestoring?: boolean;
  /** Present while its state is not whole. */
  readonly restore?: RestoreStep | undefined;
  /** Its state has ranges in doubt that every other voter lacks, too. */
  readonly hasLostKeys?: boolean;
  /** The replica leads and serves calls; only then does it report its shard's large values. */
  readonly isServing?: boolean;
  /** Nothing has committed for `writeStallMs`, although writes or an election wait. */
  readonly isStalled?: boolean;
  /** The replica drops its leader's entries until its state is restored. */
  readonly dropsEntries?: boolean;
}

/** The step at which a replica restores its state. */
export type RestoreStep =
  /** It builds a state from its own files, needs a copy from the leader, or applies its log. */
  | { readonly step: 'rebuilding' | 'copying' | 'replaying' }
  /** It has ranges in doubt. `peers` may have them, and cannot give them yet. */
  | { readonly step: 'asking'; readonly peers: readonly number[] }
  | { readonly step: 'fetching'; readonly bytes: number };

/** A member to which the reporting node sends a shard's state (`bytes`), or log from its disk. */
export interface CopyReport {
  readonly shard: number;
  readonly node: number;
  /** Copies that were begun for it; 0 if the log suffices. */
  readonly attempt: number;
  readonly unit: 'bytes' | 'entries';
  readonly done: number;
  readonly total: number;
  /** At the mean rate so far; null while the rest does not shrink. */
  readonly secondsLeft: number | null;
  /** Time since less was left than ever before. */
  readonly stalledSeconds: number;
}

export interface SplitReport {
  readonly from: number;
  readonly to: number;
  readonly phase: 'copying' | 'clearing';
  /** Keys that this node has copied, or deleted. */
  readonly keys: number;
  /** An estimate until the copy has ended. Null while unknown. */
  readonly total?: number | null;
  /** Why the last attempt failed. */
  readonly failure: string | null;
}

export type NodeAnswer =
  | { readonly node: number; readonly report: NodeReport }
  | { readonly node: number; readonly report: null; readonly why: string };
