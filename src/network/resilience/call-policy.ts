/**
 * The retry policy of one process towards one cluster. All its calls share the budget and the
 * breakers, whether they go to the leader of a shard or to any replica.
 */

import { limits } from '../../runtime/config/index.ts';
import {
  type Clock,
  type RandomStream,
  type Runtime,
  retryDelayMs,
  type Timers,
} from '../../runtime/io/index.ts';
import type { MetricsArena } from '../../runtime/telemetry/index.ts';
import { Breakers } from './breaker.ts';
import { type CallMetrics, defineCallMetrics } from './call-metrics.ts';
import { LoadLimit, QueueTrend } from './load-limit.ts';

export interface CallPolicyDeps extends Omit<Runtime, 'keepAlive'> {
  readonly arena: MetricsArena;
}

export class CallPolicy {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly metrics: CallMetrics;
  readonly breakers: Breakers;
  readonly #random: RandomStream;
  readonly #budget: RetryBudget;
  readonly #allQueues = new QueueTrend();

  constructor({ clock, timers, random, arena }: CallPolicyDeps) {
    this.clock = clock;
    this.timers = timers;
    this.metrics = defineCallMetrics(arena);
    this.breakers = new Breakers(clock, this.metrics);
    this.#random = random.stream('retries');
    this.#budget = new RetryBudget(clock);
  }

  /** Counts a call, not its retries. */
  countCall(): void {
    this.#budget.countCall();
  }

  /** Takes one retry or hedge from the budget; false when it is used up. */
  takeBudget(): boolean {
    const isLeft = this.#budget.take();
    if (!isLeft) this.metrics.budgetRefusals.inc();
    return isLeft;
  }

  /** The pause before a retry at any peer, in milliseconds. The first retry is number 0. */
  peerPauseMs(retry: number): number {
    return retryDelayMs(this.#random, retry);
  }

  /**
   * The pause before a retry at a leader. Only one node can answer, so a retry after a failure of
   * that node is postponed, not dropped, when the budget is used up. Redirects cost no budget.
   */
  leaderPauseMs(retry: number, hasNodeFailed: boolean): number {
    if (hasNodeFailed && !this.takeBudget()) return this.jittered(limits.unbudgetedRetryMs);
    const { leaderRetryMs, leaderRetryMsMax } = limits;
    return Math.ceil(retryDelayMs(this.#random, retry, leaderRetryMs, leaderRetryMsMax));
  }

  /** Whole milliseconds between half of `pauseMs` and all of it. */
  jittered(pauseMs: number): number {
    return Math.ceil((pauseMs * (1 + this.#random.float())) / 2);
  }

  /** Creates the overload limit of one queue. `busy` is called when the queue stops being empty. */
  newLimit(name: string, busy: () => void): LoadLimit {
    const { clock, metrics } = this;
    return new LoadLimit({
      name,
      clock,
      busy,
      all: this.#allQueues,
      refusals: metrics.overloadRefusals,
    });
  }
}

const slotMs = limits.retryWindowMs / limits.retryWindowSlots;

/** The clock is read once per this many calls. At worst, calls leave the window early. */
const callsPerReading = 16;

interface Slot {
  calls: number;
  extras: number;
}

/**
 * Retries and hedges share a budget, so that they cannot multiply the load on struggling peers: at
 * most a tenth of the calls within ten seconds, plus a reserve for clients that call rarely.
 */
export class RetryBudget {
  readonly #clock: Clock;
  readonly #slots: readonly Slot[] = Array.from({ length: limits.retryWindowSlots }, () => ({
    calls: 0,
    extras: 0,
  }));
  #calls = 0;
  #extras = 0;
  #newest = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts a call, not its retries. */
  countCall(): void {
    const isDue = this.#calls % callsPerReading === 0;
    (isDue ? this.#slot() : (this.#slots[this.#newest % this.#slots.length] as Slot)).calls++;
    this.#calls++;
  }

  /** Takes one retry or hedge from the budget; false when it is used up. */
  take(): boolean {
    const slot = this.#slot();
    const most = limits.retryReserve + (limits.retryPercent * this.#calls) / 100;
    if (this.#extras + 1 > most) return false;
    slot.extras++;
    this.#extras++;
    return true;
  }

  /** Returns the current slot, and clears those that left the window. */
  #slot(): Slot {
    const slots = this.#slots;
    const now = Math.floor(this.#clock.monotonicMs() / slotMs);
    const passed = Math.min(now - this.#newest, slots.length);
    for (let i = 0; i < passed; i++) {
      const slot = slots[(now - i) % slots.length] as Slot;
      this.#calls -= slot.calls;
      this.#extras -= slot.extras;
      slot.calls = 0;
      slot.extras = 0;
    }
    this.#newest = now;
    return slots[now % slots.length] as Slot;
  }
}
