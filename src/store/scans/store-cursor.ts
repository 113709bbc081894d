/** Cursors that hold a version, that open later, or that read a list. */

import { isInRange, nameOf } from '../../protocols/transaction/index.ts';
import {
  compareBytes,
  harmless,
  isBytes,
  type KeyRange,
  lowerBound,
} from '../../runtime/base/index.ts';
import {
  type EntryForm,
  type FormedEntry,
  type ImmediateReads,
  nextIn,
  type StoreCursor,
  type StoreEntry,
  skipOf,
} from '../../storage/state/index.ts';

/** A cursor whose version is held until it is closed. */
export class HoldingCursor implements StoreCursor {
  readonly #cursor: StoreCursor;
  readonly #release: () => void;

  constructor(cursor: StoreCursor, release: () => void) {
    this.#cursor = cursor;
    this.#release = release;
  }

  get immediate(): ImmediateReads | undefined {
    return this.#cursor.immediate;
  }

  nextv(count: number): Promise<StoreEntry[]> {
    return this.#cursor.nextv(count);
  }

  nextIn(form: EntryForm, count: number): Promise<FormedEntry[]> {
    return nextIn(this.#cursor, form, count);
  }

  skip(): Promise<number> {
    return skipOf(this.#cursor);
  }

  seek(target: Uint8Array): void {
    this.#cursor.seek(target);
  }

  async close(): Promise<void> {
    try {
      await this.#cursor.close();
    } finally {
      this.#release();
    }
  }
}

/** A cursor that opens later: when the state has applied enough, or a version is known. */
export class WaitingCursor implements StoreCursor {
  readonly #opened: Promise<StoreCursor>;
  readonly #failed: (error: unknown) => void;
  /** Set by the first read. Seeks then reach it at once, so that it can drop its buffers. */
  #cursor: StoreCursor | null = null;
  #target: Uint8Array | null = null;

  constructor(opened: Promise<StoreCursor>, failed: (error: unknown) => void = () => undefined) {
    this.#opened = opened;
    this.#failed = failed;
    opened.catch(harmless('`nextv` awaits it'));
  }

  async nextv(count: number): Promise<StoreEntry[]> {
    return (await this.#positioned()).nextv(count);
  }

  async nextIn(form: EntryForm, count: number): Promise<FormedEntry[]> {
    return nextIn(await this.#positioned(), form, count);
  }

  async skip(): Promise<number> {
    return skipOf(await this.#positioned());
  }

  seek(target: Uint8Array): void {
    if (this.#cursor === null) this.#target = target;
    else this.#cursor.seek(target);
  }

  async close(): Promise<void> {
    const cursor = await this.#opened.catch(harmless('no cursor is open'));
    await cursor?.close();
  }

  async #positioned(): Promise<StoreCursor> {
    const cursor = await this.#opened.catch((error: unknown) => {
      this.#failed(error);
      throw error;
    });
    this.#cursor = cursor;
    if (this.#target !== null) cursor.seek(this.#target);
    this.#target = null;
    return cursor;
  }
}

/** A cursor over the entries of a range, which are in its order. */
export class ListCursor implements StoreCursor {
  readonly #entries: readonly StoreEntry[];
  readonly #range: KeyRange;
  #at = 0;

  constructor(entries: readonly StoreEntry[], range: KeyRange) {
    this.#entries = entries;
    this.#range = range;
  }

  async nextv(count: number): Promise<StoreEntry[]> {
    const page = this.#entries.slice(this.#at, this.#at + count);
    this.#at += page.length;
    // Copies, because iterators change the entries, and their callers own the bytes.
    return page.map(([key, value, ...expiry]): StoreEntry => {
      return [Buffer.from(key), isBytes(value) ? Buffer.from(value) : value, ...expiry];
    });
  }

  seek(target: Uint8Array): void {
    const from = lowerBound(0, this.#entries.length, (at) => {
      const order = compareBytes((this.#entries[at] as StoreEntry)[0], target);
      return this.#range.reverse === true ? order > 0 : order < 0;
    });
    // As in Level, a target outside of the range ends the cursor.
    this.#at = isInRange(nameOf(target), this.#range) ? from : this.#entries.length;
  }

  async close(): Promise<void> {
    this.#at = this.#entries.length;
  }
}
