/** A store's status, for operators, the command line and tests. */

import type { OldestSnapshot } from '../scans/index.ts';
import type { ArchiveStatus } from './archive-status.ts';

/** The reason and the source of a rebuild of the state. */
export interface StateRebuildReport {
  readonly why: string;
  readonly from: string;
}

/** The background audit, which reads and repairs the files that an open leaves unread. */
export interface AuditProgress {
  /** False between two passes, and where the open has read everything. */
  readonly isRunning: boolean;
  /** Progress of the running pass, or of the last pass. */
  readonly checkedBytes: number;
  readonly totalBytes: number;
  /** Tables that were repaired from their parity since the open, by a read or by the audit. */
  readonly repairedTables: number;
}

export function sumOfAudits(audits: readonly AuditProgress[]): AuditProgress {
  const sum = (field: Exclude<keyof AuditProgress, 'isRunning'>): number =>
    audits.reduce((total, audit) => total + audit[field], 0);
  return {
    isRunning: audits.some(({ isRunning }) => isRunning),
    checkedBytes: sum('checkedBytes'),
    totalBytes: sum('totalBytes'),
    repairedTables: sum('repairedTables'),
  };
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

/**
 * Through `connect` only `kernel`, `durability`, `committedIndex`, `appliedIndex`,
 * `oldestSnapshot`, `groups` and `archive` describe the cluster. The other fields are 0, empty or
 * fixed words.
 */
export interface StoreStatus {
  readonly location: string;
  readonly kernel: { readonly name: string; readonly reason: string };
  readonly durability: 'sync' | 'buffered';
  /** How the log syncs here: `direct`, `dsync`, `fdatasync` or `buffered`. */
  readonly syncMode: string;
  /**
   * Of large values in a plain store: `4+2`, `MIRROR:3` or `NONE`. With `replicas` it is that of
   * the log, such as `3 replicas`; `stat` gives the code of a large value.
   */
  readonly redundancy: string;
  readonly redundancyByPrefix: Readonly<Record<string, string>>;
  /** Over several groups, this and `appliedIndex` are sums. */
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
  /** Index of the newest snapshot on disk, 0 for none; with `replicas` the lowest of all groups. */
  readonly snapshotIndex: number;
  /** Times that a plain store's state was rebuilt: at the open, and since. Otherwise 0. */
  readonly stateRebuilds: number;
  /** The last rebuild, or null; absent in a store with replicas. */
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
  /** Unique within the store, and never reused. */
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
  /** Bytes that its fragments occupy. */
  readonly liveBytes: number;
  /** Bytes that compaction can free. */
  readonly deadBytes: number;
  /** Free on its file system at the last check; 0 before the first. */
  readonly freeBytes: number;
}

/** Size and placement of a key's value. */
export interface ValueLayout {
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
