/**
 * Numbers for the large values that a node writes. They are unique within a shard even if the
 * clock goes back, because its leader starts above the highest number that the shard names.
 *
 *   | milliseconds since 2020 (41 bits) | node (8 bits) | count (4 bits) |
 */
import { assert } from '../../../runtime/base/index.js';
import type { Clock } from '../../../runtime/io/index.js';
import type { BlobNames } from '../../../storage/blob/index.js';

const epochMs = Date.UTC(2020, 0);
const countsPerMs = 16;
const namesPerMs = 256 * countsPerMs;

export class ValueNames implements BlobNames {
  readonly nonce: Uint8Array;
  readonly #clock: Clock;
  readonly #node: number;
  #ms = 0;
  #count = 0;

  constructor(clock: Clock, node: number, nonce: Uint8Array) {
    this.#clock = clock;
    this.#node = node;
    this.nonce = nonce;
  }

  /** All later numbers are above `blob`. */
  raiseAbove(blob: number): void {
    this.#raise(Math.floor(blob / namesPerMs) + 1);
  }

  next(): number {
    this.#raise(Math.floor(this.#clock.wallMs()) - epochMs);
    if (this.#count === countsPerMs) this.#raise(this.#ms + 1);
    const name = this.#ms * namesPerMs + this.#node * countsPerMs + this.#count;
    this.#count += 1;
    assert(Number.isSafeInteger(name) && name > 0, 'numbers last until 2089');
    return name;
  }

  #raise(ms: number): void {
    if (ms <= this.#ms) return;
    this.#ms = ms;
    this.#count = 0;
  }
}
