/**
 * Deletes keys in bounded batches, except keys that were written after a given version.
 *
 * While nothing is written to the part of the range that remains, a clear reads only its keys.
 * After such a write, it also reads the version of each key.
 */

import { type KeySpan, nameOf, type Reader, spanOf } from '../../../protocols/transaction/index.ts';
import {
  bufferOf,
  isThemisError,
  type KeyRange,
  KiB,
  messageOf,
  must,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  type EntryForm,
  isReserved,
  nextIn,
  type StoreCursor,
  type VersionedReader,
} from '../../../storage/state/index.ts';
import { inFittingBatches } from '../../writes/index.ts';
import type { Backend } from '../backend/backend.ts';
import type { Committer } from '../commit/committer.ts';
import type { EngineMetrics } from '../metrics/metric-catalog.ts';
import type { StoreShard } from './store-shard.ts';

export interface ClearedStore {
  readonly committer: Committer;
  readonly reader: Pick<VersionedReader, 'newestVersions'>;
  readonly transactionShard: Pick<StoreShard, 'termIndex' | 'proposedVersion'>;
  readonly ballot: number;
}

export interface ClearedRange {
  readonly range: KeyRange;
  /** A cursor over `range`. */
  readonly cursor: StoreCursor;
  /** Keys that were written after this version are kept. */
  readonly upTo: number;
  readonly limit: number;
}

/** Maximum keys that one batch deletes. */
const keysMax = 1000;
/** A batch takes no further page once its keys have this size. */
const keyBytesMax = 64 * KiB;
const keysOnly: EntryForm = { keys: 'bytes', values: 'unused' };

interface KeyBatch {
  readonly keys: Uint8Array[];
  /** The cursor has ended. */
  readonly isLast: boolean;
}

/**
 * Deletes the first `limit` keys of the cursor, and closes it. Returns the number deleted. Unless
 * one command deletes all those keys, it first awaits `record`, with a range of exactly them.
 */
export async function clearEntries(
  store: ClearedStore,
  metrics: EngineMetrics,
  cleared: ClearedRange,
  record: (range: KeyRange) => Promise<void>,
): Promise<number> {
  const { range, cursor, upTo, limit } = cleared;
  const rest = new UnwrittenRest(store, range, upTo);
  let deleted = 0;
  let isRecorded = false;
  try {
    for (let left = limit; left > 0;) {
      const { keys, isLast } = await nextKeys(cursor, left);
      if (keys.length === 0) break;
      left = isLast ? 0 : left - keys.length;
      await inFittingBatches(keys, async (batch) => {
        if (!isRecorded && (left > 0 || batch !== keys)) {
          await record(await limitedRange(cleared, keys, left));
          isRecorded = true;
        }
        const isDeleted = await rest.tryToDelete(metrics, batch);
        deleted += isDeleted ? batch.length : await deleteInOne(store, metrics, batch, upTo);
      });
    }
  } finally {
    rest.end();
    await cursor.close();
  }
  return deleted;
}

/** The range of the `first` keys, and of the next `left` keys. The cursor keeps its position. */
async function limitedRange(
  { range, cursor, limit }: ClearedRange,
  first: readonly Uint8Array[],
  left: number,
): Promise<KeyRange> {
  if (limit === Number.POSITIVE_INFINITY) return range;
  const start = must(first[0], 'a batch has a key');
  let end = first.at(-1) ?? start;
  let next: Uint8Array | undefined;
  for (let unread = left; unread > 0;) {
    const { keys, isLast } = await nextKeys(cursor, unread);
    next ??= keys[0];
    end = keys.at(-1) ?? end;
    unread = isLast ? 0 : unread - keys.length;
  }
  if (next !== undefined) cursor.seek(next);
  return range.reverse === true ? { gte: end, lte: start } : { gte: start, lte: end };
}

/** Joins several pages, since a page of long values has few keys. None only at the end. */
export async function nextKeys(cursor: StoreCursor, limit = keysMax): Promise<KeyBatch> {
  const count = Math.min(limit, keysMax);
  const keys: Uint8Array[] = [];
  for (let bytes = 0; keys.length < count && bytes < keyBytesMax;) {
    const entries = await nextIn(cursor, keysOnly, count - keys.length);
    if (entries.length === 0) return { keys, isLast: true };
    for (const [key] of entries) {
      keys.push(key as Uint8Array);
      bytes += key.length;
    }
  }
  return { keys, isLast: false };
}

/** Follows the writes after a version, until one may have reached the rest of a cleared range. */
class UnwrittenRest {
  readonly #store: ClearedStore;
  readonly #span: KeySpan;
  readonly #isReverse: boolean;
  readonly #ballot: number;
  /** The rest has no write between the clear's version and that of this reader. */
  #reader: Reader | null;

