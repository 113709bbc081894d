/**
 * A set of short-lived objects. With a `Set`, tables that V8 has outgrown keep deleted calls alive
 * until they reach the old generation, which more than doubles the collector's work for a call.
 */
export interface Listed {
  /** The item's index in its roster; -1 if it is in none. An item is in one roster at most. */
  place: number;
}

export class Roster<T extends Listed> {
  readonly #items: T[] = [];

  get size(): number {
    return this.#items.length;
  }

  add(item: T): void {
    item.place = this.#items.push(item) - 1;
  }

  delete(item: T): void {
    if (item.place < 0) return;
    const last = this.#items.pop() as T;
    if (last !== item) this.#items[item.place] = last;
    last.place = item.place;
    item.place = -1;
  }

  /** Returns a copy, so the caller may delete items while it iterates. */
  where(isWanted: (item: T) => boolean): T[] {
    return this.#items.filter(isWanted);
  }
}
