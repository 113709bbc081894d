/** Reads, counts and removes the keys of a range, in pages. */
import type {
  KeyCount,
  KeyValueEntry,
  KeyValueIterator,
  KeyValueStore,
} from './key-value-store.js';

/** Keys fetched per call. */
const keysAtOnce = 1_000;

/** Closes the iterator, which need not return values. */
export async function clearKeys(store: KeyValueStore, keys: KeyValueIterator): Promise<void> {
  const batch = store.batch();
  for await (const page of pagesUpTo(keys, Number.POSITIVE_INFINITY, keysAtOnce)) {
    for (const [key] of page) batch.delete(key);
    await store.write(batch, { sync: false });
    batch.clear();
  }
}

/** Closes the iterator, which need not return values. */
export async function countKeys(keys: KeyValueIterator, most: number): Promise<KeyCount> {
  const count: { keys: number; last: Uint8Array | null } = { keys: 0, last: null };
  for await (const page of pagesUpTo(keys, most, keysAtOnce)) {
    count.keys += page.length;
    count.last = page.at(-1)?.[0] ?? null;
  }
  return count;
}

/** Closes the iterator. */
export async function firstEntry(entries: KeyValueIterator): Promise<KeyValueEntry | undefined> {
  for await (const [entry] of pagesUpTo(entries, 1)) return entry;
  return undefined;
}

/** The first `most` entries, in pages; closes the iterator. */
export async function* pagesUpTo(iterator: KeyValueIterator, most: number, atOnce = most) {
  try {
    for (let left = most; left > 0; ) {
      const page = await iterator.nextv(Math.min(left, atOnce));
      if (page.length === 0) return;
      left -= page.length;
      yield page;
    }
  } finally {
    await iterator.close();
  }
}
