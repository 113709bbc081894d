/** A cursor with a pin: if its user leaves it open, it closes when the pin expires. */

import {
  type EntryForm,
  type FormedEntry,
  type ImmediateReads,
  nextIn,
  type StoreCursor,
  type StoreEntry,
  skipOf,
} from '../../storage/state/index.ts';
import type { PinHolder, SnapshotPin, SnapshotPins } from './snapshot-pins.ts';

const done = Promise.resolve();
const emptyCursor: StoreCursor = {
  nextv: async () => [],
  seek: () => undefined,
  close: () => done,
};

/**
 * Invariants: the inner cursor is closed once, by `close` or after the read in flight at the
 * expiry. A read that fails may have taken entries with it, so all reads fail alike until a seek.
 */
export class PinnedCursor implements StoreCursor {
  #cursor: StoreCursor;
  readonly #pin: SnapshotPin;
  #reading: Promise<unknown> = done;
  #failure: { readonly error: unknown } | null = null;

  constructor(cursor: StoreCursor, pins: SnapshotPins, holder: PinHolder) {
    this.#cursor = cursor;
    this.#pin = pins.grant(holder, async () => {
      await this.#reading;
      await this.#cursor.close();
    });
    if (cursor.onClose !== undefined) cursor.onClose = this.#pin.close.bind(this.#pin);
  }

  get hasExpired(): boolean {
    return this.#pin.hasExpired;
  }

  get immediate(): ImmediateReads | undefined {
    return this.#pin.hasExpired || this.#failure !== null ? undefined : this.#cursor.immediate;
  }

  /** One call at a time. */
  nextv(count: number): Promise<StoreEntry[]> {
    return this.#refusal() ?? this.#remember(this.#cursor.nextv(count));
  }

  nextIn(form: EntryForm, count: number): Promise<FormedEntry[]> {
    return this.#refusal() ?? this.#remember(nextIn(this.#cursor, form, count));
  }

  skip(): Promise<number> {
    return this.#refusal() ?? this.#remember(skipOf(this.#cursor));
  }

  /** Reads an entry's large value while the cursor keeps it from being deleted. */
  use<T>(read: () => Promise<T>): Promise<T> {
    return this.#pin.use(read);
  }

  seek(target: Uint8Array): void {
    this.#failure = null;
    if (!this.#pin.hasExpired) this.#cursor.seek(target);
  }

  /** Drops the cursor and its pages: a closed iterator survives scavenges (READS.md, "Garbage"). */
  close(): Promise<void> {
    if (!this.#pin.close()) return done;
    const cursor = this.#cursor;
    this.#cursor = emptyCursor;
    this.#reading = done;
    return cursor.close();
  }

  /** Throws THEMIS_SNAPSHOT_EXPIRED. */
  #refusal(): Promise<never> | null {
    this.#pin.check();
    return this.#failure && Promise.reject(this.#failure.error);
  }

  #remember<T>(read: Promise<T>): Promise<T> {
    this.#reading = read.catch((error: unknown) => {
      this.#failure = { error };
    });
    return read;
  }
}
