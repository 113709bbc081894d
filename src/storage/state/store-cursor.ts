/** Cursors over entries in the order of their keys. */
import type { StoredValue } from './stored-value.js';

/** `expiresMs` is there only for a value that expires: milliseconds since 1970. */
export type StoreEntry = [key: Uint8Array, value: StoredValue, expiresMs?: number];

export interface StoreCursor {
  /** Up to `count` further entries; none only at the end. */
  nextv(count: number): Promise<StoreEntry[]>;
  seek(target: Uint8Array): void;
  close(): Promise<void>;
  /** Where present, called whenever the cursor is closed. */
  onClose?: () => void;
}

/** A large value does not count: it is read later. */
export function bytesOfEntry(entry: StoreEntry): number {
  const value = entry[1];
  return entry[0].length + (value instanceof Uint8Array ? value.length : 0);
}

/** The same cursor, read in another way. */
export function readBy(cursor: StoreCursor, nextv: StoreCursor['nextv']): StoreCursor {
  return { nextv, seek: (target) => cursor.seek(target), close: () => cursor.close() };
}

/** The entries that pass. */
export function filtered(cursor: StoreCursor, passes: (entry: StoreEntry) => boolean): StoreCursor {
  return readBy(cursor, async (count) => {
    for (;;) {
      const entries = await cursor.nextv(count);
      const left = entries.filter(passes);
      if (left.length > 0 || entries.length === 0) return left;
    }
  });
}

/** The remaining entries, in pages of up to `count`; closes the cursor. */
export async function* pagesOf<Entry>(
  cursor: { nextv(count: number): Promise<Entry[]>; close(): Promise<void> },
  count: number,
): AsyncGenerator<Entry[], void, undefined> {
  try {
    for (;;) {
      const page = await cursor.nextv(count);
      if (page.length === 0) return;
      yield page;
    }
  } finally {
    await cursor.close();
  }
}
