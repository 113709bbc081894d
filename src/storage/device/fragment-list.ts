/**
 * A list of fragments of one volume as plain words, for index files and for messages between
 * threads, which carry it without a copy. A row has 8 words of 32 bits, little-endian:
 *
 *   word  0 1   blob, low and high
 *   word  2     stripe
 *   word  3     number
 *   word  4     offset in the volume, in blocks of 4 KiB
 *   word  5     bytes of data
 *   word  6     digest
 *   word  7     zero
 */
import { assert } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { FragmentName } from './fragment.ts';

export const listRowWords = 8;
export const listRowBytes = 4 * listRowWords;

/** A fragment in a volume. */
export interface ListedFragment extends FragmentName {
  /** Offset of its header in the volume. */
  readonly offset: number;
  /** Length of its data. */
  readonly bytes: number;
  readonly digest: number;
}

assert(
  new Uint8Array(new Uint32Array([1]).buffer)[0] === 1,
  'lists of fragments are words of a little-endian machine',
);

export function listOf(fragments: readonly ListedFragment[]): Uint32Array {
  const rows = new Uint32Array(fragments.length * listRowWords);
  for (const [row, fragment] of fragments.entries()) {
    const at = row * listRowWords;
    rows[at] = fragment.blob >>> 0;
    rows[at + 1] = Math.floor(fragment.blob / 2 ** 32);
    rows[at + 2] = fragment.stripe;
    rows[at + 3] = fragment.number;
    rows[at + 4] = fragment.offset / limits.blockBytes;
    rows[at + 5] = fragment.bytes;
    rows[at + 6] = fragment.digest;
  }
  return rows;
}

export function listLength(rows: Uint32Array): number {
  return rows.length / listRowWords;
}

export function listedFragments(rows: Uint32Array): ListedFragment[] {
  return Array.from({ length: listLength(rows) }, (_, row) => listedFragment(rows, row));
}

export function listedFragment(rows: Uint32Array, row: number): ListedFragment {
  const at = row * listRowWords;
  return {
    blob: (rows[at] as number) + (rows[at + 1] as number) * 2 ** 32,
    stripe: rows[at + 2] as number,
    number: rows[at + 3] as number,
    offset: (rows[at + 4] as number) * limits.blockBytes,
    bytes: rows[at + 5] as number,
    digest: rows[at + 6] as number,
  };
}
