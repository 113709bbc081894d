/**
 * The steps over several shards that a node runs for its clients, so that a slow, distant or dead
 * client delays no other client.
 */

import type { LeaseArbitration } from '../../protocols/leases/index.ts';
import type { AttemptCommit } from '../../protocols/transaction/index.ts';
import type { KeyRange, ThemisError } from '../../runtime/base/index.ts';
import type { SlicePace } from '../../runtime/io/index.ts';
import type { StoreCursor, StoreEntry } from '../../storage/state/index.ts';

/** The version of one shard in a cut. */
export interface ShardCut {
  readonly shard: number;
  readonly version: number;
  /** Keys that the cut shows as written, although the shard logs that write after the version. */
  readonly laterKeys: readonly Uint8Array[];
  /** The entry of each later key, null for a deletion. Only the node that took the cut has them. */
  readonly laterEntries?: readonly (StoreEntry | null)[];
  /** The node that holds the version. Only the node that took the cut has its number. */
  readonly node?: number;
  /**
   * The monotonic time at which all shards held their versions. Only the node that took the cut has
   * it, and only if they did not hold them within the call.
   */
  readonly heldMs?: number | undefined;
}

/** One version of each shard, all of one point in time. Reads may be called before it is taken. */
export interface Cut {
  /**
   * Resolves when the versions are proved to be of one point in time after the call; null if they
   * were from the start. If it rejects, all reads reject.
   */
  readonly taken: Promise<void> | null;
  /** With `keysOnly`, a value may be `omittedValue`. With `pace`, it reads in slices. */
  getMany(
    keys: readonly Uint8Array[],
    keysOnly?: boolean,
    pace?: SlicePace,
  ): Promise<(Buffer | undefined)[]>;
  /** Only within a process. */
  getSync(key: Uint8Array): Buffer | undefined;
  iterate(range: KeyRange): StoreCursor;
  shardCuts(): readonly ShardCut[] | Promise<readonly ShardCut[]>;
  /**
   * Behind a connection: whether a node that holds a part of the cut is draining. Rejects if the
   * cut can no longer be read.
   */
  mustMove?(): Promise<boolean>;
  /** Call it once, after its cursors are closed. */
  release(): void;
}

export interface TransactionCommit extends AttemptCommit {
  /** Unique among all transactions. */
  readonly name: string;
  /** The commit is refused under any other ballot of its home shard. */
  readonly ballot?: number;
  /** At the coordinator: other clients are active, so the parts take their steps in small waves. */
  readonly isContended?: boolean;
}

export interface CommitOutcome {
  /** The result of `commit`; a conflict for one that the node does not know. */
  readonly failure: ThemisError | null;
  /**
   * For an unknown commit: how many milliseconds the node's record reaches back. Otherwise null.
   */
  readonly knownMs: number | null;
}

/** The shards of a clear. Each keeps the keys that were written after its version `upTo`. */
export type ShardMarks = readonly { readonly shard: number; readonly upTo: number }[];

export interface NodeCoordinator {
  /** A cut for reads of this range only; null for any keys. */
  cut(range: KeyRange | null): Cut;
  /**
   * Resolves with null when it is committed, or else with the reason. Rejects with
   * THEMIS_NOT_LEADER unless this node leads home.
   */
  commit(transaction: TransactionCommit): Promise<ThemisError | null>;
  /** For a caller that has lost the answer. If the commit arrives later, it is refused. */
  outcomeOf(name: string): Promise<CommitOutcome>;
  /**
   * Records a clear in all its shards, or in none. Rejects with THEMIS_NOT_LEADER unless this node
   * leads the first.
   */
  recordClear(marks: ShardMarks, range: KeyRange): Promise<void>;
  /** For the leases of a shard. Calls reject with THEMIS_NOT_LEADER unless this node leads it. */
  arbiterOf(shard: number): LeaseArbitration;
  /** Within a process: the shard of a key, by a slot map that may be outdated. */
  shardOf?(key: Uint8Array): number;
  /** The shards of that map. */
  shards?(): readonly number[];
}
