/**
 * The calls and returns of one key in real-time order, as a doubly linked list. The search
 * unlinks an operation when it places it, and relinks in reverse order when it backtracks.
 * Unanswered (open) operations have no return; their calls form a separate list.
 *
 * Entry 0 heads the answered list; the entry after the last return heads the open list.
 */
import type { KeyValueOperation } from './key-value-model.ts';

export class EntryList {
  readonly answered: readonly KeyValueOperation[];
  readonly open: readonly KeyValueOperation[];
  readonly #openHead: number;
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /** Index of the operation, among the answered or among the open ones. */
  readonly #index: Int32Array;
  /** The entry of the return; 0 for a return itself, and for an open call. */
  readonly #return: Int32Array;
  readonly #position: Float64Array;

  /** Operations are in the order of their invocations. */
  constructor(operations: readonly KeyValueOperation[]) {
    this.answered = operations.filter(({ outcome }) => outcome.kind === 'answered');
    this.open = operations.filter(({ outcome }) => outcome.kind === 'open');
    this.#openHead = 2 * this.answered.length + 1;
    const size = this.#openHead + 1 + this.open.length;
    // Initially each entry links to its array neighbours. The link after the last entry of each
    // list is never followed.
    this.#next = Int32Array.from({ length: size + 1 }, (_, at) => at + 1);
    this.#previous = Int32Array.from({ length: size + 1 }, (_, at) => at - 1);
    this.#index = new Int32Array(size);
    this.#return = new Int32Array(size);
    this.#position = new Float64Array(size);
    this.#fill();
  }

  #fill(): void {
    const ends = this.answered.flatMap(({ invoked, returned }, index) => [
      { index, position: invoked, isCall: true },
      { index, position: returned, isCall: false },
    ]);
    ends.sort((a, b) => a.position - b.position);
    const calls = new Int32Array(this.answered.length);
    ends.forEach(({ index, position, isCall }, at) => {
      this.#index[at + 1] = index;
      this.#position[at + 1] = position;
      if (isCall) calls[index] = at + 1;
      else this.#return[calls[index] as number] = at + 1;
    });
    this.open.forEach(({ invoked }, index) => {
      this.#index[this.#openHead + 1 + index] = index;
      this.#position[this.#openHead + 1 + index] = invoked;
    });
  }

  /** The first candidate to place next; 0 if there is none. */
  first(): number {
    return this.after(0);
  }

  /**
   * The next candidate: a call that no return precedes. Answered calls come first, so that open
   * calls, which may never have happened, are used only when needed.
   */
  after(entry: number): number {
    const next = this.#next[entry] as number;
    if (entry < this.#openHead) {
      if (this.#isCall(next)) return next;
      return this.#openOrNone(this.#next[this.#openHead] as number);
    }
    return this.#openOrNone(next);
  }

  isOpen(entry: number): boolean {
    return entry > this.#openHead;
  }

  indexOf(entry: number): number {
    return this.#index[entry] as number;
  }

  operationOf(entry: number): KeyValueOperation {
    const list = this.isOpen(entry) ? this.open : this.answered;
    return list[this.indexOf(entry)] as KeyValueOperation;
  }

  lift(entry: number): void {
    this.#unlink(entry);
    if (!this.isOpen(entry)) this.#unlink(this.#return[entry] as number);
  }

  unlift(entry: number): void {
    if (!this.isOpen(entry)) this.#relink(this.#return[entry] as number);
    this.#relink(entry);
  }

  #isCall(entry: number): boolean {
    return (this.#return[entry] as number) !== 0;
  }

  #openOrNone(entry: number): number {
    if (entry > this.#openHead + this.open.length) return 0;
    let first = this.#next[0] as number;
    while (this.#isCall(first)) first = this.#next[first] as number;
    return (this.#position[entry] as number) < (this.#position[first] as number) ? entry : 0;
  }

  #unlink(entry: number): void {
    const next = this.#next[entry] as number;
    const previous = this.#previous[entry] as number;
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  #relink(entry: number): void {
    this.#next[this.#previous[entry] as number] = entry;
    this.#previous[this.#next[entry] as number] = entry;
  }
}
