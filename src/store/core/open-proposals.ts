/** The callbacks of proposed, unsettled writes by log index, in two circular arrays. */

export type Resolve = () => void;
export type Reject = (error: unknown) => void;

export class OpenProposals {
  #mask = 1023;
  #resolve: (Resolve | undefined)[] = new Array(1024);
  #reject: (Reject | undefined)[] = new Array(1024);
  #first: number;
  #next: number;

  constructor(nextIndex: number) {
    this.#first = nextIndex;
    this.#next = nextIndex;
  }

  get size(): number {
    return this.#next - this.#first;
  }

  /** Indexes may have gaps: entries of other kinds or other leaders have no waiting writer. */
  add(index: number, resolve: Resolve, reject: Reject): void {
    if (index !== this.#next) this.#skipTo(index);
    if (this.size > this.#mask) this.#grow();
    const at = this.#next++ % (this.#mask + 1);
    this.#resolve[at] = resolve;
    this.#reject[at] = reject;
  }

  resolveUpTo(index: number): void {
    while (this.#first <= index && this.#first < this.#next) {
      const at = this.#first++ % (this.#mask + 1);
      const resolve = this.#resolve[at];
      this.#resolve[at] = undefined;
      this.#reject[at] = undefined;
      resolve?.();
    }
  }

  rejectAll(errorOf: (index: number) => unknown): void {
    while (this.#first < this.#next) {
      const index = this.#first++;
      const at = index % (this.#mask + 1);
      const reject = this.#reject[at];
      this.#resolve[at] = undefined;
      this.#reject[at] = undefined;
      reject?.(errorOf(index));
    }
  }

  #skipTo(index: number): void {
    if (this.size <= 0) {
      this.#first = index;
      this.#next = index;
    }
    for (; this.#next < index; this.#next++) if (this.size > this.#mask) this.#grow();
  }

  #grow(): void {
    const size = (this.#mask + 1) * 2;
    const resolve: (Resolve | undefined)[] = new Array(size);
    const reject: (Reject | undefined)[] = new Array(size);
    for (let index = this.#first; index < this.#next; index++) {
      resolve[index % size] = this.#resolve[index % (this.#mask + 1)];
      reject[index % size] = this.#reject[index % (this.#mask + 1)];
    }
    this.#mask = size - 1;
    this.#resolve = resolve;
    this.#reject = reject;
  }
}
