/**
 * Orders the reads of a leader with writes at other shards. A read waits for the locks of
 * cross-shard transactions; a scan of several shards pauses acknowledgements. Beyond that, reads
 * follow the rule of store/core/commit/read-horizon.ts.
 */

import { nameOf } from '../../../protocols/transaction/index.ts';
import { harmless, type KeyRange, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { RunDeadline, type Timers } from '../../../runtime/io/index.ts';
import { notLeader } from '../../../store/contract/index.ts';
import type { Committer, Store } from '../../../store/core/index.ts';
import type { ShardLog } from '../apply/shard-log.ts';

/** Invariant: a version that a cut gets is never above the store's horizon. */
export class ReadBarriers {
  readonly #log: ShardLog;
  readonly #committer: Committer;
  readonly #store: Store;
  readonly #timers: Timers;

  constructor(log: ShardLog, store: Store, timers: Timers) {
    this.#log = log;
    this.#committer = store.committer;
    this.#store = store;
    this.#timers = timers;
  }

  /**
   * The version for a scan or snapshot that begins now, and a promise of its commit (null if it is
   * committed). It has all or none of a cross-shard transaction, consistently with the other
   * shards. Throws THEMIS_NOT_LEADER while the shards resolve transactions one by one.
   */
  readVersion(): { readonly version: number; readonly committed: Promise<void> | null } {
    const { horizon } = this.#store;
    if (!this.settle()) throw notLeader(null);
    // Other shards may already show a transaction whose write here is only proposed.
    if (this.hasLocks) horizon.raise(this.#log.proposedIndex);
    const { version } = horizon;
    if (version === this.#log.committedIndex) return { version, committed: null };
    const committed = this.#committer.whenCommitted(version);
    committed.catch(harmless('a read awaits it; a clear needs only the order'));
    return { version, committed };
  }

  /** False while the shards resolve transactions one by one; see Participant.settle. */
  settle(): boolean {
    return this.#store.transactionShard.participant.settle();
  }

  /**
   * Withholds acknowledgements and reads of later versions until `end`, which returns false if the
   * pause had already ended.
   */
  pause(limitMs: number): { readonly version: number; readonly end: () => boolean } {
    const pause = this.#log.pause();
    this.#store.horizon.raise(pause.index);
    const deadline = new RunDeadline(this.#timers, limitMs, () => this.#log.resume(pause));
    const end = (): boolean => {
      deadline.cancel();
      return this.#log.resume(pause);
    };
    return { version: pause.index, end };
  }

  /** Whether the state may have records of cross-shard transactions. */
  get hasTransactions(): boolean {
    return this.hasLocks || this.#store.transactionShard.participant.open > 0;
  }

  /** Whether cross-shard transactions are committing here. */
  get hasLocks(): boolean {
    return !this.#committer.locks.isEmpty;
  }

  whenCommitted(version: number): Promise<void> {
    return this.#committer.whenCommitted(version);
  }

  /** Whether `unlocked` would wait. */
  isCommitting(keys: readonly Uint8Array[]): boolean {
    if (!this.hasLocks) return false;
    const { locks } = this.#committer;
    const names = keys.map(nameOf);
    const isLocked = names.some((name) => locks.isWritten(name));
    return isLocked || locks.endOf(names) > this.#log.committedIndex;
  }

  isCommittingIn(range: KeyRange): boolean {
    return this.#committer.locks.writesIn(range).length > 0;
  }

  /**
   * The version for a synchronous read. A cross-shard transaction is acknowledged once its write
   * here is proposed, because another shard has committed the decision; so that write may be read.
   * Throws THEMIS_NOT_LEADER while a possibly acknowledged transaction on the key is being
   * resolved.
   */
  decidedVersion(key: Uint8Array): number {
    const { committedIndex } = this.#log;
    if (!this.hasLocks) return committedIndex;
    const { locks } = this.#committer;
    const name = nameOf(key);
    if (locks.isWritten(name) && !this.settle()) throw notLeader(null);
    return Math.max(committedIndex, locks.endOf([name]));
  }

  /** Resolves when reads of the keys see the transactions that other shards have committed. */
  async unlocked(keys: readonly Uint8Array[]): Promise<void> {
    const { locks } = this.#committer;
    const names = keys.map(nameOf);
    await locks.whenReleased(names);
    await this.#committer.whenCommitted(locks.endOf(names));
  }

  /**
   * Calls `read` in a tick in which none of the keys is locked. Otherwise it could show a
   * transaction without an earlier one that is still to be written here.
   */
  async whileUnlocked<T>(keys: readonly Uint8Array[], read: () => Promise<T>): Promise<T> {
    const { locks } = this.#committer;
    const names = keys.map(nameOf);
    for (let tries = 0; tries < limits.transactionAttemptsMax; tries++) {
      const isWritten = locks.endOf(names) <= this.#log.committedIndex;
      if (isWritten && locks.isReadable({ keys: names, spans: [] })) return read();
      await this.unlocked(keys);
    }
    const message = 'Transactions keep locking these keys; read them at a snapshot.';
    throw new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
  }

  /** The same as `unlocked`, for all keys. */
  async allUnlocked(): Promise<void> {
    const { locks } = this.#committer;
    await locks.whenReleased(locks.writesIn({}));
    await this.#committer.whenCommitted(this.#log.proposedIndex);
  }
}
