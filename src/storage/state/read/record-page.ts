/**
 * The current records that a thread has read, in their packed form (packed-entries.ts). One call of
 * the kernel verifies all of them, and strings are decoded without a Buffer for each.
 *
 * A record's checksum covers its key and the bytes after the crc. The page moves each key over the
 * crc, so that both are one range:
 *
 *   packed     | lengths | key | crc | version, kind | value |
 *   verified   | lengths | ... | key | version, kind | value |
 *   decoded    | zeros         | key | zeros,   kind | value |
 *
 * The zeros are ASCII, so that several values decode as one string (page-entries.ts).
 */
import { viewOf } from '../../../runtime/base/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import { packedHeaderBytes } from '../kv/packed-entries.ts';
import { escapeBytesAt } from '../records/state-key.ts';
import {
  corrupt,
  crcBytes,
  currentHeaderBytes,
  kindOfRecord,
  recordVersion,
} from '../records/state-record.ts';
import type { EntryForm, FormedEntry } from '../records/store-cursor.ts';
import type { HasExpired } from '../records/stored-value.ts';
import { isExpired, PageEntries } from './page-entries.ts';

/** The entries of the newest page, by their number. Columns spare a scan an object for each. */
let columns = columnsFor(0);

function columnsFor(entries: number) {
  return {
    /** For the kernel: where the user key begins, and the bytes from there to the value's end. */
    ranges: new Uint32Array(2 * entries),
    /** The key ends after the crc of this record. */
    recordAts: new Uint32Array(entries),
    versions: new Float64Array(entries),
    storedCrcs: new Uint32Array(entries),
    crcs: new Uint32Array(entries),
  };
}

/** Valid until the next page is made. */
export class RecordPage {
  readonly #packed: Buffer;
  readonly #count: number;

  /** Changes `packed`. Throws THEMIS_STATE_CORRUPT. */
  constructor(kernel: Kernel, packed: Buffer) {
    this.#packed = packed;
    const view = viewOf(packed);
    this.#count = entriesIn(view);
    if (this.#count === 0) return;
    if (columns.crcs.length < this.#count) columns = columnsFor(2 * this.#count);
    for (let entry = 0, at = 0; entry < this.#count; entry++) {
      at = joinKeyAndRecord(packed, view, at, entry);
    }
    const { ranges, storedCrcs, crcs } = columns;
    kernel.crc32cRanges(packed, ranges, this.#count, crcs);
    for (let entry = 0; entry < this.#count; entry++) {
      if (crcs[entry] !== storedCrcs[entry]) throw corrupt('a record', this.#keyOf(entry));
    }
  }

  /** Copies of the entries that a reader at the version sees. */
  entries(version: number, hasExpired: HasExpired, form: EntryForm): FormedEntry[] {
    const packed = this.#packed;
    const { ranges, recordAts, versions } = columns;
    if (form.values === 'string') this.#zeroHeaders();
    const page = new PageEntries(packed, packed.length, form);
    const entries: FormedEntry[] = [];
    for (let at = 0; at < this.#count; at++) {
      if ((versions[at] as number) > version) continue;
      const keyAt = ranges[2 * at] as number;
      const recordAt = recordAts[at] as number;
      const end = keyAt + (ranges[2 * at + 1] as number);
      const kind = kindOfRecord(packed, recordAt);
      const entry = page.entry(
        kind,
        keyAt,
        recordAt + crcBytes,
        recordAt + currentHeaderBytes,
        end,
      );
      if (!isExpired(entry, hasExpired)) entries.push(entry);
    }
    return entries;
  }

  #keyOf(entry: number): Buffer {
    const recordAt = columns.recordAts[entry] as number;
    return this.#packed.subarray(columns.ranges[2 * entry], recordAt + crcBytes);
  }

  /** Zeroes the 12 bytes before each key and the 7 of its version; `fill` would take longer. */
  #zeroHeaders(): void {
    const view = viewOf(this.#packed);
    for (let entry = 0; entry < this.#count; entry++) {
      const keyAt = columns.ranges[2 * entry] as number;
      const versionAt = (columns.recordAts[entry] as number) + crcBytes;
      view.setInt32(keyAt - 12, 0);
      view.setInt32(keyAt - 8, 0);
      view.setInt32(keyAt - 4, 0);
      view.setInt32(versionAt, 0);
      view.setInt32(versionAt + 3, 0);
    }
  }
}

function entriesIn(packed: DataView): number {
  let count = 0;
  for (let at = 0; at < packed.byteLength; count++) {
    at += packedHeaderBytes + packed.getUint32(at, true) + packed.getUint32(at + 4, true);
  }
  return count;
}

/** Moves the key of the entry at an offset over the crc of its record. Returns the entry's end. */
function joinKeyAndRecord(packed: Buffer, view: DataView, at: number, entry: number): number {
  const storedAt = at + packedHeaderBytes;
  const recordAt = storedAt + view.getUint32(at, true);
  const end = recordAt + view.getUint32(at + 4, true);
  const keyAt = storedAt === recordAt ? storedAt : storedAt + escapeBytesAt(packed, storedAt);
  if (end - recordAt < currentHeaderBytes) {
    throw corrupt('a record', packed.subarray(keyAt, recordAt));
  }
  columns.storedCrcs[entry] = view.getInt32(recordAt, true);
  let left = recordAt;
  for (; left - 4 >= keyAt; left -= 4) view.setInt32(left, view.getInt32(left - 4, true), true);
  while (left-- > keyAt) packed[left + crcBytes] = packed[left] as number;
  columns.ranges[2 * entry] = keyAt + crcBytes;
  columns.ranges[2 * entry + 1] = end - keyAt - crcBytes;
  columns.recordAts[entry] = recordAt;
  columns.versions[entry] = recordVersion(packed, recordAt);
  return end;
}
