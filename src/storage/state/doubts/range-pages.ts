/**
 * Compares a range of two states, and yields the records that make one equal to the other.
 *
 * A lost block of an upper level of LevelDB spans far more keys than it held. So the damaged
 * replica sends a hash for each few records that it still has, and its peer returns only the
 * chunks that differ. All keys here are stored keys.
 */
import { compareKeys, keyAfter } from '../../../runtime/base/index.ts';
import { bytes, fields, listOf, varint } from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import { StateHash } from '../../wal/index.ts';
import type { KeyValueSnapshot, KeyValueStore } from '../kv/key-value-store.ts';
import { readMeta } from '../kv/state-meta.ts';
import { discardKeys, reservedKeysStart } from '../records/reserved-keys.ts';
import type { StoredRange } from '../records/state-doubts.ts';
import { toStoredKey, toUserKey, userKeysEnd } from '../records/state-key.ts';
import { checkCurrent, recordVersion } from '../records/state-record.ts';
import { pagesOf } from '../records/store-cursor.ts';

export interface KeyedRecord {
  readonly key: Uint8Array;
  readonly record: Uint8Array;
}

/** A chunk begins where the previous one ends. */
interface HashedChunk {
  readonly to: Uint8Array;
  readonly hash: Uint8Array;
}

export interface RangeSummary {
  readonly from: Uint8Array;
  readonly chunks: readonly HashedChunk[];
}

interface ChangedChunk extends StoredRange {
  readonly records: readonly KeyedRecord[];
}

/** At `index`, the range was as summarized, except in the changed chunks. */
export interface RepairPage extends StoredRange {
  readonly index: number;
  readonly changed: readonly ChangedChunk[];
}

export const rangeSummaryCodec = fields<RangeSummary>({
  from: bytes,
  chunks: listOf(fields<HashedChunk>({ to: bytes, hash: bytes })),
});

const recordsCodec = listOf(fields<KeyedRecord>({ key: bytes, record: bytes }));

export const rangePageCodec = fields<RepairPage>({
  from: bytes,
  to: bytes,
  index: varint,
  changed: listOf(fields<ChangedChunk>({ from: bytes, to: bytes, records: recordsCodec })),
});

/** Records that are read in one call. */
const readAhead = 256;

export async function* recordsIn(
  source: Pick<KeyValueStore, 'iterate'>,
  { from, to }: StoredRange,
  reverse = false,
): AsyncGenerator<{ readonly key: Buffer; readonly record: Buffer }> {
  for await (const page of pagesOf(source.iterate({ gte: from, lt: to, reverse }), readAhead)) {
    for (const [key, record] of page) yield { key, record };
  }
}

export function bytesOfRecords(records: readonly KeyedRecord[]): number {
  return records.reduce((sum, { key, record }) => sum + key.length + record.length, 0);
}

export function summarized({ from, chunks }: RangeSummary): StoredRange {
  return { from, to: chunks.at(-1)?.to ?? from };
}

/** Hashes the start of a range, about a page of it. */
export async function summarizeRange(
  store: KeyValueStore,
  kernel: Kernel,
  range: StoredRange,
): Promise<RangeSummary> {
  const chunks: HashedChunk[] = [];
  let records: KeyedRecord[] = [];
  let hashedBytes = 0;
  for await (const stored of recordsIn(store, range)) {
    const chunkBytes = bytesOfRecords(records);
    if (records.length === limits.rangeChunkRecords || chunkBytes >= limits.rangeChunkBytes) {
      chunks.push({ to: Uint8Array.from(stored.key), hash: hashRecords(kernel, records) });
      records = [];
      hashedBytes += chunkBytes;
      if (hashedBytes >= limits.repairPageBytes) return { from: range.from, chunks };
    }
    records.push(stored);
  }
  chunks.push({ to: range.to, hash: hashRecords(kernel, records) });
  return { from: range.from, chunks };
}

/**
 * Compares the summary's chunks with this state, and returns this state's records for the chunks
 * that differ. It reads one snapshot, and stops when the page is full, so the page may end before
 * the summary does. Throws THEMIS_STATE_CORRUPT.
 */
