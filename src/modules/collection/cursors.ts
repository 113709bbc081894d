/**
 * The cursors of pages. A cursor goes to a browser, and its key may be that of a record that a
 * filter has rejected. So it is sealed: base64url of the encrypted flags and key of its position.
 *
 * The seal covers the query's direction and scope: its index, `prefix` and `startsWith`. The other
 * bounds may move between two pages.
 */
import { crc32 } from 'node:zlib';
import { copyBytes, ThemisError } from '../../runtime/base/index.ts';
import {
  type GivenBounds,
  higher,
  isWithin,
  lower,
  type Sorting,
  type StoredSpan,
  sharedSpan,
  spanAfter,
} from './ranges.ts';
import { sealed, unsealed } from './sealed-bytes.ts';
import type { QueryPage } from './types.ts';

export interface CursorQuery {
  readonly sorting: Sorting;
  readonly scope: StoredSpan;
  readonly reverse: boolean;
  readonly secret: string;
  /** The prefix that seals and checksums cover. It stays when an index gets a successor. */
  readonly namedPrefix: Buffer;
  /**
   * A collection without an `id` has given out unsealed cursors, which browsers and jobs may have
   * stored. Anyone can forge them, and so probe for the keys that a filter rejects.
   */
  readonly takesPlain: boolean;
}

/** The point from which a page is read. */
export interface CursorPosition {
  readonly key: Buffer;
  /** The page ends here, so it is read against the direction of its query. */
  readonly isBackward: boolean;
  readonly includesKey: boolean;
}

const flags = { reverse: 1, isBackward: 2, includesKey: 4 } as const;
const checksumBytes = 4;

/** Seals its cursor at the first call: that takes longer than a short page, and many go unread. */
type LazyCursor = () => string;

export function cursorAt(query: CursorQuery, position: CursorPosition): LazyCursor {
  const { key } = position;
  const start = query.sorting.prefix.length;
  const text = Buffer.allocUnsafe(1 + key.length - start);
  text[0] = flagsOf(query, position);
  copyBytes(text, 1, key, start, key.length - start);
  let cursor: string | undefined;
  return () => {
    // The start of a scope determines its end.
    cursor ??= sealed(query.secret, named(query, query.scope.gte), text).toString('base64url');
    return cursor;
  };
}

/** Its cursors are own properties, so copies and JSON have them. */
export function pageWith<T>(records: T[], next?: LazyCursor, before?: LazyCursor): QueryPage<T> {
  if (before !== undefined) {
    return {
      records,
      get cursor() {
        return next?.();
      },
      get previous() {
        return before();
      },
    };
  }
  if (next === undefined) return { records, cursor: undefined };
  return {
    records,
    get cursor() {
      return next();
    },
  };
}

function flagsOf({ reverse }: CursorQuery, { isBackward, includesKey }: CursorPosition): number {
  const ofPosition = (isBackward ? flags.isBackward : 0) | (includesKey ? flags.includesKey : 0);
  return ofPosition | (reverse ? flags.reverse : 0);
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
  const position =
    bytes.toString('base64url') === cursor
      ? (sealedPosition(query, bytes) ?? plainPosition(query, span, bytes))
      : undefined;
  const isOfRange = ({ key }: CursorPosition) =>
    isWithin(key, span) || isWithin(key, sharedSpan(query.sorting, bounds));
  if (position !== undefined && isOfRange(position)) return position;
  const message =
    'The cursor is of no page with this index, prefix and direction; begin again without a cursor.';
  throw new ThemisError('THEMIS_CURSOR_INVALID', message);
}

function sealedPosition(query: CursorQuery, bytes: Buffer): CursorPosition | undefined {
  const text = unsealed(query.secret, named(query, query.scope.gte), bytes);
  if (text === null) return undefined;
  const key = Buffer.concat([query.sorting.prefix, text.subarray(1)]);
  const position = positionAt(key, text.readUInt8());
  return flagsOf(query, position) === text[0] ? position : undefined;
}

/** A checksum and the key. The checksum covers the scope, or else the span; the flags seed it. */
function plainPosition(query: CursorQuery, span: StoredSpan, bytes: Buffer) {
  if (!query.takesPlain || bytes.length < checksumBytes) return undefined;
  const key = Buffer.concat([query.sorting.prefix, bytes.subarray(checksumBytes)]);
  const checked = [query.scope, span].map(({ gte, lt }) =>
    Buffer.concat([gte, lt, key].map((one) => named(query, one))),
  );
  return [0, flags.isBackward, flags.includesKey, flags.isBackward | flags.includesKey]
    .map((bits) => positionAt(key, bits))
    .find((one) => checked.some((all) => crc32(all, flagsOf(query, one)) === bytes.readUInt32LE()));
}

function named({ sorting: { prefix }, namedPrefix }: CursorQuery, key: Buffer): Buffer {
  return prefix === namedPrefix ? key : Buffer.concat([namedPrefix, key.subarray(prefix.length)]);
}

function positionAt(key: Buffer, bits: number): CursorPosition {
  const has = (flag: number) => (bits & flag) !== 0;
  return { key, isBackward: has(flags.isBackward), includesKey: has(flags.includesKey) };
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
