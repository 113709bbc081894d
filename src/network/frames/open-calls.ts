/**
 * The calls that wait for their answers, by number. A Map would replace its table every few calls,
 * and each replaced table points to the next: once V8 has promoted one table, each scavenge must
 * copy all later calls, which stops the event loop for milliseconds.
 */

const slotsMin = 64;

/** Invariant: each call is in its slot or in `#overtaken`, never both; `#size` counts them. */
export class OpenCalls<Call extends { readonly number: number }> {
  /** Indexed by call number modulo the length, which is a power of two. */
  #slots: (Call | undefined)[] = new Array(slotsMin).fill(undefined);
  /** Long-running calls, such as a watch's, whose slot a later call has taken. */
  readonly #overtaken = new Map<number, Call>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(number: number): Call | undefined {
    const call = this.#slots[number & (this.#slots.length - 1)];
    return call?.number === number ? call : this.#overtaken.get(number);
  }

  /** The caller ensures that no open call has the same number. */
  add(call: Call): void {
    if (++this.#size > this.#slots.length) this.#resize(4 * this.#slots.length);
    this.#place(call);
  }

  take(number: number): Call | undefined {
    const call = this.get(number);
    if (call === undefined) return undefined;
    const at = number & (this.#slots.length - 1);
    if (this.#slots[at] === call) this.#slots[at] = undefined;
    else this.#overtaken.delete(number);
    this.#size--;
    return call;
  }

  /** Oldest first; numbers count modulo 2^32 up to `newest`. */
  all(newest: number): Call[] {
    const ageOf = ({ number }: Call): number => (newest - number) >>> 0;
    const placed = this.#slots.filter((call) => call !== undefined);
    return [...this.#overtaken.values(), ...placed].sort((a, b) => ageOf(b) - ageOf(a));
  }

  #place(call: Call): void {
    const at = call.number & (this.#slots.length - 1);
    const before = this.#slots[at];
    if (before !== undefined) this.#overtaken.set(before.number, before);
    this.#slots[at] = call;
  }

  #resize(length: number): void {
    const before = this.#slots;
    this.#slots = new Array(length).fill(undefined);
    for (const call of before) if (call !== undefined) this.#place(call);
  }
}
