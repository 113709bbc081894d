/**
 * When faults happen. Each has a number and random numbers of its own, so that one that is left out
 * changes nothing about the others: a failing seed is shrunk by leaving out faults.
 */
import type { Random, RandomStream } from '../../src/runtime/io/index.ts';
import type { Scheduler } from './scheduler.ts';

export class FaultPlan {
  readonly #scheduler: Scheduler;
  readonly #random: Random;
  readonly #wanted: ReadonlySet<number> | null;
  #count = 0;
  #isOver = false;

  /** `wanted`: numbers of the faults that happen; null for all. */
  constructor(scheduler: Scheduler, random: Random, wanted: readonly number[] | null) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#wanted = wanted === null ? null : new Set(wanted);
  }

  /** Faults that were due, left out or not; they are numbered from 0. */
  get count(): number {
    return this.#count;
  }

  /** A kind of fault that happens again and again, `meanMs` apart; Infinity: never. */
  every(kind: string, meanMs: number, happen: (draw: RandomStream) => void): void {
    if (meanMs === Number.POSITIVE_INFINITY) return;
    const times = this.#random.stream(`times of ${kind}`);
    let occurrence = 0;
    const plan = () => this.#scheduler.after(times.float() * 2 * meanMs, ring);
    const ring = (): void => {
      if (this.#isOver) return;
      const draw = this.#random.stream(`${kind} ${occurrence++}`);
      const number = this.#count++;
      if (this.#wanted === null || this.#wanted.has(number)) happen(draw);
      plan();
    };
    plan();
  }

  /** No fault happens any more. */
  end(): void {
    this.#isOver = true;
  }
}