  constructor(store: ClearedStore, range: KeyRange, version: number) {
    const { termIndex, proposedVersion } = store.transactionShard;
    this.#store = store;
    this.#span = spanOf(range);
    this.#isReverse = range.reverse === true;
    this.#ballot = store.ballot;
    // The writes of a former leader were not recorded here.
    const isOfTerm = termIndex <= version && version <= proposedVersion;
    this.#reader = isOfTerm ? store.committer.beginTransaction(version) : null;
  }

  /** Deletes the next keys of the range. False, from then on, if the rest may have been written. */
  async tryToDelete(metrics: EngineMetrics, keys: readonly Uint8Array[]): Promise<boolean> {
    const [store, reader] = [this.#store, this.#reader];
    if (reader === null) return false;
    const { committer } = store;
    const first = nameOf(must(keys[0], 'a batch has a key'));
    const rest = this.#isReverse ? { ...this.#span, high: first } : { ...this.#span, low: first };
    let index = 0;
    const isDeleted = await deleteIf(store, metrics, keys, () => {
      const isUnwritten = committer.recentWrites.isUnchanged(reader.version, {
        keys: [],
        spans: [rest],
      });
      // Without a reader, the batch's own keys are not recorded.
      this.end();
      index = store.transactionShard.proposedVersion + 1;
      return isUnwritten && store.ballot === this.#ballot;
    });
    if (isDeleted && store.ballot === this.#ballot)
      this.#reader = committer.beginTransaction(index);
    return isDeleted;
  }

  end(): void {
    if (this.#reader !== null) this.#store.committer.recentWrites.end(this.#reader);
    this.#reader = null;
  }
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
    total += await deleteInOne(store, metrics, batch, upTo);
  });
  return total;
}

/** Those of the keys that have a value which was not written after version `upTo`. */
export async function olderOf(
  { reader }: ClearedStore,
  keys: readonly Uint8Array[],
  upTo: number,
): Promise<Uint8Array[]> {
  const versions = await reader.newestVersions(keys);
  return keys.filter((_, at) => {
    const version = must(versions[at], 'one for each key');
    return version > 0 && version <= upTo;
  });
}

/** `deleteOlder` in one command, retried after a concurrent write. Throws THEMIS_BATCH_TOO_LARGE. */
async function deleteInOne(
  store: ClearedStore,
  metrics: EngineMetrics,
  keys: readonly Uint8Array[],
  upTo: number,
): Promise<number> {
  const { committer } = store;
  const { recentWrites } = committer;
  for (;;) {
    const begun = committer.beginTransaction();
    try {
      const old = await olderOf(store, keys, upTo);
      if (old.length === 0) return 0;
      const reads = { keys: old.map(nameOf), spans: [] };
      const isUnchanged = () => recentWrites.isUnchanged(begun.version, reads);
      if (await deleteIf(store, metrics, old, isUnchanged)) return old.length;
    } finally {
      recentWrites.end(begun);
    }
  }
}

/** Deletes the keys if the condition holds in the tick of the proposal, and returns whether it did. */
async function deleteIf(
  { committer }: ClearedStore,
  metrics: EngineMetrics,
  keys: readonly Uint8Array[],
  condition: () => boolean,
): Promise<boolean> {
  let holds = true;
  const check = (): void => {
    holds = condition();
    if (!holds)
      throw new ThemisError('THEMIS_TRANSACTION_CONFLICT', 'A key was written meanwhile.');
  };
  const operations = keys.map((key) => ({ type: 'del', key }) as const);
  let written: Promise<void> | undefined;
  try {
    // Bypasses the ValueWriter, which would queue it after writes called later than the clear.
    written = committer.writeChecked(operations, { check });
    await written;
    return true;
  } catch (error) {
    if (!holds) return false;
    // The committer counts rejections in the metrics, but not the errors that it throws.
    const isCounted = written !== undefined || isThemisError(error, 'THEMIS_BATCH_TOO_LARGE');
    if (!isCounted) metrics.countFailure(error);
    throw error;
  }
}

interface RecordedClear {
  /** Null in a store without replicas. */
  readonly shard: number | null;
  readonly what: KeyRange | readonly Uint8Array[];
  /** The name and address of a caller in another process. */
  readonly client?: string | undefined;
  /** Default: now. */
  readonly beganMs?: number;
}

/**
 * Runs a clear and records it as an event. The event has the start time, which is the point to
 * restore to if the clear was a mistake. `clear` resolves with the number of deleted keys.
 */
export async function recordedClear(
  { events, clock }: Pick<Backend, 'events' | 'clock'>,
  { shard, what, client, beganMs = clock.wallMs() }: RecordedClear,
  clear: () => Promise<number>,
): Promise<number> {
  const began = new Date(beganMs).toISOString();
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
