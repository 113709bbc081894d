/** Continues an iterator of a damaged state on the state that was rebuilt in its place. */

import { isThemisError, type KeyRange } from '../../../runtime/base/index.js';
import { historyRange, metaKey } from '../records/state-key.js';
import { firstEntry } from './key-pages.js';
import type { KeyValueIterator, KeyValueSnapshot, KeyValueStore } from './key-value-store.js';
import { nextPacked } from './packed-entries.js';

/**
 * Null unless `rebuilt` has the same records as the iterator's snapshot: the same applied index,
 * and no history, since a rebuild keeps only part of it.
 */
export async function movedIterator(
  iterator: KeyValueIterator,
  damaged: KeyValueSnapshot,
  rebuilt: Pick<KeyValueStore, 'snapshot'>,
): Promise<KeyValueIterator | null> {
  if (iterator.rest === undefined) return null;
  const snapshot = rebuilt.snapshot();
  let moved: KeyValueIterator;
  try {
    if (!(await haveSameRecords(damaged, snapshot))) return snapshot.close().then(() => null);
    moved = snapshot.iterate(iterator.rest());
  } catch (error) {
    await snapshot.close();
    if (isThemisError(error, 'THEMIS_STATE_CORRUPT')) return null;
    throw error;
  }
  return {
    nextv: (count) => moved.nextv(count),
    nextPacked: (count) => nextPacked(moved, count),
    close: () => moved.close().then(() => snapshot.close()),
  };
}

async function haveSameRecords(old: KeyValueSnapshot, now: KeyValueSnapshot): Promise<boolean> {
  const meta = { gte: metaKey, lte: metaKey };
  const [oldMeta, newMeta] = [await firstValue(old, meta), await firstValue(now, meta)];
  if (newMeta === undefined || oldMeta?.equals(newMeta) !== true) return false;
  return (await firstValue(old, historyRange)) === undefined;
}

async function firstValue(snapshot: KeyValueSnapshot, range: KeyRange) {
  return (await firstEntry(snapshot.iterate(range)))?.[1];
}
