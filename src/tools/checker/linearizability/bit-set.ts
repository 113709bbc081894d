/**
 * A set of small integers that are added in roughly ascending order, with an incremental hash. A
 * copy omits the leading full words and the trailing empty words, so its size depends on the
 * history's concurrency, not on its length.
 */
export interface BitSetCopy {
  /** Number of full words that were left out at the start. */
  readonly full: number;
  readonly words: Uint32Array;
}

const fullWord = 0xffffffff;

export class BitSet {
  readonly #words: Uint32Array;
  /** All words before are full. */
  #full = 0;
  /** All words from here on are empty. */
  #end = 0;
  #hash = 0;

  constructor(size: number) {
    this.#words = new Uint32Array(Math.ceil(size / 32));
  }

  get hash(): number {
    return this.#hash;
  }

  set(bit: number): void {
    const at = bit >>> 5;
    this.#words[at] = this.#word(at) | (1 << (bit & 31));
    this.#hash ^= spread(bit);
    if (at >= this.#end) this.#end = at + 1;
    while (this.#full < this.#end && this.#word(this.#full) === fullWord) this.#full++;
  }

  clear(bit: number): void {
    const at = bit >>> 5;
    this.#words[at] = this.#word(at) & ~(1 << (bit & 31));
    this.#hash ^= spread(bit);
    if (at < this.#full) this.#full = at;
    while (this.#end > 0 && this.#word(this.#end - 1) === 0) this.#end--;
  }

  copy(): BitSetCopy {
    return { full: this.#full, words: this.#words.slice(this.#full, this.#end) };
  }

  isEqualTo({ full, words }: BitSetCopy): boolean {
    if (full !== this.#full || full + words.length !== Math.max(full, this.#end)) return false;
    return words.every((word, at) => word === this.#word(full + at));
  }

  /** Whether all numbers of the copy are in this set. */
  includes({ full, words }: BitSetCopy): boolean {
    if (this.#full < full) return false;
    return words.every((word, at) => (word & ~this.#word(full + at)) === 0);
  }

  #word(at: number): number {
    return this.#words[at] as number;
  }
}

/** 32 bits for a number, from the finalizer of MurmurHash3. */
function spread(bit: number): number {
  let h = bit + 0x9e3779b9;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}
