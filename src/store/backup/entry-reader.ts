/** Entries of a cursor one by one, read many at a time. */
import { harmless, MiB } from '../../runtime/base/index.ts';
import { chunksOfKey, lengthOf } from '../../storage/blob/index.ts';
import {
  BlobReference,
  bytesOfEntry,
  isReserved,
  readBy,
  type StoreCursor,
  type StoreEntry,
} from '../../storage/state/index.ts';

export type BackupEntry = Readonly<StoreEntry>;

/** The size of a page. Reserved keys and the bytes of large values do not count. */
export interface PageSize {
  readonly entries: number;
  readonly bytes: number;
}

export type PageListener = (entries: readonly BackupEntry[], size: PageSize) => Promise<void>;

/** Target size of one read; the count is estimated from the previous entries. */
const readBytes = 1 * MiB;
const entriesMax = 1_000;
const entriesAtFirst = 8;

export class EntryReader {
  readonly #cursor: StoreCursor;
  readonly #read: PageListener;
  #ahead: readonly BackupEntry[] = [];
  #at = 0;
  #count = entriesAtFirst;

  /** `read` is called with each page of entries before the first of them is returned. */
  constructor(cursor: StoreCursor, read: PageListener) {
    this.#cursor = cursor;
    this.#read = read;
  }

  /** The next entry if it was read already; `take() ?? await next()` saves a promise an entry. */
  take(): BackupEntry | undefined {
    return this.#at < this.#ahead.length ? this.#ahead[this.#at++] : undefined;
  }

  async next(): Promise<BackupEntry | null> {
    if (this.#at === this.#ahead.length) await this.#readAhead();
    return this.take() ?? null;
  }

  /** Passes all remaining pages to the listener, and closes the cursor. */
  async readAll(): Promise<void> {
    try {
      do await this.#readAhead();
      while (this.#ahead.length > 0);
    } finally {
      await this.close();
    }
  }

  close(): Promise<void> {
    return this.#cursor.close();
  }

  async #readAhead(): Promise<void> {
    this.#ahead = await this.#cursor.nextv(this.#count);
    this.#at = 0;
    if (this.#ahead.length === 0) return;
    const bytes = this.#ahead.reduce((sum, entry) => sum + bytesOf(entry), 0);
    const fitting = Math.floor((readBytes * this.#ahead.length) / Math.max(1, bytes));
    this.#count = Math.min(entriesMax, Math.max(1, fitting));
    await this.#read(this.#ahead, sizeOfPage(this.#ahead));
  }
}

function bytesOf(entry: BackupEntry): number {
  return bytesOfEntry(entry as StoreEntry);
}

export function sizeOfPage(page: readonly BackupEntry[]): PageSize {
  const size = { entries: 0, bytes: 0 };
  for (const entry of page) {
    if (isReserved(entry[0])) continue;
    size.entries++;
    size.bytes += bytesOf(entry);
  }
  return size;
}

/** Asks for the next page while the caller works on this one. The caller must not seek. */
export function prefetching(cursor: StoreCursor): StoreCursor {
  let next: Promise<StoreEntry[]> | null = null;
  let settled: Promise<unknown> = Promise.resolve();
  const nextv = async (count: number): Promise<StoreEntry[]> => {
    const page = await (next ?? cursor.nextv(count));
    if (page.length === 0) return page;
    next = cursor.nextv(count);
    settled = next.catch(harmless('the next read awaits it'));
    return page;
  };
  return { ...readBy(cursor, nextv), close: () => settled.then(() => cursor.close()) };
}

/**
 * Replaces references by their bytes for all large values of at most `bytesMax`.
 * Each such value ends its page, which bounds the memory.
 */
export function wholeValues(
  cursor: StoreCursor,
  bytesMax: number,
  readLarge: (reference: BlobReference) => AsyncIterable<Buffer>,
): StoreCursor {
  let ahead: StoreEntry[] = [];
  return readBy(cursor, async (count) => {
    if (ahead.length === 0) ahead = await cursor.nextv(count);
    const at = ahead.findIndex(([, value]) => {
      return value instanceof BlobReference && lengthOf(value.manifest) <= bytesMax;
    });
    const page = ahead.splice(0, at < 0 ? ahead.length : at + 1);
    const entry = page[at];
    if (entry?.[1] instanceof BlobReference) {
      const chunks = chunksOfKey(entry[0], readLarge(entry[1]));
      entry[1] = Buffer.concat(await Array.fromAsync(chunks));
    }
    return page;
  });
}
