/** Distinguishes a read that waits for a lost shard from a read that is slow at all shards. */

import { harmless, type KeyRange } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { runTimers, type Timers, within } from '../../../runtime/io/index.ts';
import type { RoutedShards } from '../routes/shard-route.ts';

type SilentShardsDeps = Pick<RoutedShards, 'keyShards' | 'leaderOf'>;

/**
 * A shard counts as silent after the time of an election, plus this many times its usual latency.
 */
const usualAnswers = 2;

export class SilentShards {
  readonly #deps: SilentShardsDeps;
  readonly #timers: Pick<Timers, 'after'>;
  /** The running round of probes, which concurrent callers share. */
  #round: Promise<readonly number[]> | null = null;

  constructor(deps: SilentShardsDeps, timers: Timers) {
    this.#deps = deps;
    this.#timers = runTimers(timers);
  }

  /** Whether some shard is silent, while a shard that has one of these keys answers. */
  async areElsewhere(keys: KeyRange | readonly Uint8Array[]): Promise<boolean> {
    const keyShards = this.#deps.keyShards();
    const { shards } = keyShards.slots;
    const only = 'length' in keys ? null : keyShards.shardOfRange(keys);
    if (only !== null || shards.length === 1) return false;
    const own = 'length' in keys ? keys.map((key) => keyShards.shardOf(key)) : shards;
    this.#round ??= this.#silentOf(shards).finally(() => {
      this.#round = null;
    });
    const silent = await this.#round;
    return silent.length > 0 && own.some((shard) => !silent.includes(shard));
  }

  async #silentOf(shards: readonly number[]): Promise<readonly number[]> {
    const probes = shards.map((shard) => {
      const leader = this.#deps.leaderOf(shard);
      const waitMs = limits.leaderElectionMs + Math.ceil(usualAnswers * leader.usualMs);
      const probe = leader.read((service) => service.getMany([], { kind: 'newest' }));
      const answered = probe.catch(harmless('an error is an answer, too')).then(() => []);
      return within(this.#timers, waitMs, answered, () => [shard]);
    });
    return (await Promise.all(probes)).flat();
  }
}
