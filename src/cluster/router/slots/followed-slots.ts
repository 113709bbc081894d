/**
 * The slot map that a router uses. A shard that has given slots away refuses calls made with the
 * former map. The router then waits for the next map, and switches in one step:
 *
 *   1  former shards report which writes are in their logs; later writes wait here
 *   2  from one tick on all calls use the new map, starting with those writes, in their order
 */

import type { CallPolicy } from '../../../network/resilience/index.ts';
import type { SlotMap } from '../../../protocols/metadata/index.ts';
import {
  assert,
  harmless,
  isThemisError,
  probe,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { keepAlivePause, RunDeadline, type Runtime, within } from '../../../runtime/io/index.ts';
import type { WriteOperation } from '../../../store/writes/index.ts';
import type { LeftWrite, SessionWriter } from '../routes/session-writer.ts';

export interface SlotSource {
  readonly slots: SlotMap;
  /** `slots` changes only by `refresh`. */
  readonly isPolled?: true;
  /** Resolves when `slots` is the current map. */
  refresh(): Promise<void>;
}

export interface FollowedSlotsDeps extends Pick<Runtime, 'timers' | 'keepAlive'> {
  readonly source: SlotSource;
  /** See ShardLeaderDeps. */
  readonly policy?: CallPolicy | undefined;
  /** Resolves when the shard's leader is found. Synchronous calls need it to be known. */
  readonly found: (shard: number) => Promise<void>;
  /** Undefined for a shard that was never written to. */
  readonly writerOf: (shard: number) => SessionWriter | undefined;
  /** Writes with the current map. */
  readonly write: (operations: readonly WriteOperation[]) => Promise<void>;
}

/** Interval between two reads of the map without a policy, in milliseconds. */
const pollMs = 5;

/** Invariants: the version of the map only rises; one switch runs at a time. */
export class FollowedSlots {
  readonly #deps: FollowedSlotsDeps;
  #current: SlotMap | null = null;
  #following: Promise<void> | null = null;
  #isClosed = false;

  constructor(deps: FollowedSlotsDeps) {
    this.#deps = deps;
  }

  get current(): SlotMap {
    this.#current ??= this.#deps.source.slots;
    return this.#current;
  }

  /**
   * Repeats a call with the next map when a shard has given slots away. Throws
   * THEMIS_UNAVAILABLE instead when `mayRepeat` returns false.
   */
  async call<T>(work: () => Promise<T>, mayRepeat?: () => boolean): Promise<T> {
    for (;;) {
      const slots = this.current;
      try {
        return await work();
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_SLOT_MOVED')) throw error;
        probe('call followed a split');
        await this.follow(slots);
        if (mayRepeat?.() === false) throw slotsMove(error);
      }
    }
  }

  /** For synchronous calls: starts the switch to the next map, and throws THEMIS_UNAVAILABLE. */
  callNow<T>(work: () => T): T {
    const slots = this.current;
    try {
      return work();
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_SLOT_MOVED')) throw error;
      this.follow(slots).catch(harmless('the next call reports it'));
      throw slotsMove(error);
    }
  }

  /** Resolves when the router uses a later map. Rejects with THEMIS_UNAVAILABLE. */
  follow(former: SlotMap): Promise<void> {
    if (this.current !== former) return Promise.resolve();
    this.#following ??= this.#follow(former).finally(() => {
      this.#following = null;
    });
    return this.#following;
  }

  /**
   * Switches to the newest map first. Work on all shards names no key, so no shard would report
   * that the map is outdated.
   */
  async withNewest<T>(work: () => Promise<T>): Promise<T> {
    const { source } = this.#deps;
    if (source.isPolled) await source.refresh();
    while (source.slots.version > this.current.version) await this.follow(this.current);
    return work();
  }

  /** The shards of the newest map that can be read quickly, whether or not they have leaders. */
  async newestShards(): Promise<readonly number[]> {
    const { source, timers } = this.#deps;
    // The caller is investigating an outage, which may include the metadata shard.
    const refreshed = source.isPolled && source.refresh().catch(harmless('the last map serves'));
    if (refreshed) await within(timers, limits.leaderChangeMs, refreshed);
    return source.slots.shards;
  }

  /** Switches to a map without this shard number, and repeats the shard's unwritten writes. */
  async moved(shard: number): Promise<void> {
    // A switch that is under way may be to a map that still has the shard.
    while (this.current.shards.includes(shard)) await this.follow(this.current);
    const writer = this.#deps.writerOf(shard);
    if (writer?.isOver !== true) return;
    await writer.settled();
    this.#rewrite(writer.leave());
  }

  /** Callers that wait for a later map get THEMIS_CLOSED. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#following?.catch(harmless('the callers of `follow` get the error'));
  }

  async #follow(former: SlotMap): Promise<void> {
    const writersOf = (shards: readonly number[]): SessionWriter[] => {
      return shards.flatMap((shard) => this.#deps.writerOf(shard) ?? []);
    };
    try {
      const next = await this.#whenNewer(former);
      await Promise.all(next.shards.map((shard) => this.#deps.found(shard)));
      const gone = writersOf(former.shards.filter((shard) => !next.shards.includes(shard)));
      await Promise.all(gone.map((writer) => writer.settled()));
      assert(this.#current === former, 'one switch of the slot map runs at a time');
      assert(next.version > former.version, 'the slot map only advances');
      this.#current = next;
      this.#rewrite(gone.flatMap((writer) => writer.leave()));
    } catch (error) {
      for (const writer of writersOf(former.shards)) {
        if (writer.isOver) for (const { reject } of writer.leave()) reject(error);
      }
      throw error;
    }
  }

  async #whenNewer(former: SlotMap): Promise<SlotMap> {
    const { source, timers, policy } = this.#deps;
    const deadline = new RunDeadline(timers, limits.leaderWaitMs);
    try {
      for (let retry = 0; ; retry++) {
        if (this.#isClosed) throw closedMeanwhile();
        await source.refresh();
        const { slots } = source;
        if (slots.version > former.version) return slots;
        if (deadline.isPassed) throw stillMoving();
        await keepAlivePause(this.#deps, policy?.leaderPauseMs(retry, false) ?? pollMs);
      }
    } finally {
      deadline.cancel();
    }
  }

  /** Repeats the writes within one tick, so that later calls are ordered after them. */
  #rewrite(left: readonly LeftWrite[]): void {
    const written: Promise<unknown>[] = [];
    for (const { operations, resolve, reject } of left) {
      // A write without operations is answered after those before it.
      const done = operations.length === 0 ? Promise.all(written) : this.#write(operations);
      done.then(() => resolve(), reject);
      written.push(done.catch(harmless('`reject` gets the error')));
    }
  }

  async #write(operations: readonly WriteOperation[]): Promise<void> {
    await this.#deps.write(operations);
  }
}

function slotsMove(cause: unknown): ThemisError {
  const message =
    'Slots have moved to another shard; repeat the call, at a new snapshot if it had one.';
  return new ThemisError('THEMIS_UNAVAILABLE', message, cause);
}

function closedMeanwhile(): ThemisError {
  const message = 'The database was closed while slots moved to another shard; nothing was done.';
  return new ThemisError('THEMIS_CLOSED', message);
}

function stillMoving(): ThemisError {
  const message =
    `Slots have been moving to another shard for more than ${limits.leaderWaitMs} ms without an ` +
    'end; a majority of its nodes is needed. Nothing was done; retry, or bring nodes back.';
  return new ThemisError('THEMIS_UNAVAILABLE', message);
}
