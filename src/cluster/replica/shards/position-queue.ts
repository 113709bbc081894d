/** The end positions of a ring's records, by index, in a circular buffer. */
export class PositionQueue {
  #mask = 1023;
  #ends = new Uint32Array(1024);
  /** Index of the oldest record, and of the next one. */
  #first: number;
  #next: number;

  constructor(nextIndex: number) {
    this.#first = nextIndex;
    this.#next = nextIndex;
  }

  /** The record of the next index ends at position `end`. */
  push(end: number): void {
    if (this.#next - this.#first > this.#mask) this.#grow();
    this.#ends[this.#next++ % (this.#mask + 1)] = end;
  }

  /** Removes all records up to `index`, which must be present; returns its end position. */
  takeUpTo(index: number): number {
    this.#first = index + 1;
    return this.#ends[index % (this.#mask + 1)] as number;
  }

  clear(nextIndex: number): void {
    this.#first = nextIndex;
    this.#next = nextIndex;
  }

  #grow(): void {
    const size = (this.#mask + 1) * 2;
    const ends = new Uint32Array(size);
    for (let index = this.#first; index < this.#next; index++) {
      ends[index % size] = this.#ends[index % (this.#mask + 1)] as number;
    }
    this.#mask = size - 1;
    this.#ends = ends;
  }
}
