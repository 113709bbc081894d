/** Judges from the recent calls whether background work has to yield. It needs no timer. */
import { limits } from '../config/index.ts';
import type { Clock } from '../io/index.ts';
import type { CallBursts } from './step-meter.ts';

export type LoadLevel = 'idle' | 'busy' | 'slow';

class LoadWindow {
  calls = 0;
  delayedCalls = 0;
  sumMs = 0;
}

export class ForegroundLoad {
  /** Called once in each window while the load is steady. */
  onSteady: () => void = () => undefined;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #bursts: CallBursts;
  #previous = new LoadWindow();
  #current = new LoadWindow();
  #endMs = Number.NEGATIVE_INFINITY;
  /** Windows that ended busy since the last long gap, and the end of the last one. */
  #busyWindows = 0;
  #busyEndMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'monotonicMs'>, bursts: CallBursts) {
    this.#clock = clock;
    this.#bursts = bursts;
  }

  /** Reports `calls` calls that have just ended, and took `ms` each. */
  observe(ms: number, calls: number): void {
    this.#bursts.begin();
    this.#count(ms, calls);
  }

  /** Reports a long call that is under way, such as a stream. */
  markBusy(): void {
    if (this.level === 'idle') this.#count(0, limits.busyCallsMin);
  }

  get level(): LoadLevel {
    this.#slide();
    return this.#judge();
  }

  #judge(): LoadLevel {
    const sum = (field: keyof LoadWindow): number => this.#previous[field] + this.#current[field];
    if (sum('calls') < limits.busyCallsMin && sum('sumMs') < limits.busyCallsMsMin) return 'idle';
    return 100 * sum('delayedCalls') > limits.delayedCallsPercent * sum('calls') ? 'slow' : 'busy';
  }

  #count(ms: number, calls: number): void {
    this.#slide();
    const current = this.#current;
    current.calls += calls;
    current.sumMs += ms * calls;
    if (ms > limits.delayedCallMs) current.delayedCalls += calls;
  }

  #slide(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#endMs) return;
    const isAdjacent = nowMs < this.#endMs + limits.loadWindowMs;
    const wasBusy = this.#current.calls > 0 && this.#judge() !== 'idle';
    if (wasBusy) {
      this.#busyWindows++;
      this.#busyEndMs = this.#endMs;
    }
    if (nowMs - this.#busyEndMs > limits.steadyGapMsMax) this.#busyWindows = 0;
    this.#previous = isAdjacent ? this.#current : new LoadWindow();
    this.#current = new LoadWindow();
    this.#endMs = (isAdjacent ? this.#endMs : nowMs) + limits.loadWindowMs;
    if (wasBusy && this.#busyWindows >= limits.steadyWindowsMin) this.onSteady();
  }
}
