/**
 * Orders the reads of a leader with writes at other shards. A read waits for the locks of
 * cross-shard transactions; a scan of several shards pauses acknowledgements.
 */

import { limits } from '../../config/index.js';
import { RunDeadline, type Timers } from '../../io/index.js';
import { notLeader } from '../../shard/index.js';
import type { KeyRange } from '../../state/index.js';
import type { Committer, Store } from '../../store/index.js';
import { nameOf } from '../../transaction/index.js';
import type { ShardLog } from './shard-log.js';

export class ReadBarriers {
  readonly #log: ShardLog;
  readonly #committer: Committer;
  readonly #store: Store;
  readonly #timers: Timers;

  constructor(log: ShardLog, committer: Committer, store: Store, timers: Timers) {
    this.#log = log;
    this.#committer = committer;
    this.#store = store;
    this.#timers = timers;
  }

  /**
   * The version that scans and snapshots of now read, and when it is committed; null for already.
   * Of a transaction over several shards it has all or nothing, as those of the other shards.
   * Throws THEMIS_NOT_LEADER while the shards end transactions one by one.
   */
  readVersion(): { readonly version: number; readonly committed: Promise<void> | null } {
    const { participant, locks } = this.#store.transactionShard;
    if (!participant.settle()) throw notLeader(null);
    const { proposedIndex, committedIndex } = this.#log;
    if (locks.isEmpty || proposedIndex === committedIndex) {
      return { version: committedIndex, committed: null };
    }
    return { version: proposedIndex, committed: this.#committer.whenCommitted(proposedIndex) };
  }

  /**
   * Acknowledges and shows nothing behind the version of now until `end`, which returns false if
   * that was over before.
   */
  pause(): { readonly version: number; readonly end: () => boolean } {
    const pause = this.#log.pause();
    const deadline = new RunDeadline(this.#timers, limits.shardPauseMs, () =>
      this.#log.resume(pause),
    );
    const end = (): boolean => {
      deadline.cancel();
      return this.#log.resume(pause);
    };
    return { version: pause.index, end };
  }

  /** Whether there may be records of transactions over several shards in the state. */
  get hasTransactions(): boolean {
    return this.hasLocks || this.#store.transactionShard.participant.open > 0;
  }

  /** Whether transactions over several shards are committing here. */
  get hasLocks(): boolean {
    return !this.#committer.locks.isEmpty;
  }

  isCommittingIn(range: KeyRange): boolean {
    return this.#committer.locks.writesIn(range).length > 0;
  }

  /** Resolves when reads of the keys see what transactions have committed at other shards. */
  async unlocked(keys: readonly Uint8Array[]): Promise<void> {
    const { locks } = this.#committer;
    const names = keys.map(nameOf);
    await locks.whenReleased(names);
    await this.#committer.whenCommitted(locks.endOf(names));
  }

  /** The same for all keys. */
  async allUnlocked(): Promise<void> {
    const { locks } = this.#committer;
    await locks.whenReleased(locks.writesIn({}));
    await this.#committer.whenCommitted(this.#log.proposedIndex);
  }
}
