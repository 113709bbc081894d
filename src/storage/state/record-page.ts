/**
 * The current records of one read of a scan, in their packed form (packed-entries.ts). One call of
 * the kernel verifies all of them, and strings are decoded without a Buffer for each.
 *
 * A record's checksum covers its key and the bytes after the crc. The page moves each key over the
 * crc, so that both are one range:
 *
 *   packed     | lengths | key | crc | version, kind | value |
 *   verified   | lengths | ... | key | version, kind | value |
 */
import type { Kernel } from '../../runtime/kernel/index.js';
import type { KeyValueEntry } from './key-value-store.js';
import { PackedParts, packedHeaderBytes } from './packed-entries.js';
import { escapeBytesAt } from './state-key.js';
import {
  corrupt,
  crcBytes,
  currentExpiry,
  currentHeaderBytes,
  currentValue,
  kindOfRecord,
  recordVersion,
  u32,
  valueKinds,
} from './state-record.js';
import type { EntryForm, FormedEntry, PartForm } from './store-cursor.js';
import type { HasExpired, VersionedEntry } from './stored-value.js';

/** Where the user key and the record of an entry lie. The key ends after the record's crc. */
interface RecordBounds {
  readonly keyAt: number;
  readonly recordAt: number;
  readonly end: number;
  /** Signed, because V8 heap-allocates numbers of 2^31 and above. */
  readonly crc: number;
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
    for (let at = 0; at < packed.length; ) {
      const bounds = joinKeyAndRecord(packed, at);
      this.#bounds.push(bounds);
      at = bounds.end;
    }
    this.#verify(kernel);
  }

  /** The records by user key, without their crc. They share the memory of the page. */
  records(): KeyValueEntry[] {
    return this.#bounds.map((bounds) => {
      return [this.#keyOf(bounds), this.#packed.subarray(bounds.recordAt, bounds.end)];
    });
  }

  /** Copies of the entries that a reader at the version sees. */
  entries(version: number, hasExpired: HasExpired, form: EntryForm): FormedEntry[] {
    const packed = this.#packed;
    const parts = new PackedParts(packed);
    const entries: FormedEntry[] = [];
    for (const { keyAt, recordAt, end } of this.#bounds) {
      if (recordVersion(packed, recordAt) > version) continue;
      const keyEnd = recordAt + crcBytes;
      if (kindOfRecord(packed, recordAt) === valueKinds.inline) {
        const key = this.#part(parts, form.keys, keyAt, keyEnd);
        entries.push([key, this.#part(parts, form.values, recordAt + currentHeaderBytes, end)]);
        continue;
      }
      const entry = entryOf(parts.copy(keyAt, keyEnd), parts.copy(recordAt, end));
      if (!hasExpired(entry[2] ?? 0, entry[0])) entries.push(entry);
    }
    return entries;
  }

  #part(parts: PackedParts, form: PartForm, from: number, to: number): Buffer | string {
    if (form === 'string') return this.#packed.toString(undefined, from, to);
    return form === 'bytes' ? parts.copy(from, to) : '';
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

/** Moves the key of the entry at an offset over the crc of its record. */
function joinKeyAndRecord(packed: Buffer, at: number): RecordBounds {
  const storedAt = at + packedHeaderBytes;
  const recordAt = storedAt + u32(packed, at);
  const end = recordAt + u32(packed, at + 4);
  const keyAt = storedAt === recordAt ? storedAt : storedAt + escapeBytesAt(packed, storedAt);
  if (end - recordAt < currentHeaderBytes) {
    throw corrupt('a record', packed.subarray(keyAt, recordAt));
  }
  const crc = u32(packed, recordAt) | 0;
  for (let i = recordAt - 1; i >= keyAt; i--) packed[i + crcBytes] = packed[i] as number;
  return { keyAt: keyAt + crcBytes, recordAt, end, crc };
}

function entryOf(key: Buffer, record: Buffer): VersionedEntry {
  const expiresMs = currentExpiry(record);
  return expiresMs === 0 ? [key, currentValue(record)] : [key, currentValue(record), expiresMs];
}
