/**
 * Finds the node that leads a shard, and calls it. Some errors name the next leader; otherwise all
 * nodes are probed until one answers.
 */
import { assert, isThemisError, ThemisError } from '../base/index.js';
import { EventLoopHold, pause, RunDeadline, type Timers } from '../io/index.js';
import type { ShardService } from '../shard/index.js';

export interface ShardLeaderDeps {
  readonly group: number;
  /** The group at each node that can be called. */
  readonly services: () => readonly ShardService[];
  readonly timers: Timers;
  /** Keeps the process alive until the returned function is called. */
  readonly hold: () => () => void;
  /** How long a call waits for a leader, in milliseconds in which the process runs. */
  readonly leaderWaitMs: number;
  /** Called repeatedly while none of the nodes leads: the shard may have moved to others. */
  readonly leaderMissing?: (() => void) | undefined;
}

interface LeaderWaiter {
  readonly resolve: (service: ShardService) => void;
  readonly reject: (error: ThemisError) => void;
  readonly deadline: RunDeadline;
}

/** Maximum pause between two rounds of probes, in milliseconds. */
const pauseMsMax = 32;

export class ShardLeader {
  readonly #deps: ShardLeaderDeps;
  readonly #hold: EventLoopHold;
  readonly #waiters = new Set<LeaderWaiter>();
  /** The node that answered last, or that an error named. */
  #leader: ShardService | null = null;
  #isNamed = false;
  #isSearching = false;
  /** Why a node did not answer the last search. */
  #probeFailure: ThemisError | null = null;
  #calls = 0;
  #isClosed = false;

  constructor(deps: ShardLeaderDeps) {
    const { timers, hold } = deps;
    this.#deps = deps;
    this.#hold = new EventLoopHold({ timers, hold, isAsked: () => this.#calls > 0 });
  }

  get group(): number {
    return this.#deps.group;
  }

  get services(): readonly ShardService[] {
    return this.#deps.services();
  }

  /** The last known leader; a local node that leads takes precedence. */
  get current(): ShardService | null {
    const served = this.served ?? this.services.find(({ version }) => version !== null);
    return served ?? this.#leader;
  }

  /** The node that answered last, if it is in this process and still has the leader role. */
  get served(): ShardService | null {
    const leader = this.#leader;
    return leader !== null && leader.version !== null ? leader : null;
  }

  /** Calls the current leader without waiting. Throws THEMIS_UNAVAILABLE when there is none. */
  callNow<T>(work: (service: ShardService) => T): T {
    const { current } = this;
    try {
      if (current !== null) return work(current);
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_NOT_LEADER')) throw error;
    }
    const message = `Group ${this.group} has no leader now; retry, or use a call that waits for one.`;
    throw new ThemisError('THEMIS_UNAVAILABLE', message);
  }

  /** Keeps the process alive until the matching call of `answered`. */
  asked(): void {
    this.#calls++;
    this.#hold.keep();
  }

