/** `db.stat`: the length, version, expiry and layout of one value. */
import { type Attempt, readingWork } from '../../protocols/transaction/index.ts';
import { bufferOf } from '../../runtime/base/index.ts';
import { lengthOf } from '../../storage/blob/index.ts';
import {
  BlobReference,
  type StoreCursor,
  type StoredValue,
  type StoreEntry,
} from '../../storage/state/index.ts';
import type { PublicStore, ValueLayout } from '../../store/contract/index.ts';
import { runOwnTransaction } from '../../store/writes/index.ts';

export interface ValueStat extends ValueLayout {
  /** As `getEntry` gives it. */
  readonly version: number;
  /** Milliseconds since 1970; undefined if the value does not expire. */
  readonly expiresMs: number | undefined;
}

/** The result of `stat` at a snapshot. */
export interface SnapshotStat extends Pick<ValueStat, 'bytes' | 'expiresMs'> {
  /** Undefined if the key no longer has this value. */
  readonly version: number | undefined;
}

export async function readStat(
  store: PublicStore,
  key: Uint8Array,
): Promise<ValueStat | undefined> {
  for (;;) {
    const { entry, version } = await newestEntry(store, key);
    if (entry === undefined) return undefined;
    const [, value, expiresMs] = entry;
    const common = { bytes: byteCount(value), version, expiresMs };
    if (!(value instanceof BlobReference)) return { ...common, large: null };
    // The layout is a second read, which a write may precede.
    const large = (await store.stat(key))?.large;
    if (large?.blob === value.blob) return { ...common, large };
  }
}

export async function readStatAt(
  store: PublicStore,
  key: Uint8Array,
  snapshot: number,
): Promise<SnapshotStat | undefined> {
  const entry = await firstEntry(store.iterate({ gte: key, lte: key }, snapshot));
  if (entry === undefined) return undefined;
  const [, value, expiresMs] = entry;
  const newest = await newestEntry(store, key);
  const isCurrent = newest.entry !== undefined && isSameEntry(entry, newest.entry);
  return { bytes: byteCount(value), version: isCurrent ? newest.version : undefined, expiresMs };
}

/** A cursor returns only the manifest of a large value. */
function newestEntry({ transactions }: PublicStore, key: Uint8Array) {
  const read = async (attempt: Attempt) => {
    const entry = await firstEntry(attempt.iterate({ gte: key, lte: key }));
    return { entry, version: entry === undefined ? 0 : await attempt.versionOf(key) };
  };
  return runOwnTransaction(transactions, readingWork(read));
}

async function firstEntry(cursor: StoreCursor): Promise<StoreEntry | undefined> {
  try {
    return (await cursor.nextv(1))[0];
  } finally {
    await cursor.close();
  }
}

function byteCount(value: StoredValue): number {
  return value instanceof BlobReference ? lengthOf(value.manifest) : value.length;
}

function isSameEntry([, one, oneExpiry]: StoreEntry, [, other, otherExpiry]: StoreEntry): boolean {
  const stored = (value: StoredValue) => (value instanceof BlobReference ? value.manifest : value);
  return oneExpiry === otherExpiry && bufferOf(stored(one)).equals(stored(other));
}
