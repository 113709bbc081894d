/**
 * The delay of the main event loop, measured in native code by a timer that should fire every few
 * milliseconds.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { type Clock, nodeClock } from '../../../runtime/io/index.ts';

/** Period of the timer; it is subtracted from each measurement. */
const resolutionMs = 5;
const nanosecondsPerSecond = 1e9;
/** Relative rounding error of the histogram, which keeps three digits of each value. */
const roundedShare = 0.002;

/** Quantiles and maximum cover the time since the last sample; count and sum are cumulative. */
export interface DelaySample {
  readonly quantiles: readonly { readonly quantile: string; readonly seconds: number }[];
  readonly maxSeconds: number;
  readonly count: number;
  readonly sumSeconds: number;
}

export type DelaySource = Pick<
  ReturnType<typeof monitorEventLoopDelay>,
  'enable' | 'disable' | 'reset' | 'percentile' | 'max' | 'mean' | 'count'
> & {
  /** Absent where time is simulated. */
  readonly monotonicMs?: () => number;
};

/** Measures the event loop of this thread. */
export function monitorEventLoop(clock: Pick<Clock, 'monotonicMs'> = nodeClock()): DelaySource {
  const histogram = monitorEventLoopDelay({ resolution: resolutionMs });
  return Object.assign(histogram, { monotonicMs: () => clock.monotonicMs() });
}

/** A loop without delay, for simulated time. */
export const punctualLoop: DelaySource = {
  enable: () => true,
  disable: () => true,
  reset: () => undefined,
  percentile: () => 0,
  max: 0,
  mean: 0,
  count: 0,
};

export class EventLoopDelay {
  readonly #source: DelaySource;
  #count = 0;
  #sumSeconds = 0;
  #sinceMs: number;

  constructor(source: DelaySource) {
    this.#source = source;
    this.#source.enable();
    this.#sinceMs = source.monotonicMs?.() ?? 0;
  }

  sample(): DelaySample {
    const source = this.#source;
    const count = source.count;
    const quantiles = ['0.5', '0.9', '0.99', '0.999'].map((quantile) => ({
      quantile,
      seconds: count === 0 ? 0 : delaySeconds(source.percentile(Number(quantile) * 100)),
    }));
    const maxSeconds = Math.max(count === 0 ? 0 : delaySeconds(source.max), this.#unseenSeconds());
    if (count > 0) this.#sumSeconds += delaySeconds(source.mean) * count;
    this.#count += count;
    source.reset();
    return { quantiles, maxSeconds, count: this.#count, sumSeconds: this.#sumSeconds };
  }

  /**
   * The histogram loses the period in which it is reset. A stall next to a sample therefore shows
   * only as elapsed time that the recorded periods do not account for.
   */
  #unseenSeconds(): number {
    const { count, mean, monotonicMs } = this.#source;
    const nowMs = monotonicMs?.() ?? 0;
    const seenMs = count === 0 ? 0 : (mean * count * 1000) / nanosecondsPerSecond;
    const unseenMs = nowMs - this.#sinceMs - seenMs * (1 + roundedShare) - 2 * resolutionMs;
    this.#sinceMs = nowMs;
    return Math.max(0, unseenMs / 1000);
  }

  stop(): void {
    this.#source.disable();
  }
}

function delaySeconds(nanoseconds: number): number {
  return Math.max(0, nanoseconds / nanosecondsPerSecond - resolutionMs / 1000);
}
