/** A leader's part in a scan that pauses no shard: see router/unchanged-range.ts. */
import type { MemberName } from '../../protocols/consensus/index.js';
import type { TrackedPoint } from '../../protocols/transaction/index.js';
import type { KeyRange, StoreCursor } from '../../storage/state/index.js';

export interface RangeRequest {
  readonly range: KeyRange;
  /** Entries that come with the answer, where that crosses a connection. */
  readonly count: number;
  /** No other shard has keys of the range, so it may have been written at any time. */
  readonly isAlone: boolean;
  /** The `point` of an earlier answer of this shard. */
  readonly since: TrackedPoint | null;
  /** The leader confirms its leadership. Otherwise the caller must: see `voters`. */
  readonly confirms: boolean;
}

export interface OpenedRange {
  /** The ballot of the leader, and a version that it has committed. */
  readonly point: TrackedPoint;
  /** The leadership is confirmed by a majority of these that has promised no higher ballot. */
  readonly voters: readonly MemberName[];
  /** Null if a key of the range is locked, or may have been written after `since`. */
  readonly cursor: StoreCursor | null;
}

/** The highest ballot that a replica has promised. */
export interface ReplicaPromise {
  readonly incarnation: number;
  readonly ballot: number;
}
