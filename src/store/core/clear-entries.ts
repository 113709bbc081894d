/** Deletes keys in bounded batches, except keys that were written after a given version. */

import { nameOf } from '../../protocols/transaction/index.js';
import type { KeyRange } from '../../runtime/base/index.js';
import { bufferOf, isThemisError, messageOf, must, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { isReserved, type StoreCursor, type VersionedReader } from '../../storage/state/index.js';
import { inFittingBatches } from '../writes/index.js';
import type { Backend } from './backend/backend.js';
import type { Committer } from './committer.js';
import type { EngineMetrics } from './metrics/metric-catalog.js';

interface ClearedStore {
  readonly committer: Committer;
  readonly reader: VersionedReader;
}

/** Maximum keys that one batch deletes. */
const keysMax = 1000;

/**
 * Deletes the first `limit` keys of a cursor, except those written after version `upTo`, and closes
 * the cursor. Returns the number deleted.
 */
export async function clearEntries(
  store: ClearedStore,
  metrics: EngineMetrics,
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
      deleted += await deleteOlder(store, metrics, keys, upTo);
    }
  } finally {
    await cursor.close();
  }
  return deleted;
}

/** Deletes the keys that were not written after version `upTo`; returns their number. */
export async function deleteOlder(
  store: ClearedStore,
  metrics: EngineMetrics,
  keys: readonly Uint8Array[],
  upTo: number,
): Promise<number> {
  let total = 0;
  await inFittingBatches(keys, async (batch) => {
    let deleted: number | null = null;
    while (deleted === null) deleted = await tryToDelete(store, metrics, batch, upTo);
    total += deleted;
  });
  return total;
}

/** Returns null, and deletes nothing, if one of the keys was written concurrently. */
async function tryToDelete(
  { committer, reader }: ClearedStore,
  metrics: EngineMetrics,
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
      // The committer counts rejections in the metrics, but not the errors that it throws.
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

interface RecordedClear {
  /** Null in a store without replicas. */
  readonly shard: number | null;
  readonly what: KeyRange | readonly Uint8Array[];
  /** The name and address of a caller in another process. */
  readonly client?: string | undefined;
}

/**
 * Runs a clear and records it as an event. The event has the start time, which is the point to
 * restore to if the clear was a mistake. `clear` resolves with the number of deleted keys.
 */
export async function recordedClear(
  { events, clock }: Pick<Backend, 'events' | 'clock'>,
  { shard, what, client }: RecordedClear,
  clear: () => Promise<number>,
): Promise<number> {
  const began = new Date(clock.wallMs()).toISOString();
  const range: KeyRange = Array.isArray(what) ? {} : (what as KeyRange);
  const [from, to] = [keyText(range.gte ?? range.gt), keyText(range.lte ?? range.lt)];
  const place = shard === null ? '' : ` in shard ${shard}`;
  const bounds = (from === null ? '' : ` from "${from}"`) + (to === null ? '' : ` to "${to}"`);
  const by = client === undefined ? '' : ` by ${client}`;
  const subject = `A clear${bounds}${place}, begun at ${began}${by},`;
  const details = { shard, from, to, began, ...(client !== undefined && { client }) };
  try {
    const keys = await clear();
    const message = `${subject} deleted ${keys === 1 ? '1 key' : `${keys} keys`}.`;
    events.record(keys === 0 ? 'debug' : 'info', 'keys cleared', message, { ...details, keys });
    return keys;
  } catch (error) {
    events.record('warn', 'clear interrupted', `${subject} stopped: ${messageOf(error)}`, details);
    throw error;
  }
}

/** A range without an upper bound ends at the reserved keys. */
function keyText(key: Uint8Array | undefined): string | null {
  if (key === undefined || key.length === 0 || isReserved(key)) return null;
  const text = bufferOf(key).toString('utf8', 0, limits.eventKeyBytesMax);
  return key.length > limits.eventKeyBytesMax ? `${text}...` : text;
}