export function readRangePage(
  store: KeyValueStore,
  kernel: Kernel,
  summary: RangeSummary,
): Promise<RepairPage> {
  return atOneIndex(store, kernel, async (state) => {
    const changed: ChangedChunk[] = [];
    let to = summary.from;
    let leftBytes: number = limits.repairPageBytes;
    for await (const { hash, ...chunk } of readChunks(state, kernel, summary)) {
      to = chunk.to;
      if (hash !== null && compareKeys(hashRecords(kernel, chunk.records), hash) === 0) continue;
      changed.push(chunk);
      leftBytes -= chunk.from.length + chunk.to.length + bytesOfRecords(chunk.records);
      if (leftBytes <= 0) break;
    }
    return {
      from: summary.from,
      to,
      changed: [...changed, ...(await readDiscards(state, kernel))],
    };
  });
}

/** No log has the record of a discard, so it travels with the pages that lack the discarded keys. */
async function readDiscards(state: KeyValueSnapshot, kernel: Kernel): Promise<ChangedChunk[]> {
  const range = { from: toStoredKey(discardKeys.gte), to: toStoredKey(discardKeys.lt) };
  const chunks: ChangedChunk[] = [];
  for await (const stored of recordsIn(state, range)) {
    checkCurrent(kernel, toUserKey(stored.key), stored.record);
    chunks.push({ from: stored.key, to: keyAfter(stored.key), records: [stored] });
  }
  return chunks;
}

/**
 * The last reserved keys, as many as fit the limit. Among them are the shard's slots and its open
 * transactions, without which a replica can serve no key.
 */
export function readShardRecords(store: KeyValueStore, kernel: Kernel): Promise<RepairPage> {
  return atOneIndex(store, kernel, async (state) => {
    const range = { from: toStoredKey(reservedKeysStart), to: userKeysEnd };
    const records: KeyedRecord[] = [];
    let leftBytes: number = limits.shardRecordsBytesMax;
    for await (const stored of recordsIn(state, range, true)) {
      checkCurrent(kernel, toUserKey(stored.key), stored.record);
      leftBytes -= bytesOfRecords([stored]);
      if (leftBytes < 0) {
        range.from = keyAfter(stored.key);
        break;
      }
      records.push(stored);
    }
    return { ...range, changed: [{ ...range, records }] };
  });
}

async function atOneIndex(
  store: KeyValueStore,
  kernel: Kernel,
  read: (state: KeyValueSnapshot) => Promise<Omit<RepairPage, 'index'>>,
): Promise<RepairPage> {
  const state = store.snapshot();
  try {
    const { appliedIndex: index } = await readMeta(state, kernel);
    return { ...(await read(state)), index };
  } finally {
    await state.close();
  }
}

/** The records of each chunk. A chunk that outgrows a page is cut, has no hash, and is the last. */
async function* readChunks(state: KeyValueSnapshot, kernel: Kernel, summary: RangeSummary) {
  const all = recordsIn(state, summarized(summary));
  try {
    let { from } = summary;
    let next = await all.next();
    for (const { to, hash } of summary.chunks) {
      const records: KeyedRecord[] = [];
      let readBytes = 0;
      for (; !next.done && compareKeys(next.value.key, to) < 0; next = await all.next()) {
        const { key, record } = next.value;
        if (readBytes >= limits.repairPageBytes) {
          yield { from, to: key, records, hash: null };
          return;
        }
        checkCurrent(kernel, toUserKey(key), record);
        readBytes += key.length + record.length;
        records.push(next.value);
      }
      yield { from, to, records, hash };
      from = to;
    }
  } finally {
    await all.return(undefined);
  }
}

function hashRecords(kernel: Kernel, records: readonly KeyedRecord[]): Uint8Array {
  const crc = (part: Uint8Array): number => kernel.crc32c(part, 0, part.length, 0);
  const hash = new StateHash();
  for (const { key, record } of records) {
    hash.add(crc(key), key.length, crc(record), record.length, recordVersion(record));
  }
  const encoded = Buffer.alloc(8);
  encoded.writeBigUInt64LE(hash.value);
  return encoded;
}
