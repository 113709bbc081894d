/**
 * A handle for reads whose store can be exchanged while it is used. An iterator or a snapshot stays
 * with the store that it was taken of, which is closed after the last of them.
 *
 * A store may be exchanged because it is damaged. A get that hits the damage is repeated on the new
 * store. An iterator ends with THEMIS_SNAPSHOT_EXPIRED, so that the new store is not treated as
 * damaged.
 */
import { isThemisError, ThemisError } from '../../runtime/base/index.js';
import type {
  KeyCount,
  KeyRange,
  KeyValueBatch,
  KeyValueIterator,
  KeyValueSnapshot,
  KeyValueStore,
} from './key-value-store.js';
import { nextPacked } from './packed-entries.js';

/** A store, the count of its iterators and snapshots, and a callback for when that reaches 0. */
interface CountedStore {
  readonly store: KeyValueStore;
  users: number;
  unused: () => void;
}

function counted(store: KeyValueStore): CountedStore {
  return { store, users: 0, unused: () => undefined };
}

/** Counts an iterator or snapshot as a user of the store, and returns its `close`. */
function closing(at: CountedStore, inner: { close(): Promise<void> }): () => Promise<void> {
  let isOpen = true;
  at.users++;
  return async () => {
    await inner.close();
    if (isOpen && --at.users === 0) at.unused();
    isOpen = false;
  };
}

export class SwitchedStore implements KeyValueStore {
  #current: CountedStore;
  readonly #closing = new Set<CountedStore>();

  constructor(store: KeyValueStore) {
    this.#current = counted(store);
  }

  /** Reads use this store from now on; resolves when the one before is closed. */
  async switchTo(store: KeyValueStore): Promise<void> {
    const before = this.#current;
    this.#current = counted(store);
    this.#closing.add(before);
    if (before.users > 0) {
      await new Promise<void>((resolve) => {
        before.unused = resolve;
      });
    }
    if (this.#closing.delete(before)) await before.store.close();
  }

  batch(): KeyValueBatch {
    return this.#current.store.batch();
  }

  write(batch: KeyValueBatch, options: { readonly sync: boolean }): Promise<void> {
    return this.#current.store.write(batch, options);
  }

  get(key: Uint8Array): Promise<Buffer | undefined> {
    return this.#ask((store) => store.get(key));
  }

  getSync(key: Uint8Array): Buffer | undefined {
    return this.#current.store.getSync(key);
  }

  peek(key: Uint8Array): Buffer | undefined | null {
    const { store } = this.#current;
    return store.peek === undefined ? null : store.peek(key);
  }

  getMany(keys: Uint8Array[]): Promise<(Buffer | undefined)[]> {
    return this.#ask((store) => store.getMany(keys));
  }

  iterate(range: KeyRange): KeyValueIterator {
    const at = this.#current;
    const inner = at.store.iterate(range);
    return this.#reading(at, inner, closing(at, inner));
  }

  snapshot(): KeyValueSnapshot {
    const at = this.#current;
    const inner = at.store.snapshot();
    const iterate = (range: KeyRange): KeyValueIterator => {
      const iterator = inner.iterate(range);
      return this.#reading(at, iterator, () => iterator.close());
    };
    return { iterate, close: closing(at, inner) };
  }

  clear(range: KeyRange): Promise<void> {
    return this.#current.store.clear(range);
  }

  approximateBytes(from: Uint8Array, to: Uint8Array): Promise<number> {
    return this.#current.store.approximateBytes(from, to);
  }

  compact(from: Uint8Array, to: Uint8Array): Promise<void> {
    return this.#current.store.compact(from, to);
  }

  countKeys(range: KeyRange, most: number): Promise<KeyCount> {
    return this.#current.store.countKeys(range, most);
  }

  async close(): Promise<void> {
    const all = [this.#current, ...this.#closing];
    this.#closing.clear();
    for (const { store, unused } of all) {
      await store.close();
      unused();
    }
  }

  async #ask<T>(question: (store: KeyValueStore) => Promise<T>): Promise<T> {
    const at = this.#current;
    try {
      return await question(at.store);
    } catch (error) {
      if (at === this.#current || !isThemisError(error, 'THEMIS_STATE_CORRUPT')) throw error;
      return question(this.#current.store);
    }
  }

  #reading(
    at: CountedStore,
    iterator: KeyValueIterator,
    close: () => Promise<void>,
  ): KeyValueIterator {
    const read = async <T>(next: () => Promise<T>): Promise<T> => {
      try {
        return await next();
      } catch (error) {
        if (at === this.#current || !isThemisError(error, 'THEMIS_STATE_CORRUPT')) throw error;
        const message = `${error.message} It was rebuilt meanwhile; start the scan again.`;
        throw new ThemisError('THEMIS_SNAPSHOT_EXPIRED', message, error);
      }
    };
    return {
      nextv: (count) => read(() => iterator.nextv(count)),
      nextPacked: (count) => read(() => nextPacked(iterator, count)),
      peek: (count) => iterator.peek?.(count) ?? null,
      close,
    };
  }
}
