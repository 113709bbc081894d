/**
 * A run's events as one hash, so that two runs of a seed can be compared; or as text. Two
 * accumulators of FNV-1a over whole 32-bit words: it is fed with everything, so it must be quick.
 */
const offset = 0x811c9dc5;
const prime = 0x01000193;

export class Trace {
  #low = offset;
  #high = offset ^ 0x5bd1e995;
  readonly #say: ((line: string) => void) | null;

  constructor(say: ((line: string) => void) | null = null) {
    this.#say = say;
  }

  note(nowMs: number, what: string): void {
    this.#mixTime(nowMs);
    for (let i = 0; i < what.length; i++) this.#mix(what.charCodeAt(i));
    this.#tell(nowMs, what);
  }

  /** Records a frequent event; its text is built only when the trace is printed. */
  count(nowMs: number, numbers: readonly number[], text: () => string): void {
    this.#mixTime(nowMs);
    for (const number of numbers) {
      this.#mix(number | 0);
      this.#mix(Math.floor(number / 2 ** 32));
    }
    if (this.#say !== null) this.#tell(nowMs, text());
  }

  get hash(): string {
    const parts = [this.#high, this.#low].map((part) => (part >>> 0).toString(16).padStart(8, '0'));
    return parts.join('');
  }

  #tell(nowMs: number, what: string): void {
    this.#say?.(`${nowMs.toFixed(1).padStart(9)}  ${what}`);
  }

  /** In nanoseconds. */
  #mixTime(nowMs: number): void {
    this.#mix(Math.floor(nowMs));
    this.#mix(Math.floor((nowMs % 1) * 1e6));
  }

  #mix(word: number): void {
    this.#low = Math.imul(this.#low ^ word, prime);
    this.#high = Math.imul(this.#high ^ (word + (this.#low >>> 15)), prime);
  }
}
