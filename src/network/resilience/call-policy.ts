/**
 * The retry policy of one process towards one cluster. All its calls share the budget and the
 * breakers, whether they go to the leader of a shard or to any replica.
 */
import { limits } from '../../runtime/config/index.js';
import type { Clock, RandomStream, Runtime, Timers } from '../../runtime/io/index.js';
import { retryDelayMs } from '../../runtime/io/index.js';
import type { MetricsArena } from '../../runtime/telemetry/index.js';
import { Breakers } from './breakers.js';
import { type CallMetrics, defineCallMetrics } from './call-metrics.js';
import { LoadLimit } from './load-limit.js';
import { QueueTrend } from './queue-trend.js';
import { RetryBudget } from './retry-budget.js';

export interface CallPolicyDeps extends Omit<Runtime, 'hold'> {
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
