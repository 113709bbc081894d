/** Deletes keys in bounded batches, except keys that were written after a given version. */

import { nameOf } from '../../protocols/transaction/index.js';
import { isThemisError, must, ThemisError } from '../../runtime/base/index.js';
import type { StoreCursor } from '../../storage/state/index.js';
import { inFittingBatches } from '../contract/index.js';
import type { EngineMetrics } from './backend/metric-catalog.js';
import type { StateReader } from './backend/state-reader.js';
import type { Committer } from './committer.js';

interface ClearedStore {
  readonly committer: Committer;
  readonly reader: StateReader;
  readonly metrics: Pick<EngineMetrics, 'countFailure'>;
}

/** Keys that one round deletes. */
const keysMax = 1000;

/**
 * Deletes the first `limit` keys of a cursor, except those written after version `upTo`, and closes
 * the cursor. Returns the number deleted.
 */
export async function clearEntries(
  store: ClearedStore,
  cursor: StoreCursor,
  upTo: number,
  limit: number,
): Promise<number> {
  let deleted = 0;
  try {
    for (let left = limit; left > 0; ) {
      const entries = await cursor.nextv(Math.min(left, keysMax));
      if (entries.length === 0) break;
      left -= entries.length;
      const keys = entries.map(([key]) => key);
      deleted += await deleteOlder(store, keys, upTo);
    }
  } finally {
    await cursor.close();
  }
  return deleted;
}

/** Deletes the keys that were not written after version `upTo`; returns their number. */
export async function deleteOlder(
  store: ClearedStore,
  keys: readonly Uint8Array[],
  upTo: number,
): Promise<number> {
  let total = 0;
  await inFittingBatches(keys, async (batch) => {
    let deleted: number | null = null;
    while (deleted === null) deleted = await tryToDelete(store, batch, upTo);
    total += deleted;
  });
  return total;
}

/** Returns null, and deletes nothing, if one of the keys was written concurrently. */
async function tryToDelete(
  { committer, reader, metrics }: ClearedStore,
  keys: readonly Uint8Array[],
  upTo: number,
): Promise<number | null> {
  const { recentWrites } = committer;
  const begun = committer.beginTransaction();
  let isUnchanged = true;
  try {
    const versions = await reader.newestVersions(keys);
    const old = keys.filter((_, at) => must(versions[at], 'one for each key') <= upTo);
    const reads = { keys: old.map(nameOf), spans: [] };
    const check = (): void => {
      isUnchanged = recentWrites.isUnchanged(begun.version, reads);
      if (isUnchanged) return;
      throw new ThemisError('THEMIS_TRANSACTION_CONFLICT', 'A key was written meanwhile.');
    };
    const operations = old.map((key) => ({ type: 'del', key }) as const);
    if (old.length === 0) return 0;
    let written: Promise<void>;
    try {
      // Bypasses the ValueWriter, which would queue it after writes called later than the clear.
      written = committer.writeChecked(operations, { check });
    } catch (error) {
      // The committer counts only the errors of its promises.
      const isRetried = !isUnchanged || isThemisError(error, 'THEMIS_BATCH_TOO_LARGE');
      if (!isRetried) metrics.countFailure(error);
      throw error;
    }
    await written;
    return old.length;
  } catch (error) {
    if (isUnchanged) throw error;
    return null;
  } finally {
    recentWrites.end(begun);
  }
}
