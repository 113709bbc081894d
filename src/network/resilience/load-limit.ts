/**
 * Sheds load at the caller when a peer is saturated. A queue has no limit until it has kept growing
 * for half a second, so bursts and deep pipelines pass. From then on it admits as many calls as the
 * peer answers within a short wait (Little's law), until a second passes without a refusal. If
 * calls stay slow under that limit, a DepthProbe checks whether the link is the cause.
 */
import { ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Clock } from '../../runtime/io/index.js';
import type { Counter } from '../../runtime/telemetry/index.js';
import { DepthProbe } from './depth-probe.js';
import { QueueTrend } from './queue-trend.js';

export interface LoadLimitDeps {
  /** Describes the queue's calls in messages, such as `Writes to shard 1`. */
  readonly name: string;
  readonly clock: Clock;
  /**
   * The trend over all of the caller's queues. A fixed number of calls may collect in the slowest
   * queue, which must not count as overload.
   */
  readonly all: QueueTrend;
  readonly refusals: Counter;
  /** Called when a call enters the empty queue. */
  readonly busy: () => void;
}

interface Overload {
  /** Answers per millisecond, smoothed. */
  readonly capacity: number;
  /** The limit: the number of calls that the peer answers within the allowed wait. */
  readonly calls: number;
  readonly probe: DepthProbe;
  /**
   * One rejected promise for all refusals of an interval. A stack trace, a throw or an unhandled
   * rejection would each cost more than the refused call.
   */
  readonly refusal: Promise<never>;
}

/** Weight of a slower sample in the moving average `usualMs`. A faster sample counts at once. */
const riseShare = 1 / 16;
/**
 * Weights of an interval's rate in the moving average of the capacity. A lower limit causes smaller
 * batches and so a lower rate, which must not lower the limit again at once.
 */
const capacityShares = { higher: 1 / 8, lower: 1 / 64 };
/** Factor by which `#ordinaryMs` moves toward each interval's wait; it converges to the median. */
const ordinaryStep = 1.05;
/** The allowed wait under overload, as a multiple of `#ordinaryMs`: larger batches are cheaper. */
const ordinaryWaits = 2.5;

export class LoadLimit {
  readonly #deps: LoadLimitDeps;
  readonly #own = new QueueTrend();
  #overload: Overload | null = null;
  #refusedMs = 0;
  #judgedAnswers = -1;
  /** When a call entered the empty queue; null after the next answer. */
  #busyMs: number | null = null;
  #usualMs: number | null = null;
  /** The median wait while the queue is not overloaded. */
  #ordinaryMs: number | null = null;

  constructor(deps: LoadLimitDeps) {
    this.#deps = deps;
  }

  /** Calls without an answer. */
  get open(): number {
    return this.#own.open;
  }

  get answers(): number {
    return this.#own.answers;
  }

  /** The latency of a call that finds the queue empty. */
  get usualMs(): number {
    return this.#usualMs ?? 0;
  }

  /**
   * Returns null if another call may begin, and otherwise a promise rejected with
   * THEMIS_OVERLOADED. With `mayRefuse` false, it only updates the state and returns null.
   */
  refusal(mayRefuse = true): Promise<never> | null {
    // Only answers change the verdict, so the calls of one burst share a reading of the clock.
    if (this.#overload === null && this.#own.answers === this.#judgedAnswers) return null;
    this.#judgedAnswers = this.#own.answers;
    const { clock, all, refusals } = this.#deps;
    const nowMs = clock.monotonicMs();
    const longMs = this.#longMs;
    all.advance(nowMs, longMs);
    if (this.#own.advance(nowMs, longMs)) this.#adjust(nowMs);
    if (this.#overload === null || this.#own.open < callsMaxOf(this.#overload)) return null;
    this.#refusedMs = nowMs;
    if (!mayRefuse) return null;
    refusals.inc();
    return this.#overload.refusal;
  }

  began(): void {
    const { clock, all, busy } = this.#deps;
    all.began();
    this.#own.began();
    const [overload, { open }] = [this.#overload, this.#own];
    if (overload !== null && !overload.probe.isTiming && open === callsMaxOf(overload)) {
      overload.probe.time(clock.monotonicMs(), open);
    }
    if (open > 1) return;
    // Take no sample under overload: a whole batch enters the empty queue, and its latency would
    // raise the limit.
    this.#busyMs = this.#overload === null ? clock.monotonicMs() : null;
    busy();
  }

  /** Must be called once for each `began`. */
  ended(): void {
    this.#deps.all.ended();
    this.#own.ended();
    if (this.#overload?.probe.answered()) {
      const { probe, calls } = this.#overload;
      // While the capacity sets the limit, that limit corrects a slightly long wait by itself.
      const expectedMs = calls > probe.depth ? this.#longMs : this.#allowedMs;
      probe.judge(this.#deps.clock.monotonicMs(), expectedMs);
    }
    if (this.#busyMs === null) return;
    const tookMs = this.#deps.clock.monotonicMs() - this.#busyMs;
    const usualMs = this.#usualMs ?? tookMs;
    this.#usualMs = Math.min(tookMs, usualMs + (tookMs - usualMs) * riseShare);
    this.#busyMs = null;
  }

  get #longMs(): number {
    return limits.overloadWaitMs + 2 * this.usualMs;
  }

  get #allowedMs(): number {
    const extraMs = ordinaryWaits * (this.#ordinaryMs ?? 0) - 2 * this.usualMs;
    const { overloadedWaitMs, overloadedWaitMsMax } = limits;
    return 2 * this.usualMs + Math.min(Math.max(extraMs, overloadedWaitMs), overloadedWaitMsMax);
  }

  #followOrdinary(): void {
    const { waitMs } = this.#own;
    if (waitMs === null) return;
    const before = this.#ordinaryMs ?? waitMs;
    const next = waitMs > before ? before * ordinaryStep : before / ordinaryStep;
    this.#ordinaryMs = Math.max(this.usualMs, next);
  }

  #adjust(nowMs: number): void {
    const { isGrowing, rate } = this.#own;
    const { all, name } = this.#deps;
    const isSaturated = isGrowing && all.isGrowing;
    const lasts = this.#overload !== null && nowMs - this.#refusedMs < limits.overloadEndsMs;
    const wayMs = lasts ? 0 : (this.#overload?.probe.wayMs ?? 0);
    // Over a slow link the queue is never empty, so only the probe measures the latency.
    if (wayMs > this.usualMs) this.#usualMs = wayMs;
    if (!isSaturated && !lasts) {
      this.#overload = null;
      this.#followOrdinary();
      return;
    }
    const before = this.#overload?.capacity ?? rate;
    const capacity = before + (rate - before) * capacityShares[rate > before ? 'higher' : 'lower'];
    const message =
      `${name} arrive faster than the ${Math.round(capacity * 1000)} a second that are answered. ` +
      'Nothing was done; await earlier calls, or retry later.';
    const hints = { retryAfterMs: limits.loadIntervalMs };
    const refusal = Promise.reject(new ThemisError('THEMIS_OVERLOADED', message, undefined, hints));
    refusal.catch(() => undefined); // Refused callers get it.
    this.#overload = {
      capacity,
      calls: Math.ceil(capacity * this.#allowedMs),
      probe: this.#overload?.probe ?? new DepthProbe(),
      refusal,
    };
  }
}

function callsMaxOf({ calls, probe }: Overload): number {
  return Math.max(calls, probe.depth);
}
