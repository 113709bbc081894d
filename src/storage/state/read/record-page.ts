/**
 * The current records of one read of a scan, in their packed form (packed-entries.ts). One call of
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
import { viewOf } from '../../../runtime/base/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import { isExpired, PageEntries } from '../cache/page-entries.js';
import type { KeyValueEntry } from '../kv/key-value-store.js';
import { packedHeaderBytes } from '../kv/packed-entries.js';
import { escapeBytesAt } from '../records/state-key.js';
import {
  corrupt,
  crcBytes,
  currentHeaderBytes,
  kindOfRecord,
  recordVersion,
} from '../records/state-record.js';
import type { EntryForm, FormedEntry } from '../records/store-cursor.js';
import type { HasExpired } from '../records/stored-value.js';

/** Where the user key and the record of an entry lie. The key ends after the record's crc. */
interface RecordBounds {
  readonly keyAt: number;
  readonly recordAt: number;
  readonly end: number;
  /** Signed, because V8 heap-allocates numbers of 2^31 and above. */
  readonly crc: number;
  readonly version: number;
}

/** Arguments of the kernel, shared by all pages. */
let ranges = new Uint32Array(0);
let crcs = new Uint32Array(0);

export class RecordPage {
  readonly #packed: Buffer;
  readonly #bounds: RecordBounds[] = [];

  /** Changes `packed`. Throws THEMIS_STATE_CORRUPT. */
  constructor(kernel: Kernel, packed: Buffer) {
    this.#packed = packed;
    const view = viewOf(packed);
    for (let at = 0; at < packed.length; ) {
      const bounds = joinKeyAndRecord(packed, view, at);
      this.#bounds.push(bounds);
      at = bounds.end;
    }
    this.#verify(kernel);
    for (const bounds of this.#bounds) zeroHeaders(view, bounds);
  }

  /** The records by user key, without crc and version. They share the memory of the page. */
  records(): KeyValueEntry[] {
    return this.#bounds.map((bounds) => {
      return [this.#keyOf(bounds), this.#packed.subarray(bounds.recordAt, bounds.end)];
    });
  }

  /** Copies of the entries that a reader at the version sees. */
  entries(version: number, hasExpired: HasExpired, form: EntryForm): FormedEntry[] {
    const packed = this.#packed;
    const page = new PageEntries(packed, packed.length, form);
    const entries: FormedEntry[] = [];
    for (const { keyAt, recordAt, end, version: written } of this.#bounds) {
      if (written > version) continue;
      const kind = kindOfRecord(packed, recordAt);
      const valueAt = recordAt + currentHeaderBytes;
      const entry = page.entry(kind, keyAt, recordAt + crcBytes, valueAt, end);
      if (!isExpired(entry, hasExpired)) entries.push(entry);
    }
    return entries;
  }

  #keyOf({ keyAt, recordAt }: RecordBounds): Buffer {
    return this.#packed.subarray(keyAt, recordAt + crcBytes);
  }

  #verify(kernel: Kernel): void {
    const all = this.#bounds;
    if (all.length === 0) return;
    if (crcs.length < all.length) {
      crcs = new Uint32Array(2 * all.length);
      ranges = new Uint32Array(2 * crcs.length);
    }
    all.forEach(({ keyAt, end }, at) => {
      ranges[2 * at] = keyAt;
      ranges[2 * at + 1] = end - keyAt;
    });
    kernel.crc32cRanges(this.#packed, ranges, all.length, crcs);
    const damaged = all.find(({ crc }, at) => crc !== ((crcs[at] as number) | 0));
    if (damaged !== undefined) throw corrupt('a record', this.#keyOf(damaged));
  }
}

/** Zeroes the 12 bytes before the key and the 7 of the version; `fill` would take longer. */
function zeroHeaders(view: DataView, { keyAt, recordAt }: RecordBounds): void {
  view.setInt32(keyAt - 12, 0);
  view.setInt32(keyAt - 8, 0);
  view.setInt32(keyAt - 4, 0);
  view.setInt32(recordAt + crcBytes, 0);
  view.setInt32(recordAt + crcBytes + 3, 0);
}

/** Moves the key of the entry at an offset over the crc of its record. */
function joinKeyAndRecord(packed: Buffer, view: DataView, at: number): RecordBounds {
  const storedAt = at + packedHeaderBytes;
  const recordAt = storedAt + view.getUint32(at, true);
  const end = recordAt + view.getUint32(at + 4, true);
  const keyAt = storedAt === recordAt ? storedAt : storedAt + escapeBytesAt(packed, storedAt);
  if (end - recordAt < currentHeaderBytes) {
    throw corrupt('a record', packed.subarray(keyAt, recordAt));
  }
  const crc = view.getInt32(recordAt, true);
  let left = recordAt;
  for (; left - 4 >= keyAt; left -= 4) view.setInt32(left, view.getInt32(left - 4, true), true);
  while (left-- > keyAt) packed[left + crcBytes] = packed[left] as number;
  const version = recordVersion(packed, recordAt);
  return { keyAt: keyAt + crcBytes, recordAt, end, crc, version };
}
