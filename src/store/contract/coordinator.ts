/**
 * The steps over several shards that a node runs for its clients. So no other client waits for one
 * that is slow, far away or dead.
 */

import type { LeaseArbitration } from '../../protocols/leases/index.js';
import type { ProtocolName, ShardPart } from '../../protocols/transaction/index.js';
import type { ThemisError } from '../../runtime/base/index.js';
import type { KeyRange, StoreCursor, StoreEntry } from '../../storage/state/index.js';

/** The moment of one shard in a cut. */
export interface CutPlace {
  readonly shard: number;
  readonly version: number;
  /** Keys that the cut shows as written, although the shard logs that write after the version. */
  readonly laterKeys: readonly Uint8Array[];
  /** The entry for each of them, null for a deletion. Only the node that took the cut has them. */
  readonly laterEntries?: readonly (StoreEntry | null)[];
}

/** One version of each shard, all of one moment. Reads may be called at once. */
export interface Cut {
  /**
   * Resolves when it is certain to be of one moment, between its call and now; null if that was
   * certain at once. When it rejects, so do all reads.
   */
  readonly taken: Promise<void> | null;
  getMany(keys: readonly Uint8Array[]): Promise<(Buffer | undefined)[]>;
  /** Only within a process. */
  getSync(key: Uint8Array): Buffer | undefined;
  iterate(range: KeyRange): StoreCursor;
  places(): readonly CutPlace[] | Promise<readonly CutPlace[]>;
  /** Call it once, after its cursors are closed. */
  release(): void;
}

/** A transaction whose callback has ended. */
export interface TransactionCommit {
  /** Unique among all transactions. */
  readonly name: string;
  readonly protocol: ProtocolName;
  /** The first one is home. */
  readonly parts: readonly (ShardPart & { readonly shard: number })[];
}

export interface CommitOutcome {
  /** The result of `commit`; a conflict for one that the node does not know. */
  readonly failure: ThemisError | null;
  /** For the latter: of how many past milliseconds the node knows all commits. Otherwise null. */
  readonly knownMs: number | null;
}

export interface NodeCoordinator {
  /** A cut for reads of this range only; null for any keys. */
  cut(range: KeyRange | null): Cut;
  /**
   * Resolves with null when it is committed, or else with the reason. Rejects with
   * THEMIS_NOT_LEADER unless this node leads home.
   */
  commit(transaction: TransactionCommit): Promise<ThemisError | null>;
  /** For a caller that has lost the answer. A commit that has yet to come is refused then. */
  outcomeOf(name: string): Promise<CommitOutcome>;
  /** For the leases of a shard. Calls reject with THEMIS_NOT_LEADER unless this node leads it. */
  arbiterOf(shard: number): LeaseArbitration;
}
