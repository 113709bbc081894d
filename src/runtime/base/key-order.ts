/** A key as bytes, or as a Latin-1 string. */
type OrderedKey = Uint8Array | string;

/**
 * Keeps writes to one key in call order. Some writes are delayed before they propose: a large value
 * goes to the devices first, a compare-and-set reads first. A later write to the same key waits for
 * them; writes to other keys do not. A write with several keys enters them all at once, which rules
 * out deadlock. Costs nothing while no delayed write is in flight.
 */
export class KeyOrder {
  /** The latest write in flight for each key. */
  readonly #last = new Map<string, Promise<void>>();

  get isEmpty(): boolean {
    return this.#last.size === 0;
  }

  /** Resolves when the writes in flight to these keys have ended; null if there are none. */
  before(keys: readonly OrderedKey[]): Promise<unknown> | null {
    if (this.#last.size === 0) return null;
    let waited: Promise<void>[] | null = null;
    for (const key of keys) {
      const last = this.#last.get(nameOf(key));
      if (last === undefined) continue;
      waited ??= [];
      waited.push(last);
    }
    return waited === null ? null : Promise.all(waited);
  }

  /** Registers a write to these keys until `ended` resolves. `ended` must not reject. */
  enter(keys: readonly OrderedKey[], ended: Promise<void>): void {
    const names = keys.map(nameOf);
    for (const name of names) this.#last.set(name, ended);
    void ended.then(() => {
      for (const name of names) if (this.#last.get(name) === ended) this.#last.delete(name);
    });
  }
}

function nameOf(key: OrderedKey): string {
  if (typeof key === 'string') return key;
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1');
}
