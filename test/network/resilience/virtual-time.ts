/** A clock that tests move, and promises that settle on the way. */
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

export class VirtualTime {
  readonly clock = new ManualClock();
  readonly timers = memoryTimers(this.clock);
  /** The working time of the event loop, which a test raises. */
  workedMs = 0;
  readonly busyMs = (): number => this.workedMs;

  /** Resolves or rejects like `work`, after moving on from alarm to alarm until it settles. */
  async until<T>(work: Promise<T>): Promise<T> {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    work.then(settle, settle);
    for (;;) {
      await drainPromises();
      const nextMs = this.clock.nextAlarmMs();
      if (isSettled || nextMs === null) break;
      this.clock.advance(nextMs - this.clock.monotonicMs());
    }
    if (!isSettled) throw new TypeError('nothing moves any more, and the work is not done');
    return work;
  }

  async pass(durationMs: number): Promise<void> {
    const endMs = this.clock.monotonicMs() + durationMs;
    for (;;) {
      await drainPromises();
      const nextMs = Math.min(this.clock.nextAlarmMs() ?? endMs, endMs);
      if (nextMs === endMs) break;
      this.clock.advance(nextMs - this.clock.monotonicMs());
    }
    this.clock.advance(endMs - this.clock.monotonicMs());
    await drainPromises();
  }

  after(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.timers.after(delayMs, resolve));
  }
}

function drainPromises(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
