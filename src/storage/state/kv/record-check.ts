/** The result of the addon's check of records (native/leveldb/record_check.h). */
import { must, readU64, viewOf } from '../../../runtime/base/index.ts';
import { toUserKey } from '../records/state-key.ts';
import { corrupt, currentExpiry, currentValue } from '../records/state-record.ts';
import type { StoreEntry } from '../records/store-cursor.ts';
import type { CheckedRecords, KeyValueEntry } from './key-value-store.ts';
import { readEntries } from './packed-entries.ts';

const offsets = { entries: 0, bytes: 8, expired: 16, digest: 24, end: 32, key: 40 } as const;
const ends = { rangeEnded: 0, moreFollow: 1, wrongRecord: 2 } as const;

/** Throws THEMIS_STATE_CORRUPT for a wrong record. */
export function decodeChecked(answer: Buffer): CheckedRecords {
  const view = viewOf(answer);
  const [first, ...blobs] = readEntries(answer.subarray(offsets.key));
  const key = toUserKey(must(first, 'an answer has a key')[0]);
  const end = readU64(view, offsets.end);
  if (end === ends.wrongRecord) throw corrupt('a record', key);
  return {
    entries: readU64(view, offsets.entries),
    bytes: readU64(view, offsets.bytes),
    expired: readU64(view, offsets.expired),
    digest: readU64(view, offsets.digest),
    large: blobs.map(decodeEntry),
    next: end === ends.moreFollow ? key : null,
  };
}

function decodeEntry([stored, record]: KeyValueEntry): StoreEntry {
  const entry: StoreEntry = [toUserKey(stored), currentValue(record)];
  const expiresMs = currentExpiry(record);
  if (expiresMs !== 0) entry[2] = expiresMs;
  return entry;
}
