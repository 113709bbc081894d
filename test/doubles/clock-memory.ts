/** A clock that only a test or the simulator advances. It fires alarms as it passes them. */
import { assert } from '../../src/runtime/base/index.ts';
import type { Clock, TimerHandle } from '../../src/runtime/io/time/clock.ts';

interface Alarm {
  readonly dueMs: number;
  readonly ring: () => void;
}

/**
 * Invariant: time never passes an alarm without firing it; ties fire in the order they were set.
 */
export class ManualClock implements Clock {
  #nowMs: number;
  #wallOffsetMs: number;
  #alarms: Alarm[] = [];

  constructor(startMs = 0, wallStartMs = 1_700_000_000_000) {
    this.#nowMs = startMs;
    this.#wallOffsetMs = wallStartMs - startMs;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.#nowMs + this.#wallOffsetMs;
  }

  /** Advances both clocks and fires every alarm that falls due, including those set meanwhile. */
  advance(durationMs: number): void {
    assert(durationMs >= 0 && Number.isFinite(durationMs), 'time moves forward');
    const targetMs = this.#nowMs + durationMs;
    for (;;) {
      const next = this.#alarms[0];
      if (next === undefined || next.dueMs > targetMs) break;
      this.#alarms.shift();
      this.#nowMs = Math.max(this.#nowMs, next.dueMs);
      next.ring();
    }
    // An alarm may itself have moved the clock further.
    this.#nowMs = Math.max(this.#nowMs, targetMs);
  }

  /** Lets wall time jump, forwards or backwards; alarms and monotonic time stay. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  /** Monotonic time of the next alarm, or null. */
  nextAlarmMs(): number | null {
    return this.#alarms[0]?.dueMs ?? null;
  }

  /** Calls `ring` once, when the clock reaches the given monotonic time. */
  alarmAt(dueMs: number, ring: () => void): TimerHandle {
    const alarm: Alarm = { dueMs, ring };
    const later = this.#alarms.findIndex((other) => other.dueMs > dueMs);
    if (later === -1) this.#alarms.push(alarm);
    else this.#alarms.splice(later, 0, alarm);
    return {
      cancel: () => {
        this.#alarms = this.#alarms.filter((other) => other !== alarm);
      },
    };
  }
}
