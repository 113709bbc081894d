/**
 * The key ranges of blocks that no source can rebuild, and the reads of a salvaged state, which
 * lacks those blocks (table-salvage.ts).
 */

import {
  beginningOf,
  boundsOf,
  bufferOf,
  compareKeys,
  type ErrorHints,
  isThemisError,
  type KeyInterval,
  type KeyRange,
  keyAbovePrefix,
  keyAfter,
  printableText,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { DamagedKeyRange } from '../../tables/index.ts';
import { dataKeys, isReserved } from '../records/reserved-keys.ts';
import { toStoredKey, toUserKey, userKeysEnd } from '../records/state-key.ts';
import { recordVersion } from '../records/state-record.ts';
import type { KeyValueIterator, KeyValueStore } from './key-value-store.ts';

/** The ranges that one sentence names. */
const namedMax = 8;
/** The ranges in the hints of an error. The last one covers all further ranges. */
const hintedMax = 1_000;

export type HexRange = NonNullable<ErrorHints['ranges']>[number];

export function holdsKey({ first, last }: DamagedKeyRange, stored: Uint8Array): boolean {
  return compareKeys(first, stored) <= 0 && compareKeys(stored, last) <= 0;
}

/** The ranges of a state that has lost every record up to `index` which a backup would include. */
export function rangesOfAllData(index: number): DamagedKeyRange[] {
  return dataKeys.map(([first, last]) => {
    const doubt = { hidesOlder: false, newestVersion: index };
    return { first: toStoredKey(first), last: toStoredKey(last), ...doubt };
  });
}

/** False if the ranges hold only the state's own lists, which can be derived from its records. */
export function losesKeys(ranges: readonly DamagedKeyRange[]): boolean {
  return ranges.some(hasKeys);
}

/** The share of the bytes of users' keys that is outside the ranges; 1 only if no key is lost. */
export async function keptShare(
  store: KeyValueStore,
  ranges: readonly DamagedKeyRange[],
): Promise<number> {
  if (!losesKeys(ranges)) return 1;
  let lostBytes = 0;
  let from: Uint8Array = Uint8Array.of(0);
  const allBytes = await store.approximateBytes(from, userKeysEnd);
  for (const range of ranges.filter(hasKeys).sort((a, b) => compareKeys(a.first, b.first))) {
    if (compareKeys(range.last, from) <= 0) continue;
    if (compareKeys(range.first, from) > 0) from = range.first;
    lostBytes += await store.approximateBytes(from, range.last);
    from = range.last;
  }
  // A table that was emptied counts no bytes, so both sums may be 0.
  return Math.max(0, allBytes - lostBytes) / (allBytes + 1);
}

function hasKeys({ first }: DamagedKeyRange): boolean {
  return compareKeys(first, userKeysEnd) < 0;
}

/** The range that may have held a newer record of the key than the one found, if there is any. */
export function doubtAbout(
  ranges: readonly DamagedKeyRange[],
  stored: Uint8Array,
  record: Buffer | undefined,
): DamagedKeyRange | undefined {
  if (compareKeys(stored, userKeysEnd) >= 0) return undefined;
  return ranges.find((range) => {
    if (!holdsKey(range, stored)) return false;
    if (record === undefined) return true;
    // Older versions of the last key may follow in the next block or table of the same level.
    const mayBeOlder = range.hidesOlder || compareKeys(stored, range.last) === 0;
    return mayBeOlder && recordVersion(record) <= range.newestVersion;
  });
}

/** Names the ranges by users' keys. */
export function rangesText(ranges: readonly DamagedKeyRange[]): string {
  const sorted = ranges
    .filter(hasKeys)
    .sort((a, b) => compareKeys(a.first, b.first))
    .filter(({ first }, at) => at === 0 || !isReserved(toUserKey(bufferOf(first))));
  const named = sorted.slice(0, namedMax).map(({ first, last }) => {
    return `from ${keyText(first)} to ${keyText(last)}`;
  });
  const rest = sorted.slice(namedMax);
  const [end] = rest.map(({ last }) => last).sort((a, b) => compareKeys(b, a));
  if (end !== undefined) named.push(`in ${rest.length} more ranges up to ${keyText(end)}`);
  return `keys ${[...new Set(named)].join(', ')}`;
}

function keyText(stored: Uint8Array): string {
  const key = toUserKey(bufferOf(stored));
  if (compareKeys(stored, userKeysEnd) >= 0 || isReserved(key)) return 'the end';
  const cut = key.length > limits.lostKeyBytesMax ? '...' : '';
  return `"${printableText(beginningOf(key, limits.lostKeyBytesMax))}"${cut}`;
}

/** The hinted ranges cover the damaged ones, with keys of a bounded length. */
function hintsOf(ranges: readonly DamagedKeyRange[]): ErrorHints {
  const sorted = ranges.filter(hasKeys).sort((a, b) => compareKeys(a.first, b.first));
  const ends = sorted.slice(hintedMax - 1).map(({ last }) => last);
  const [end] = ends.sort((a, b) => compareKeys(b, a));
  const hinted = sorted.slice(0, hintedMax).map(({ first, last }, at) => ({
    from: toUserKey(bufferOf(first)).toString('hex', 0, limits.lostKeyBytesMax),
    to: boundAbove(at === hintedMax - 1 ? (end ?? last) : last)?.toString('hex') ?? null,
  }));
  return { ranges: hinted };
}

/** A short user key above a stored key; null if there is none. */
function boundAbove(stored: Uint8Array): Buffer | null {
  if (compareKeys(stored, userKeysEnd) >= 0) return null;
  const key = toUserKey(bufferOf(stored));
  if (key.length <= limits.lostKeyBytesMax) return bufferOf(keyAfter(key));
  const above = keyAbovePrefix(key.subarray(0, limits.lostKeyBytesMax));
  return above && bufferOf(above);
}

export function intervalOfHex({ from, to }: HexRange): KeyInterval {
  return { from: Buffer.from(from, 'hex'), to: to === null ? null : Buffer.from(to, 'hex') };
}

/** The user keys that a THEMIS_RANGE_DAMAGED names. */
export function lostRangesOf(error: unknown): KeyInterval[] {
  if (!isThemisError(error, 'THEMIS_RANGE_DAMAGED')) return [];
  return (error.hints.ranges ?? []).map(intervalOfHex);
}

/** Null for a read in a lost range. */
export function unlessDamaged<T>(read: Promise<T>): Promise<T | null> {
  return read.catch((error: unknown) => {
    if (isThemisError(error, 'THEMIS_RANGE_DAMAGED')) return null;
    throw error;
  });
}

export function rangeDamaged(ranges: readonly DamagedKeyRange[]): ThemisError {
  return new ThemisError(
    'THEMIS_RANGE_DAMAGED',
    `The ${rangesText(ranges)} are damaged or unreadable, and no snapshot or log can rebuild ` +
      'them. Copy out what you need, check the disk and open the store again. Then restore a ' +
      "backup, or open once with recovery: 'accept-loss', whose cost health() names after an open.",
    undefined,
    hintsOf(ranges),
  );
}

/** `rangeDamaged` for a replica that a peer may still repair. */
export function rangeInDoubt(ranges: readonly DamagedKeyRange[]): ThemisError {
  return new ThemisError(
    'THEMIS_RANGE_DAMAGED',
    `The ${rangesText(ranges)} are damaged in one shard, whose repair waits for other replicas. ` +
      'Start any node that is down, and try again; health() shows the progress.',
  );
}

/** `rangeDamaged` for a replica whose peers lack the ranges too. */
export function rangeLost(ranges: readonly DamagedKeyRange[]): ThemisError {
  return new ThemisError(
    'THEMIS_RANGE_DAMAGED',
    `The ${rangesText(ranges)} are damaged in one shard, and no other replica has them. ` +
      'Check the disks, put missing files back, and restart. Otherwise restore a backup, ' +
      "or start once with recovery: 'accept-loss', which discards them.",
    undefined,
    hintsOf(ranges),
  );
}

/** Makes the reads of a salvaged state fail where they could miss a key or give an older value. */
export function guardedStore(
  store: KeyValueStore,
  all: readonly DamagedKeyRange[],
  refusal = rangeDamaged,
): KeyValueStore {
  const ranges = all.filter(hasKeys);
  const checked = (key: Uint8Array, record: Buffer | undefined): Buffer | undefined => {
    const range = doubtAbout(ranges, key, record);
    if (range !== undefined) throw refusal([range]);
    return record;
  };
  const getMany = async (keys: Uint8Array[]) => {
    // The caller may reuse the buffers of the keys before the read ends.
    const own = keys.map((key) => Uint8Array.from(key));
    const records = await store.getMany(own);
    return own.map((key, at) => checked(key, records[at]));
  };
  return {
    get: async (key) => (await getMany([key]))[0],
    getSync: (key) => checked(key, store.getSync(key)),
    getMany,
    checkHistory: (key) => void checked(key, undefined),
    get tables() {
      const { tables } = store;
      if (tables === undefined || ranges.length === 0) return tables;
      return { ...tables, checkRecords: () => Promise.reject(refusal(ranges)) };
    },
    iterate: (range) => iterateUpToDamage(store, range, ranges, refusal),
    snapshot: () => {
      const snapshot = store.snapshot();
      const iterate = (range: KeyRange) => iterateUpToDamage(snapshot, range, ranges, refusal);
      return { iterate, close: () => snapshot.close() };
    },
    batch: () => store.batch(),
    write: (batch, options) => store.write(batch, options),
    clear: (range) => store.clear(range),
    approximateBytes: (from, to) => store.approximateBytes(from, to),
    compact: (from, to) => store.compact(from, to),
    countKeys: (range, most) => store.countKeys(range, most),
    close: () => store.close(),
  };
}

/** Returns the entries before the first damaged range in its direction, and then fails. */
function iterateUpToDamage(
  source: Pick<KeyValueStore, 'iterate'>,
  range: KeyRange,
  ranges: readonly DamagedKeyRange[],
  refusal: typeof rangeDamaged,
): KeyValueIterator {
  const bounds = boundsOf(range);
  if (bounds === null || compareKeys(bounds.from, userKeysEnd) >= 0) return source.iterate(range);
  const { from, to } = bounds;
  const { reverse = false } = range;
  const [met] = ranges
    .filter(
      ({ first, last }) => compareKeys(from, last) <= 0 && (!to || compareKeys(first, to) < 0),
    )
    .sort((a, b) => (reverse ? compareKeys(b.last, a.last) : compareKeys(a.first, b.first)));
  if (met === undefined) return source.iterate(range);
  const iterator = source.iterate(
    reverse
      ? { gte: keyAfter(met.last), ...(to && { lt: to }), reverse }
      : { gte: from, lt: met.first },
  );
  return {
    nextv: async (count) => {
      const entries = await iterator.nextv(count);
      if (entries.length === 0) throw refusal([met]);
      return entries;
    },
    close: () => iterator.close(),
  };
}
