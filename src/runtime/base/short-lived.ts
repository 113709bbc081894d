/**
 * A map and a set for what lives only as long as a call.
 *
 * V8 replaces the table of a Map after some deletes, and the discarded table keeps its entries and
 * a pointer to its successor. Once one table is in the old generation, that chain keeps every later
 * entry alive until a full collection. These collections end the chain: they move their entries to
 * a new Map now and then, at a constant cost for each delete.
 *
 * An iteration skips the entries that were deleted since it began, and may miss new ones.
 */

const deletesMin = 64;

export class ShortLivedMap<K, V> {
  #entries = new Map<K, V>();
  #deletes = 0;

  get size(): number {
    return this.#entries.size;
  }

  get(key: K): V | undefined {
    return this.#entries.get(key);
  }

  set(key: K, value: V): void {
    this.#entries.set(key, value);
  }

  delete(key: K): boolean {
    if (!this.#entries.delete(key)) return false;
    if (++this.#deletes >= Math.max(deletesMin, 4 * this.#entries.size)) {
      this.#entries = new Map(this.#entries);
      this.#deletes = 0;
    }
    return true;
  }

  keys(): IteratorObject<K, undefined> {
    return this.#entries.keys().filter((key) => this.#entries.has(key));
  }

  values(): IteratorObject<V, undefined> {
    return this.keys().map((key) => this.#entries.get(key) as V);
  }
}

export class ShortLivedSet<T> extends ShortLivedMap<T, null> {
  add(item: T): void {
    this.set(item, null);
  }

  [Symbol.iterator](): IteratorObject<T, undefined> {
    return this.keys();
  }
}
