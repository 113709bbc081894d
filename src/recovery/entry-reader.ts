/** Entries of a cursor one by one, read many at a time. */
import { MiB } from '../base/index.js';
import { limits } from '../config/index.js';
import type { PublicStore } from '../shard/index.js';
import {
  BlobReference,
  type StoreCursor,
  type StoredValue,
  type StoreEntry,
} from '../state/index.js';

export type BackupEntry = Readonly<StoreEntry>;

/** Target size of one read; the count is estimated from the previous entries. */
const readBytes = 1 * MiB;
const entriesMax = 256;
const entriesAtFirst = 8;

export class EntryReader {
  readonly #cursor: StoreCursor;
  readonly #read: (entries: readonly BackupEntry[], bytes: number) => Promise<void>;
  #ahead: readonly BackupEntry[] = [];
  #at = 0;
  #count = entriesAtFirst;

  /** `read` is called with each page of entries before the first of them is returned. */
  constructor(
    cursor: StoreCursor,
    read: (entries: readonly BackupEntry[], bytes: number) => Promise<void>,
  ) {
    this.#cursor = cursor;
    this.#read = read;
  }

  async next(): Promise<BackupEntry | null> {
    if (this.#at === this.#ahead.length) await this.#readAhead();
    return this.#ahead[this.#at++] ?? null;
  }

  close(): Promise<void> {
    return this.#cursor.close();
  }

  async #readAhead(): Promise<void> {
    this.#ahead = await this.#cursor.nextv(this.#count);
    this.#at = 0;
    if (this.#ahead.length === 0) return;
    let bytes = 0;
    for (const [key, value] of this.#ahead) bytes += key.length + inlineBytes(value);
    const fitting = Math.floor((readBytes * this.#ahead.length) / Math.max(1, bytes));
    this.#count = Math.min(entriesMax, Math.max(1, fitting));
    await this.#read(this.#ahead, bytes);
  }
}

/** Reads large values whole, for a target that is a cluster: it may store them inline. */
export class WholeCursor implements StoreCursor {
  readonly #store: PublicStore;
  readonly #cursor: StoreCursor;

  constructor(store: PublicStore, cursor: StoreCursor) {
    this.#store = store;
    this.#cursor = cursor;
  }

  async nextv(): Promise<StoreEntry[]> {
    // One at a time, because each may have the maximum size.
    const entries = await this.#cursor.nextv(1);
    for (const entry of entries) {
      if (entry[1] instanceof BlobReference) entry[1] = await this.#whole(entry[0], entry[1]);
    }
    return entries;
  }

  seek(target: Uint8Array): void {
    this.#cursor.seek(target);
  }

  close(): Promise<void> {
    return this.#cursor.close();
  }

  async #whole(key: Uint8Array, value: BlobReference): Promise<StoredValue> {
    const bytes = (await this.#store.stat(key))?.bytes ?? 0;
    return bytes <= limits.valueBytesMax ? this.#store.whole(value) : value;
  }
}

function inlineBytes(value: StoredValue): number {
  return value instanceof BlobReference ? 0 : value.length;
}
