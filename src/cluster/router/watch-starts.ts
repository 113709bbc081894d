/**
 * Asks leaders for the versions at which watches begin, and holds back the router's later writes
 * until they have answered. Otherwise a write could pass a question that is repeated at the next
 * leader, and the watch would miss it.
 */

import { groupOf, type SlotMap } from '../../protocols/metadata/index.js';
import { isThemisError, ThemisError } from '../../runtime/base/index.js';
import {
  queueMicrotask,
  RunDeadline,
  type Timers,
  throughOutages,
} from '../../runtime/io/index.js';
import type { Versions } from '../../store/contract/index.js';
import type { FollowedSlots } from './followed-slots.js';

export interface WatchStartsDeps {
  readonly timers: Timers;
  /** Longest wait of a write, in milliseconds. */
  readonly leaderWaitMs: number;
  readonly followed: Pick<FollowedSlots, 'current' | 'follow'>;
  /** Rejects with THEMIS_SLOT_MOVED for a number that the shard no longer has. */
  readonly newestAt: (shard: number) => Promise<number>;
}

interface StartQuestion {
  readonly shard: number;
  readonly map: SlotMap;
  readonly askers: (() => boolean)[];
  readonly versions: Promise<Versions>;
}

export class WatchStarts {
  readonly #deps: WatchStartsDeps;
  readonly #open = new Set<StartQuestion>();
  /** Questions of this tick by shard: no write can be acknowledged between their askers. */
  readonly #fresh = new Map<number, StartQuestion>();
  /** By shard, until a question is added or the gate settles. */
  readonly #gates = new Map<number, Promise<void>>();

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
    const [map, askers] = [this.#deps.followed.current, [isWanted]];
    const versions = this.#versionsOf(shard, map, () => askers.some((wants) => wants()));
    const question = { shard, map, askers, versions };
    const end = (): boolean => this.#open.delete(question);
    versions.then(end, end);
    this.#open.add(question);
    this.#gates.clear();
    if (this.#fresh.set(shard, question).size === 1) queueMicrotask(() => this.#fresh.clear());
    return versions;
  }

  /**
   * Resolves when a write that is called now may be sent to the shard; null when it may at once.
   * Rejects with THEMIS_UNAVAILABLE when no leader answers in time.
   */
  gate(shard: number): Promise<void> | null {
    if (this.#open.size === 0) return null;
    const known = this.#gates.get(shard);
    if (known !== undefined) return known;
    // A shard that a question's map lacks may be a successor of the one that was asked.
    const awaited = [...this.#open].filter((one) => {
      return one.shard === shard || !one.map.shards.includes(shard);
    });
    if (awaited.length === 0) return null;
    const gate = this.#whenAnswered(awaited);
    const end = (): boolean => this.#gates.get(shard) === gate && this.#gates.delete(shard);
    gate.then(end, end);
    this.#gates.set(shard, gate);
    return gate;
  }

  #whenAnswered(questions: readonly StartQuestion[]): Promise<void> {
    return new Promise((resolve, reject) => {
      const deadline = new RunDeadline(this.#deps.timers, this.#deps.leaderWaitMs, () => {
        reject(unanswered(questions.filter((question) => this.#open.has(question))));
      });
      void Promise.allSettled(questions.map(({ versions }) => versions)).then(() => {
        deadline.cancel();
        resolve();
      });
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

function unanswered(questions: readonly StartQuestion[]): ThemisError {
  const groups = [...new Set(questions.map(({ shard }) => groupOf(shard)))].join(', ');
  const message =
    `Shard ${groups} has no leader that answers, and a watch that was opened before this write ` +
    'waits for it. Nothing was done; retry, or bring nodes back.';
  return new ThemisError('THEMIS_UNAVAILABLE', message);
}
