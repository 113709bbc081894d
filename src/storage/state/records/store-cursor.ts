/** Cursors over entries in the order of their keys. */
import { limits } from '../../../runtime/config/index.ts';
import { BlobReference, type StoredValue } from './stored-value.ts';

/** `expiresMs` is there only for a value that expires: milliseconds since 1970. */
export type StoreEntry = [key: Uint8Array, value: StoredValue, expiresMs?: number];

/**
 * How a reader wants keys or values: as bytes, as a string decoded from UTF-8, as a string with a
 * character for each byte, or not at all.
 */
export type PartForm = 'bytes' | 'string' | 'latin1' | 'unused';

export interface EntryForm {
  readonly keys: PartForm;
  readonly values: PartForm;
}

export const asBytes: EntryForm = { keys: 'bytes', values: 'bytes' };
export const asUnused: EntryForm = { keys: 'unused', values: 'unused' };

/** A cursor may return bytes whatever form was asked for. A large value's key is always bytes. */
export type FormedEntry = [
  key: Uint8Array | string,
  value: StoredValue | string,
  expiresMs?: number,
];

/** The reads of a cursor that return without a promise. */
export interface ImmediateReads {
  /** Whether the range has no further entries. False may also precede the end. */
  readonly isDone: boolean;
  /** Whether reads have blocked the event loop for so long that the next one must `pause`. */
  readonly mustPause: boolean;
  /**
   * Up to `count` further entries, perhaps none; null if memory cannot answer. An entry has no
   * expiry. Its key lacks the first `prefixBytes`, unless its value is large.
   */
  readNow(form: EntryForm, count: number, prefixBytes: number): FormedEntry[] | null;
  /** A reader awaits this before it answers. Null unless `mustPause`. */
  pause(): Promise<void> | null;
}

export interface StoreCursor {
  /** Present while the cursor has no snapshot. Its `close` then cannot fail, and needs no wait. */
  readonly immediate?: ImmediateReads | undefined;
  /** Up to `count` further entries; none only at the end. */
  nextv(count: number): Promise<StoreEntry[]>;
  /** Like `nextv`, but skips allocating the Buffers that `form` does not need. */
  nextIn?(form: EntryForm, count: number): Promise<FormedEntry[]>;
  /**
   * Counts some further entries, in any order; 0 only at the end. It may follow reads, but no
   * seek, and a read may follow it only after a seek.
   */
  skip?(): Promise<number>;
  seek(target: Uint8Array): void;
  close(): Promise<void>;
  /** Where present, called whenever the cursor is closed. */
  onClose?: () => void;
}

export function nextIn(
  cursor: StoreCursor,
  form: EntryForm,
  count: number,
): Promise<FormedEntry[]> {
  return cursor.nextIn?.(form, count) ?? cursor.nextv(count);
}

export function skipOf(cursor: StoreCursor): Promise<number> {
  return cursor.skip?.() ?? skipByReading(cursor);
}

export async function skipByReading(cursor: StoreCursor): Promise<number> {
  return (await nextIn(cursor, asUnused, limits.skippedEntriesMax)).length;
}

/** Size of an entry. A large value does not count, because it is read later. */
export function bytesOfEntry(entry: FormedEntry): number {
  const value = entry[1];
  return entry[0].length + (value instanceof BlobReference ? 0 : value.length);
}

/** Wraps the cursor with a different `nextv`. */
export function readBy(cursor: StoreCursor, nextv: StoreCursor['nextv']): StoreCursor {
  return { nextv, seek: (target) => cursor.seek(target), close: () => cursor.close() };
}

/** Wraps each read and each count of the cursor, whose results stay the same. */
export function readThrough(
  cursor: StoreCursor,
  around: <T>(read: () => Promise<T>) => Promise<T>,
): StoreCursor {
  return {
    nextv: (count) => around(() => cursor.nextv(count)),
    skip: () => around(() => skipOf(cursor)),
    seek: (target) => cursor.seek(target),
    close: () => cursor.close(),
  };
}

/** A cursor over the entries for which `passes` is true. */
export function filtered(cursor: StoreCursor, passes: (entry: StoreEntry) => boolean): StoreCursor {
  return readBy(cursor, async (count) => {
    for (;;) {
      const entries = await cursor.nextv(count);
      const left = entries.filter(passes);
      if (left.length > 0 || entries.length === 0) return left;
    }
  });
}

/** The remaining entries, or the first `most`, in pages of up to `count`; closes the cursor. */
export async function* pagesOf<Entry>(
  cursor: { nextv(count: number): Promise<Entry[]>; close(): Promise<void> },
  count: number,
  most = Number.POSITIVE_INFINITY,
): AsyncGenerator<Entry[], void, undefined> {
  try {
    for (let left = most; left > 0;) {
      const page = await cursor.nextv(Math.min(count, left));
      if (page.length === 0) return;
      left -= page.length;
      yield page;
    }
  } finally {
    await cursor.close();
  }
}
