/** Counts and removes the keys of a range, for both bindings of LevelDB. */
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
  for await (const page of pagesOf(keys, Number.POSITIVE_INFINITY)) {
    for (const [key] of page) batch.delete(key);
    await store.write(batch, { sync: false });
    batch.clear();
  }
}

/** Closes the iterator, which need not return values. */
export async function countKeys(keys: KeyValueIterator, most: number): Promise<KeyCount> {
  const count: { keys: number; last: Uint8Array | null } = { keys: 0, last: null };
  for await (const page of pagesOf(keys, most)) {
    count.keys += page.length;
    count.last = page.at(-1)?.[0] ?? null;
  }
  return count;
}

async function* pagesOf(keys: KeyValueIterator, most: number): AsyncGenerator<KeyValueEntry[]> {
  try {
    for (let left = most; left > 0; ) {
      const page = await keys.nextv(Math.min(left, keysAtOnce));
      if (page.length === 0) return;
      left -= page.length;
      yield page;
    }
  } finally {
    await keys.close();
  }
}
