/**
 * The delay of the main event loop, measured in native code by a timer that should fire every few
 * milliseconds.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';

/** Period of the timer; it is subtracted from each measurement. */
const resolutionMs = 5;
const nanosecondsPerSecond = 1e9;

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
>;

/** Measures the event loop of this thread. */
export function monitorEventLoop(): DelaySource {
  return monitorEventLoopDelay({ resolution: resolutionMs });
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

  constructor(source: DelaySource) {
    this.#source = source;
    this.#source.enable();
  }

  sample(): DelaySample {
    const source = this.#source;
    const count = source.count;
    const quantiles = ['0.5', '0.9', '0.99', '0.999'].map((quantile) => ({
      quantile,
      seconds: count === 0 ? 0 : delaySeconds(source.percentile(Number(quantile) * 100)),
    }));
    const maxSeconds = count === 0 ? 0 : delaySeconds(source.max);
    if (count > 0) this.#sumSeconds += delaySeconds(source.mean) * count;
    this.#count += count;
    source.reset();
    return { quantiles, maxSeconds, count: this.#count, sumSeconds: this.#sumSeconds };
  }

  stop(): void {
    this.#source.disable();
  }
}

function delaySeconds(nanoseconds: number): number {
  return Math.max(0, nanoseconds / nanosecondsPerSecond - resolutionMs / 1000);
}
