/** A leader's part in a scan that pauses no shard: see router/unchanged-range.ts. */
import type { MemberName } from '../../protocols/consensus/index.js';
import type { TrackedPoint } from '../../protocols/transaction/index.js';
import type { KeyRange, StoreCursor } from '../../storage/state/index.js';

export interface RangeRequest {
  readonly range: KeyRange;
  /** How many entries a remote leader sends with its answer. */
  readonly count: number;
  /** The range lies in this shard alone, so writes after `since` do not matter. */
  readonly isAlone: boolean;
  /** The `point` of an earlier answer of this shard. */
  readonly since: TrackedPoint | null;
  /** The leader confirms its leadership. Otherwise the caller must: see `voters`. */
  readonly confirms: boolean;
}

export interface OpenedRange {
  /** The ballot of the leader, and a version that it has committed. */
  readonly point: TrackedPoint;
  /** The leadership is confirmed if a majority of these voters has promised no higher ballot. */
  readonly voters: readonly MemberName[];
  /** Null if a key of the range is locked, or may have been written after `since`. */
  readonly cursor: StoreCursor | null;
}

/** The highest ballot that a replica has promised. */
export interface ReplicaPromise {
  readonly incarnation: number;
  readonly ballot: number;
}
