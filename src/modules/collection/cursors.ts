/**
 * The cursors of pages. A cursor is base64url of a checksum, and of a key without its sublevel.
 *
 * The checksum covers the key and the query's scope: its index, `prefix` and `startsWith`. Its seed
 * has the direction of the query and the flags of the position. The other bounds may move between
 * two pages. The checksum only catches mistakes; `spanFrom` keeps a forged cursor within the range.
 */
import { crc32 } from 'node:zlib';
import { copyBytes, ScratchBytes, ThemisError } from '../../runtime/base/index.js';
import {
  type GivenBounds,
  higher,
  lower,
  type Sorting,
  type StoredSpan,
  sharedSpan,
  spanAfter,
} from './ranges.js';

export interface CursorQuery {
  readonly sorting: Sorting;
  readonly scope: StoredSpan;
  readonly reverse: boolean;
}

/** The point from which a page is read. */
export interface CursorPosition {
  readonly key: Buffer;
  /** The page ends here, so it is read against the direction of its query. */
  readonly isBackward: boolean;
  readonly includesKey: boolean;
}

const checksumBytes = 4;
const checkedBytes = new ScratchBytes();

export function cursorAt(query: CursorQuery, position: CursorPosition): string {
  const { gte, lt } = query.scope;
  const { key, isBackward, includesKey } = position;
  const checked = checkedBytes.take(gte.length + lt.length + key.length);
  checked.set(gte);
  checked.set(lt, gte.length);
  checked.set(key, gte.length + lt.length);
  const seed = (query.reverse ? 1 : 0) | (isBackward ? 2 : 0) | (includesKey ? 4 : 0);
  const start = query.sorting.prefix.length;
  const bytes = Buffer.allocUnsafe(checksumBytes + key.length - start);
  bytes.writeUInt32LE(crc32(checked, seed));
  copyBytes(bytes, checksumBytes, key, start, key.length - start);
  return bytes.toString('base64url');
}

/** The position of the page on the other side of the same point. */
export function opposite({ key, isBackward, includesKey }: CursorPosition): CursorPosition {
  return { key, isBackward: !isBackward, includesKey: !includesKey };
}

/** `span` has the keys within `bounds`. Throws THEMIS_CURSOR_INVALID. */
export function parseCursor(
  query: CursorQuery,
  bounds: GivenBounds,
  span: StoredSpan,
  cursor: unknown,
): CursorPosition {
  const bytes = Buffer.from(typeof cursor === 'string' ? cursor : '', 'base64url');
  const key = Buffer.concat([query.sorting.prefix, bytes.subarray(checksumBytes)]);
  if (isWithin(key, span) || isWithin(key, sharedSpan(query.sorting, bounds))) {
    for (const isBackward of [false, true]) {
      for (const includesKey of [false, true]) {
        const position = { key, isBackward, includesKey };
        if (cursorAt(query, position) === cursor) return position;
      }
    }
    // The checksum of 0.3.0 covers all bounds.
    const after = { key, isBackward: false, includesKey: false };
    if (cursorAt({ ...query, scope: span }, after) === cursor) return after;
  }
  const message =
    'The cursor is of no page with this index, prefix and direction; begin again without a cursor.';
  throw new ThemisError('THEMIS_CURSOR_INVALID', message);
}

function isWithin(key: Buffer, { gte, lt }: StoredSpan): boolean {
  return key.compare(gte) >= 0 && key.compare(lt) < 0;
}

/** The part of a span that a scan from the position reads. */
export function spanFrom(
  { key, includesKey }: CursorPosition,
  span: StoredSpan,
  isDescending: boolean,
): StoredSpan {
  const edge = includesKey === isDescending ? spanAfter(span, key).gte : key;
  return isDescending
    ? { gte: span.gte, lt: lower(span.lt, edge) }
    : { gte: higher(span.gte, edge), lt: span.lt };
}
