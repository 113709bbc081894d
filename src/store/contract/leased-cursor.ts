/** A cursor with a lease: if its user leaves it open, it closes when the lease expires. */
import {
  type EntryForm,
  type FormedEntry,
  nextIn,
  type StoreCursor,
  type StoreEntry,
} from '../../storage/state/index.js';
import type { LeaseHolder, SnapshotLease, SnapshotLeases } from './snapshot-leases.js';

const done = Promise.resolve();

/**
 * Invariant: the inner cursor is closed once, by `close` or after the read in flight at the expiry.
 */
export class LeasedCursor implements StoreCursor {
  readonly #cursor: StoreCursor;
  readonly #lease: SnapshotLease;
  #reading: Promise<unknown> = done;

  constructor(cursor: StoreCursor, leases: SnapshotLeases, holder: LeaseHolder) {
    this.#cursor = cursor;
    this.#lease = leases.grant(holder, async () => {
      await this.#reading.catch(() => undefined); // The reader gets the error.
      await cursor.close();
    });
    if (cursor.onClose !== undefined) cursor.onClose = () => this.#lease.close();
  }

  get hasExpired(): boolean {
    return this.#lease.hasExpired;
  }

  /** One call at a time. */
  nextv(count: number): Promise<StoreEntry[]> {
    this.#lease.check();
    return this.#remember(this.#cursor.nextv(count));
  }

  nextIn(form: EntryForm, count: number): Promise<FormedEntry[]> {
    this.#lease.check();
    return this.#remember(nextIn(this.#cursor, form, count));
  }

  /** Reads an entry's large value while the cursor keeps it from being deleted. */
  use<T>(read: () => Promise<T>): Promise<T> {
    return this.#lease.use(read);
  }

  seek(target: Uint8Array): void {
    if (!this.#lease.hasExpired) this.#cursor.seek(target);
  }

  async close(): Promise<void> {
    // Drops the last page, which the garbage collector would otherwise promote.
    this.#reading = done;
    if (this.#lease.close()) await this.#cursor.close();
  }

  #remember<T>(read: Promise<T>): Promise<T> {
    this.#reading = read;
    return read;
  }
}
