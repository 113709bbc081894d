/** Reads, counts and removes the keys of a range, in pages. */
import { pagesOf } from '../records/store-cursor.ts';
import type {
  KeyCount,
  KeyValueEntry,
  KeyValueIterator,
  KeyValueStore,
} from './key-value-store.ts';

/** Keys fetched per call. */
const keysAtOnce = 1_000;

/** Closes the iterator, which need not return values. */
export async function clearKeys(store: KeyValueStore, keys: KeyValueIterator): Promise<void> {
  const batch = store.batch();
  for await (const page of pagesOf(keys, keysAtOnce)) {
    for (const [key] of page) batch.delete(key);
    await store.write(batch, { sync: false });
    batch.clear();
  }
}

/** Closes the iterator, which need not return values. */
export async function countKeys(keys: KeyValueIterator, most: number): Promise<KeyCount> {
  const count: { keys: number; last: Uint8Array | null } = { keys: 0, last: null };
  for await (const page of pagesOf(keys, keysAtOnce, most)) {
    count.keys += page.length;
    count.last = page.at(-1)?.[0] ?? null;
  }
  return count;
}

/** Closes the iterator. */
export async function firstEntry(entries: KeyValueIterator): Promise<KeyValueEntry | undefined> {
  for await (const [entry] of pagesOf(entries, 1)) return entry;
  return undefined;
}
