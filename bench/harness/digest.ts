/**
 * A hash of the data that a workload read. It keeps the work from being optimised away, and shows
 * that contestants did the same work. It does not depend on the order of concurrent replies.
 */
import { mix32 } from './random.ts';

export class Digest {
  #sum = 0;
  #items = 0;

  get items(): number {
    return this.#items;
  }

  /** Adds one request and its result. */
  add(key: number, result: number): void {
    this.#sum = (this.#sum + mix32(mix32(key) ^ result)) >>> 0;
    this.#items += 1;
  }

  hex(): string {
    return this.#items === 0 ? '-' : this.#sum.toString(16).padStart(8, '0');
  }
}
