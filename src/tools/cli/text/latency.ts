/** Latencies of many operations in constant memory: an HDR histogram with three digits. */
import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';

const nsPerMs = 1e6;

export class LatencyRecorder {
  readonly #histogram: RecordableHistogram = createHistogram({ figures: 3 });

  record(ms: number): void {
    this.#histogram.record(Math.max(1, Math.round(ms * nsPerMs)));
  }

  /** All zero when nothing was recorded. */
  summary() {
    const { count } = this.#histogram;
    const at = (percentile: number): number =>
      count === 0 ? 0 : this.#histogram.percentile(percentile) / nsPerMs;
    return { count, p50Ms: at(50), p99Ms: at(99) };
  }
}
