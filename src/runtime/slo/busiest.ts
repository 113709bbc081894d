/** Finds the names with the most calls, from samples and in bounded memory. */
import { limits } from '../config/index.ts';

export interface CallRates {
  readonly readsPerSecond: number;
  /** Transactions included. */
  readonly writesPerSecond: number;
}

interface NameCounts {
  samples: number;
  reads: number;
  writes: number;
}

/** Rates over a shorter time are noise. */
const spanMsMin = 1_000;

/**
 * Counts in two periods, so that old load fades. A full period drops its less frequent half, which
 * keeps every name that recurs between two such drops more often than the median.
 *
 * Invariant: each period has at most `busiestCountedMax` names.
 */
export class Busiest {
  #current = new Map<string, NameCounts>();
  #previous = new Map<string, NameCounts>();
  readonly #beganMs: number;
  /** The start of the current period. */
  #sinceMs: number;

  constructor(nowMs: number) {
    this.#beganMs = nowMs;
    this.#sinceMs = nowMs;
  }

  /** Adds one sample that stands for `calls` calls. */
  add(name: string, isWrite: boolean, calls: number, nowMs: number): void {
    this.#rotate(nowMs);
    let counts = this.#current.get(name);
    if (counts === undefined) {
      if (this.#current.size === limits.busiestCountedMax) this.#dropHalf();
      counts = { samples: 0, reads: 0, writes: 0 };
      this.#current.set(name, counts);
    }
    counts.samples++;
    if (isWrite) counts.writes += calls;
    else counts.reads += calls;
  }

  list(nowMs: number): [string, CallRates][] {
    this.#rotate(nowMs);
    const fromMs = Math.max(this.#beganMs, this.#sinceMs - limits.busiestPeriodMs);
    const seconds = Math.max(spanMsMin, nowMs - fromMs) / 1000;
    const names = new Set([...this.#previous.keys(), ...this.#current.keys()]);
    const rates = [...names].flatMap((name): [string, CallRates][] => {
      const sum = (field: keyof NameCounts): number => {
        return (this.#previous.get(name)?.[field] ?? 0) + (this.#current.get(name)?.[field] ?? 0);
      };
      if (sum('samples') < limits.busiestSamplesMin) return [];
      const [reads, writes] = [sum('reads') / seconds, sum('writes') / seconds];
      return [[name, { readsPerSecond: reads, writesPerSecond: writes }]];
    });
    return busiestOf(rates);
  }

  #rotate(nowMs: number): void {
    const periods = Math.floor((nowMs - this.#sinceMs) / limits.busiestPeriodMs);
    if (periods < 1) return;
    this.#previous = periods === 1 ? this.#current : new Map();
    this.#current = new Map();
    this.#sinceMs += periods * limits.busiestPeriodMs;
  }

  /** Among equals the older names go, so that a newcomer gets time to recur. */
  #dropHalf(): void {
    const rising = [...this.#current].sort(([, a], [, b]) => a.samples - b.samples);
    this.#current = new Map(rising.slice(rising.length / 2));
  }
}

/** Adds up the rates of equal names, and returns the highest ones first. */
export function busiestOf(all: Iterable<readonly [string, CallRates]>): [string, CallRates][] {
  const sums = new Map<string, CallRates>();
  for (const [name, { readsPerSecond, writesPerSecond }] of all) {
    const before = sums.get(name);
    sums.set(name, {
      readsPerSecond: readsPerSecond + (before?.readsPerSecond ?? 0),
      writesPerSecond: writesPerSecond + (before?.writesPerSecond ?? 0),
    });
  }
  const total = (rates: CallRates): number => rates.readsPerSecond + rates.writesPerSecond;
  return [...sums].sort(([, a], [, b]) => total(b) - total(a)).slice(0, limits.busiestListedMax);
}
