/**
 * Asks leaders for the versions at which watches begin. Each question latches its shard until it is
 * answered: a later write could otherwise overtake a question that is repeated at the next leader,
 * and the watch would miss that write.
 */

import type { KeyShards } from '../../../protocols/metadata/index.ts';
import { groupOf, type SlotMap } from '../../../protocols/metadata/index.ts';
import { isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import {
  queueMicrotask,
  RunDeadline,
  type Timers,
  throughOutages,
} from '../../../runtime/io/index.ts';
import type { Versions } from '../../../store/watch/index.ts';
import type { Latch, OrderedWrites } from '../../../store/writes/index.ts';
import type { FollowedSlots } from '../slots/followed-slots.ts';

export interface WatchStartsDeps {
  readonly timers: Timers;
  readonly keyShards: () => KeyShards;
  readonly order: OrderedWrites;
  /** Writes that have waited this many milliseconds for an answer are rejected. */
  readonly leaderWaitMs: number;
  readonly followed: Pick<FollowedSlots, 'current' | 'follow'>;
  /** Rejects with THEMIS_SLOT_MOVED for a number that the shard no longer has. */
  readonly newestAt: (shard: number) => Promise<number>;
}

interface StartQuestion {
  readonly askers: (() => boolean)[];
  readonly versions: Promise<Versions>;
}

/** Invariant: each unanswered question holds one latch, from the call of its first watch on. */
export class WatchStarts {
  readonly #deps: WatchStartsDeps;
  /** The latches of the unanswered questions. */
  readonly #open = new Set<Latch>();
  /**
   * The questions of this tick, by shard. Watches share them: no write is acknowledged in between.
   */
  readonly #fresh = new Map<number, StartQuestion>();

  constructor(deps: WatchStartsDeps) {
    this.#deps = deps;
  }

  /** The version of a shard; if it was split meanwhile, those of its successors. */
  ask(shard: number, isWanted: () => boolean): Promise<Versions> {
    const fresh = this.#fresh.get(shard);
    if (fresh !== undefined) {
      fresh.askers.push(isWanted);
      return fresh.versions;
    }
    const keyShards = this.#deps.keyShards();
    const askers = [isWanted];
    const versions = this.#versionsOf(shard, keyShards.slots, () =>
      askers.some((wants) => wants()),
    );
    const latch = this.#latch(shard, keyShards);
    const release = (): void => {
      this.#open.delete(latch);
      latch.release();
    };
    versions.then(release, release);
    this.#open.add(latch);
    this.#fresh.set(shard, { askers, versions });
    if (this.#fresh.size === 1) queueMicrotask(() => this.#fresh.clear());
    return versions;
  }

  /** Lets the waiting writes proceed; call it after the watches are closed. */
  close(): void {
    for (const latch of this.#open) latch.release();
  }

  /** Covers the keys that the shard has in this map, so also those that a split moves away. */
  #latch(shard: number, keyShards: KeyShards): Latch {
    const { timers, order, leaderWaitMs } = this.#deps;
    const isOfShard = (key: Uint8Array): boolean => keyShards.shardOf(key) === shard;
    return order.latchWatch(isOfShard, (latch) => {
      return new RunDeadline(timers, leaderWaitMs, () => latch.refuseWaiters(unanswered(shard)));
    });
  }

  async #versionsOf(shard: number, map: SlotMap, isWanted: () => boolean): Promise<Versions> {
    const { timers, followed, newestAt } = this.#deps;
    const version = await throughOutages(timers, isWanted, async () => {
      try {
        return await newestAt(shard);
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_SLOT_MOVED')) throw error;
        await followed.follow(map);
        return null;
      }
    });
    if (version !== null) return new Map([[shard, version]]);
    const next = followed.current;
    const successors = new Set<number>();
    for (const { first, last } of map.rangesOf(groupOf(shard))) {
      for (let slot = first; slot <= last; slot++) successors.add(next.ownerOf(slot));
    }
    const asked = Array.from(successors, (one) => this.#versionsOf(one, next, isWanted));
    return new Map((await Promise.all(asked)).flatMap((versions) => [...versions]));
  }
}

function unanswered(shard: number): ThemisError {
  const message =
    `Shard ${groupOf(shard)} has no leader that answers, and a watch that was opened before this ` +
    'write waits for it. Nothing was done; retry, or bring nodes back.';
  return new ThemisError('THEMIS_UNAVAILABLE', message);
}