  answered(): void {
    assert(this.#calls > 0, 'a call that is answered was counted');
    this.#calls--;
  }

  /** Resolves when a leader has answered an empty read. */
  async whenFound(): Promise<void> {
    await this.call((service) => service.getMany([], { kind: 'newest' }));
  }

  /** Calls the leader, and the next one when it has lost its leadership before the answer. */
  async call<T>(work: (service: ShardService) => Promise<T>): Promise<T> {
    this.asked();
    try {
      const known = this.#leader;
      if (known !== null) {
        try {
          return await work(known);
        } catch (error) {
          if (!this.isLost(known, error)) throw error;
        }
      }
      return await this.#callNext(work);
    } finally {
      this.answered();
    }
  }

  /**
   * Whether another node may answer the failed call; if so, this node is no longer the leader here.
   */
  isLost(service: ShardService, error: unknown): boolean {
    if (!isLeaderLost(error)) return false;
    if (this.#leader !== service) return true;
    const { leader } = error.hints;
    const named = this.services.find(({ node }) => node === leader && node !== service.node);
    // Follows one hint only: it may have come from a node that is cut off.
    this.#leader = this.#isNamed ? null : (named ?? null);
    this.#isNamed = this.#leader !== null;
    return true;
  }

  /** Waits, in milliseconds, before the leader is asked again. */
  pause(pauseMs: number): Promise<void> {
    return pause(this.#deps.timers, pauseMs);
  }

  close(): void {
    this.#isClosed = true;
    this.#hold.release();
    for (const { reject, deadline } of this.#waiters) {
      deadline.cancel();
      reject(closed());
    }
    this.#waiters.clear();
  }

  async #callNext<T>(work: (service: ShardService) => Promise<T>): Promise<T> {
    const deadline = new RunDeadline(this.#deps.timers, this.#deps.leaderWaitMs);
    try {
      for (;;) {
        const service = this.#leader ?? (await this.#found());
        try {
          return await work(service);
        } catch (error) {
          if (!this.isLost(service, error)) throw error;
          if (this.#isClosed) throw closed();
          if (deadline.isPassed) throw this.#unavailable(error);
        }
      }
    } finally {
      deadline.cancel();
    }
  }

  #found(): Promise<ShardService> {
    if (this.#isClosed) return Promise.reject(closed());
    return new Promise((resolve, reject) => {
      const { timers, leaderWaitMs } = this.#deps;
      const deadline = new RunDeadline(timers, leaderWaitMs, () => {
        this.#waiters.delete(waiter);
        reject(this.#unavailable());
      });
      const waiter = { resolve, reject, deadline };
      this.#waiters.add(waiter);
      if (!this.#isSearching) void this.#search();
    });
  }

  /** Probes each node with an empty read at the newest version, which only a leader answers. */
  async #search(): Promise<void> {
    assert(!this.#isSearching, 'one search runs at a time');
    this.#isSearching = true;
    /** Nodes with a pending probe; some answer late or never. */
    const asked = new Set<ShardService>();
    for (let pauseMs = 1; this.#waiters.size > 0; pauseMs = Math.min(2 * pauseMs, pauseMsMax)) {
      for (const service of this.services) {
        if (asked.has(service)) continue;
        asked.add(service);
        service.getMany([], { kind: 'newest' }).then(
          () => {
            asked.delete(service);
            this.#leads(service);
          },
          (error: unknown) => {
            asked.delete(service);
            if (isThemisError(error, 'THEMIS_UNAVAILABLE')) this.#probeFailure = error;
          },
        );
      }
      await this.pause(pauseMs);
      if (pauseMs === pauseMsMax && this.#waiters.size > 0) this.#deps.leaderMissing?.();
    }
    this.#isSearching = false;
  }

  #leads(service: ShardService): void {
    this.#leader = service;
    this.#isNamed = false;
    this.#probeFailure = null;
    for (const { resolve, deadline } of this.#waiters) {
      deadline.cancel();
      resolve(service);
    }
    this.#waiters.clear();
  }

  #unavailable(cause: unknown = this.#probeFailure): ThemisError {
    const nodes = this.services.map(({ node }) => node).join(', ');
    const why = this.#probeFailure === null ? '' : ` ${this.#probeFailure.message}`;
    return new ThemisError(
      'THEMIS_UNAVAILABLE',
      `Group ${this.group} has no leader that answers (asked: nodes ${nodes}); a majority that ` +
        `agrees is needed.${why} Nothing was done; retry, or bring nodes back.`,
      cause,
    );
  }
}

/** Whether another node may answer the call that failed with this error. */
export function isLeaderLost(error: unknown): error is ThemisError {
  return isThemisError(error, 'THEMIS_UNAVAILABLE') || isThemisError(error, 'THEMIS_NOT_LEADER');
}

function closed(): ThemisError {
  return new ThemisError('THEMIS_CLOSED', 'The database is closing; open it again.');
}
