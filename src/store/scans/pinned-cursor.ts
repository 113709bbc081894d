/** A cursor with a pin: if its user leaves it open, it closes when the pin expires. */

import { harmless } from '../../runtime/base/index.js';
import {
  type EntryForm,
  type FormedEntry,
  type ImmediateReads,
  nextIn,
  type StoreCursor,
  type StoreEntry,
  skipOf,
} from '../../storage/state/index.js';
import type { PinHolder, SnapshotPin, SnapshotPins } from './snapshot-pins.js';

const done = Promise.resolve();

/**
 * Invariant: the inner cursor is closed once, by `close` or after the read in flight at the expiry.
 */
export class PinnedCursor implements StoreCursor {
  readonly #cursor: StoreCursor;
  readonly #pin: SnapshotPin;
  #reading: Promise<unknown> = done;

  constructor(cursor: StoreCursor, pins: SnapshotPins, holder: PinHolder) {
    this.#cursor = cursor;
    this.#pin = pins.grant(holder, async () => {
      await this.#reading.catch(harmless('the reader gets the error'));
      await cursor.close();
    });
    if (cursor.onClose !== undefined) cursor.onClose = () => this.#pin.close();
  }

  get hasExpired(): boolean {
    return this.#pin.hasExpired;
  }

  get immediate(): ImmediateReads | undefined {
    return this.#pin.hasExpired ? undefined : this.#cursor.immediate;
  }

  /** One call at a time. */
  nextv(count: number): Promise<StoreEntry[]> {
    this.#pin.check();
    return this.#remember(this.#cursor.nextv(count));
  }

  nextIn(form: EntryForm, count: number): Promise<FormedEntry[]> {
    this.#pin.check();
    return this.#remember(nextIn(this.#cursor, form, count));
  }

  skip(): Promise<number> {
    this.#pin.check();
    return this.#remember(skipOf(this.#cursor));
  }

  /** Reads an entry's large value while the cursor keeps it from being deleted. */
  use<T>(read: () => Promise<T>): Promise<T> {
    return this.#pin.use(read);
  }

  seek(target: Uint8Array): void {
    if (!this.#pin.hasExpired) this.#cursor.seek(target);
  }

  close(): Promise<void> {
    // Drops the last page, which the garbage collector would otherwise promote.
    this.#reading = done;
    return this.#pin.close() ? this.#cursor.close() : done;
  }

  #remember<T>(read: Promise<T>): Promise<T> {
    this.#reading = read;
    return read;
  }
}
