/**
 * Large values that were written or located within `unnamedValueMs`. They are no garbage yet,
 * because a write may be about to refer to them.
 */
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';

export class RecentValues {
  readonly #clock: Clock;
  /** Oldest first. */
  readonly #touchedMs = new Map<number, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  touch(value: number): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [oldest, touchedMs] of this.#touchedMs) {
      if (nowMs - touchedMs <= limits.unnamedValueMs) break;
      this.#touchedMs.delete(oldest);
    }
    this.#touchedMs.delete(value);
    this.#touchedMs.set(value, nowMs);
  }

  has(value: number): boolean {
    const touchedMs = this.#touchedMs.get(value) ?? Number.NEGATIVE_INFINITY;
    return this.#clock.monotonicMs() - touchedMs <= limits.unnamedValueMs;
  }

  /** Whether `has` is true by a use at or after this monotonic time. */
  hasSince(value: number, sinceMs: number): boolean {
    return this.has(value) && (this.#touchedMs.get(value) ?? sinceMs) >= sinceMs;
  }

  get values(): number[] {
    return [...this.#touchedMs.keys()].filter((value) => this.has(value));
  }

  delete(value: number): void {
    this.#touchedMs.delete(value);
  }

  clear(): void {
    this.#touchedMs.clear();
  }
}
