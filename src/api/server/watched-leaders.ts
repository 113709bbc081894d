/**
 * Detects gRPC watches whose shards this node cannot reach; to the caller, such a watch looks like
 * an idle store. Each round pings the leader of every watched shard once.
 */
import { assert, harmless } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { TimerHandle, Timers } from '../../runtime/io/index.js';

export interface FollowedShards {
  /** The shards that own the watched keys now. */
  shards(): readonly number[];
  /** Resolves when the shard's leader has answered. */
  ask(shard: number): Promise<unknown>;
}

/** Invariant: the timer runs exactly while there is a watch. */
export class WatchedLeaders {
  readonly #timers: Timers;
  readonly #watches = new Map<() => void, FollowedShards>();
  /** By shard: the number of pings since its last answer. */
  #unanswered = new Map<number, number>();
  #rounds: TimerHandle | null = null;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Calls `lost` when a shard has not answered for `leaderWaitMs`. Returns a function to stop. */
  follow(followed: FollowedShards, lost: () => void): () => void {
    assert(this.#watches.size > 0 === (this.#rounds !== null), 'the timer runs for watches');
    this.#watches.set(lost, followed);
    this.#rounds ??= this.#timers.every(limits.watchProgressMs, () => this.#round());
    return () => this.#remove(lost);
  }

  #remove(lost: () => void): void {
    this.#watches.delete(lost);
    if (this.#watches.size > 0) return;
    this.#rounds?.cancel();
    this.#rounds = null;
    this.#unanswered.clear();
  }

  #round(): void {
    const before = this.#unanswered;
    const isSilent = (shard: number): boolean =>
      (before.get(shard) ?? 0) * limits.watchProgressMs >= limits.leaderWaitMs;
    this.#unanswered = new Map();
    for (const [lost, followed] of this.#watches) {
      const shards = followed.shards();
      if (shards.some(isSilent)) {
        this.#remove(lost);
        lost();
        continue;
      }
      for (const shard of shards) {
        if (this.#unanswered.has(shard)) continue;
        this.#unanswered.set(shard, (before.get(shard) ?? 0) + 1);
        followed
          .ask(shard)
          .then(() => this.#unanswered.delete(shard), harmless('an error counts as no answer'));
      }
    }
  }
}
