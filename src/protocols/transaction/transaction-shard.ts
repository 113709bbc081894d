/** The interface that transactions need from the stores of shards. */

import type { KeyRange } from '../../runtime/base/index.ts';
import type {
  EntryVisitor,
  far,
  HasExpired,
  StateQuery,
  StoreCursor,
} from '../../storage/state/index.ts';
import type { CommandOperation } from './common/command-operations.ts';
import type { KeyLocks } from './common/key-locks.ts';
import type { Reader, RecentWrites } from './common/recent-writes.ts';
import type { HeldExpiries, WriteCheck } from './common/write-check.ts';
import type { LeaderTurns } from './participant/leader-turns.ts';
import type { Participant } from './participant/participant.ts';
import type { RecordedFor } from './participant/recorded-for.ts';
import type { TransactionPeer } from './participant/shard-commits.ts';
import type { TransactionOperation } from './write-set.ts';

/** The large values of a commit over several shards. The record of a part has only their manifests. */
export interface PartValues {
  hasLarge(operations: readonly CommandOperation[]): boolean;
  /** Writes the fragments, and resolves with manifests in place of the large values. */
  stage(operations: readonly CommandOperation[]): Promise<CommandOperation[]>;
  /** Call it only with a final outcome: an abort deletes the fragments. */
  settle(staged: readonly CommandOperation[], isCommitted: boolean): void;
}

/** The store of one shard, at the replica that leads it. */
export interface TransactionShard {
  /** The ballot under which this replica leads. It changes with every change of leadership. */
  readonly ballot: number;
  readonly recentWrites: RecentWrites;
  readonly locks: KeyLocks;
  readonly participant: Participant;
  readonly values: PartValues;
  readonly turns: LeaderTurns;
  readonly recorded: RecordedFor;
  /** The newest version, which may not be committed yet. */
  readonly proposedVersion: number;
  readonly committedVersion: number;
  /** How often cuts have paused this replica; null during a pause. */
  readonly pauseCount: number | null;
  /**
   * Makes later reads see the writes up to `version`: from now on, or from the wall time `dueMs`.
   * Needed before a transaction orders those writes against another shard or an expiry.
   */
  raiseHorizon(version: number, dueMs?: number): void;
  /**
   * The start of this replica's leadership: a version, and a monotonic time by which that version
   * was committed.
   */
  term(): Promise<{ readonly version: number; readonly sinceMs: number }>;
  /** Records writes until `recentWrites.end`: from now on, or after a version of this tick. */
  beginTransaction(version?: number): Reader;
  /**
   * The newest values, proposed or committed. A write made after such a read commits only if the
   * values read commit, because the log keeps their order; a read-only caller must `confirm`. A key
   * locked by a cross-shard transaction is read after that transaction ends.
   */
  getMany(
    keys: readonly Uint8Array[],
    hasExpired: HasExpired,
    keysOnly?: boolean,
  ): Promise<(Buffer | undefined)[]>;
  /** Returns the value synchronously if it is in memory; otherwise `far`. */
  getNear(name: string, key: Uint8Array, hasExpired: HasExpired): Buffer | undefined | typeof far;
  /** The wall time against which expiry is checked, in milliseconds since 1970. */
  readonly wallMs: number;
  /** Resolves when everything up to `version` is committed. */
  whenCommitted(version: number): Promise<void>;
  /** Resolves when the values that these keys had at `version` are committed. */
  whenReadCommitted(names: Iterable<string>, version: number): Promise<void>;
  /** Resolves when this replica has confirmed its leadership. */
  confirm(): Promise<unknown>;
  /** Version of the newest value; 0 for none. */
  versionOf(key: Uint8Array, hasExpired: HasExpired): Promise<number>;
  expiredBy(wallMs: number): HasExpired;
  /** Iterates over the committed state, or over `version`, which must be committed by the first read. */
  iterate(range: KeyRange, hasExpired: HasExpired, version?: number): StoreCursor;
  /** Reads the committed state; see `PublicStore.query`. It gives up while keys are locked. */
  query(
    query: StateQuery,
    visitor: EntryVisitor,
    hasExpired: HasExpired,
  ): boolean | Promise<boolean>;
  /** Throws for a key of another shard. `writeChecked` and the participant check this themselves. */
  checkOwned?(written: readonly { readonly key: Uint8Array }[]): void;
  /** Writes an atomic batch, unless the check refuses it. */
  writeChecked(operations: readonly TransactionOperation[], check: WriteCheck): Promise<void>;
  /**
   * Orders a transaction before the expiries that its turn holds up, or rejects with
   * THEMIS_TRANSACTION_CONFLICT. All shards must have locked the transaction's writes: a read that
   * finds a value expired from now on must not miss them.
   */
  outlast(held: HeldExpiries): Promise<void>;
}

export interface TransactionShards {
  /** Number of the shard that holds a key. */
  shardOf(key: Uint8Array): number;
  /** Returns the shard's last known leader. */
  open(shard: number): Promise<TransactionShard> | TransactionShard;
  /** Absent in a store with a single shard, whose number is 0. */
  readonly several?: SeveralShards;
}

/** The extra services that transactions need in a cluster. */
export interface SeveralShards {
  /** Numbers of the shards that may hold keys of a range. */
  shardsOf(range: KeyRange): readonly number[];
  /** Returns a unique name for a transaction that the shard `home` decides. */
  nameAt(home: number, leader: TransactionShard): Promise<string> | string;
  /** Returns a proxy that sends calls to the shard's current leader. */
  peerOf(shard: number): TransactionPeer;
  /**
   * Calls `propose`, which logs a commit or a staged part at the shard's leader. If that
   * leader is lost before it answers, asks the next leader whether the write was committed.
   */
  write(
    shard: number,
    leader: TransactionShard,
    check: WriteCheck,
    propose: (check: WriteCheck) => Promise<void>,
  ): Promise<void>;
}
