/**
 * The entries of one block of a LevelDB table, after decompression.
 *
 *   | entries | restart offsets u32 | their count u32 |
 *
 *   entry   varint shared | varint unshared | varint valueBytes | unshared bytes of the key | value
 *
 * A key begins with `shared` bytes of the key before it. The keys of data and index blocks are
 * internal keys: the stored key, then a u64 of (sequence number << 8 | type).
 */
import { type ByteReader, tryRead, viewOf } from '../../runtime/base/index.ts';

export interface BlockEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** One write of a key. */
export interface KeyVersion {
  readonly key: Uint8Array;
  /** LevelDB numbers all writes of a folder in their order. */
  readonly sequence: number;
  readonly isDeletion: boolean;
}

const trailerBytes = 8;

/** The first `most` entries; null for a malformed block. The values are views of it. */
export function entriesOfBlock(
  block: Uint8Array,
  most = Number.POSITIVE_INFINITY,
): BlockEntry[] | null {
  if (block.length < 4) return null;
  const restarts = viewOf(block).getUint32(block.length - 4, true);
  // As LevelDB reads the zeros with which a salvage replaces a block.
  if (restarts === 0) return [];
  const entriesEnd = block.length - 4 - restarts * 4;
  if (entriesEnd < 0) return null;
  return tryRead(block.subarray(0, entriesEnd), (reader) => readEntries(reader, most)) ?? null;
}

function readEntries(reader: ByteReader, most: number): BlockEntry[] {
  const entries: BlockEntry[] = [];
  let previous: Uint8Array = new Uint8Array(0);
  while (reader.left > 0 && entries.length < most) {
    const [shared, unshared, valueBytes] = [reader.varint(), reader.varint(), reader.varint()];
    reader.check(shared <= previous.length, 'a key shares more than the key before has');
    const rest = reader.take(unshared);
    const key = Buffer.allocUnsafe(shared + unshared);
    for (let i = 0; i < shared; i++) key[i] = previous[i] as number;
    key.set(rest, shared);
    entries.push({ key, value: reader.take(valueBytes) });
    previous = key;
  }
  return entries;
}

export function parseInternalKey(internal: Uint8Array): KeyVersion {
  const end = Math.max(0, internal.length - trailerBytes);
  let sequence = 0;
  for (let i = internal.length - 1; i > end; i--) {
    sequence = sequence * 256 + (internal[i] as number);
  }
  return { key: internal.subarray(0, end), sequence, isDeletion: internal[end] === 0 };
}
