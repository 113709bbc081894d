/**
 * Detects gRPC watches whose shards this node cannot reach; to the caller, such a watch looks like
 * an idle store. Each round pings the leader of every watched shard once.
 */
import { assert, harmless, type KeyRange } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../runtime/io/index.ts';
import type { WatchedLogs } from '../../store/watch/index.ts';

type FollowedLogs = Pick<WatchedLogs, 'shardsOf' | 'newestOf'>;

/** Invariant: the timer runs exactly while there is a watch. */
export class WatchedLeaders {
  readonly #timers: Timers;
  readonly #watches = new Map<() => void, { logs: FollowedLogs; range: KeyRange }>();
  /** By shard: the number of pings since its last answer. */
  #unanswered = new Map<number, number>();
  #rounds: TimerHandle | null = null;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Calls `lost` when a shard has not answered for `leaderWaitMs`. Returns a function to stop. */
  follow(logs: FollowedLogs, range: KeyRange, lost: () => void): () => void {
    assert(this.#watches.size > 0 === (this.#rounds !== null), 'the timer runs for watches');
    this.#watches.set(lost, { logs, range });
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
    for (const [lost, { logs, range }] of this.#watches) {
      const shards = logs.shardsOf(range);
      if (shards.some(isSilent)) {
        this.#remove(lost);
        lost();
        continue;
      }
      for (const shard of shards) {
        if (this.#unanswered.has(shard)) continue;
        this.#unanswered.set(shard, (before.get(shard) ?? 0) + 1);
        logs
          .newestOf(shard)
          .then(() => this.#unanswered.delete(shard), harmless('an error counts as no answer'));
      }
    }
  }
}
