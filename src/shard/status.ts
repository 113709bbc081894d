/** A store's status, for operators, the command line and tests. */

import type { ArchiveStatus } from './archive-status.js';
import type { OldestSnapshot } from './snapshot-leases.js';

/** The reason and the source of a rebuild of the state. */
export interface StateRebuildReport {
  readonly why: string;
  readonly from: string;
}

export interface RecoveryReport {
  /** Milliseconds from the start of open until the store could serve. */
  readonly durationMs: number;
  /** Records and bytes of the log that were read and checked. */
  readonly logRecords: number;
  readonly logBytes: number;
  /** Records that had to be applied to the state again. */
  readonly replayedRecords: number;
  /** A torn write at the end of the log that was never acknowledged, cut and kept aside. */
  readonly tornTail: {
    readonly file: string;
    readonly bytes: number;
    readonly aside: string;
  } | null;
  /** Damaged ranges of the log that were proved unneeded, or whose loss was accepted. */
  readonly damages: readonly string[];
  /** Why the state was rebuilt, or null when it was used as it was. */
  readonly rebuilt: StateRebuildReport | null;
  /** Files that were moved aside because they failed their checks. */
  readonly setAside: readonly string[];
}

export interface StoreStatus {
  readonly location: string;
  readonly kernel: { readonly name: string; readonly reason: string };
  readonly durability: 'sync' | 'buffered';
  /** How the log syncs here: `direct`, `dsync`, `fdatasync` or `buffered`. */
  readonly syncMode: string;
  /** Of large values, in words: `4+2`, `MIRROR:3` or `NONE`; and by key prefix. */
  readonly redundancy: string;
  readonly redundancyByPrefix: Readonly<Record<string, string>>;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  /** Operations acknowledged or in flight that are not applied yet. */
  readonly pendingOperations: number;
  readonly openWriters: number;
  readonly ringUsedBytes: number;
  readonly ringBytes: number;
  readonly liveSnapshots: number;
  /** The oldest open snapshot, which keeps replaced values on disk; null when none is open. */
  readonly oldestSnapshot: OldestSnapshot | null;
  /** Index of the newest snapshot on disk, 0 when there is none. */
  readonly snapshotIndex: number;
  /** Times that the state was rebuilt: at the open, and since. */
  readonly stateRebuilds: number;
  /** The last time, or null; absent in a store with replicas. */
  readonly lastRebuild?: StateRebuildReport | null;
  readonly recovery: RecoveryReport;
  /** The groups of a cluster; absent in a store without replicas. */
  readonly groups?: readonly GroupStatus[];
  /** Absent without an archive. */
  readonly archive?: ArchiveStatus;
}

/** A group of replicas: 0 is the metadata shard, the others are shards of keys. */
export interface GroupStatus {
  readonly group: number;
  /** The node that serves it, or null. */
  readonly leader: number | null;
  readonly committed: number;
  readonly replicas: readonly ReplicaStatus[];
}

export interface ReplicaStatus {
  readonly node: number;
  /** Rises when the node came back without its folder. */
  readonly incarnation: number;
  readonly role: 'leader' | 'candidate' | 'follower' | 'learner' | 'stopped';
  readonly commit: number;
  readonly applied: number;
  /** Entries that the leader has committed and that are not applied here. */
  readonly lag: number;
}

/** A folder that holds fragments of large values. */
export interface DeviceStatus {
  /** In this store; never used for another device. */
  readonly number: number;
  /** 32 hexadecimal digits; empty before the first large value. */
  readonly id: string;
  readonly path: string;
  /** `replaced`: it failed, and a spare takes its place. */
  readonly role: 'active' | 'spare' | 'replaced';
  readonly state: 'healthy' | 'degraded' | 'failed' | 'rebuilding';
  /** Why it is not healthy; empty when it is. */
  readonly why: string;
  readonly fragments: number;
  /** Bytes that its fragments occupy, that compaction can free, and that are free. */
  readonly liveBytes: number;
  readonly deadBytes: number;
  readonly freeBytes: number;
}

/** The scope of a repair. */
export type { RepairRequest } from '../blob/index.js';

/** Size and placement of a key's value. */
export interface ValueStat {
  readonly bytes: number;
  /** How a large value is kept; null for one that lies in the log and the state. */
  readonly large: {
    readonly blob: number;
    readonly data: number;
    readonly parity: number;
    readonly stripes: number;
    /** Fragments that should be on devices, and those that are. */
    readonly fragments: number;
    readonly present: number;
  } | null;
}
