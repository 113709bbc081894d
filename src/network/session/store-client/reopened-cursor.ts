/** A cursor of a shared handle. Until its first page, it can begin again at the next owner. */

import { harmless, type KeyRange } from '../../../runtime/base/index.ts';
import type { StoreCursor, StoreEntry } from '../../../storage/state/index.ts';
import type { Latch } from '../../../store/writes/index.ts';
import type { RemoteCursor } from '../client/remote-cursor.ts';
import type { RemoteReads } from '../client/remote-reads.ts';
import type { StoreLink } from './store-link.ts';

interface OpenedCursor {
  readonly connection: RemoteReads;
  readonly cursor: RemoteCursor;
}

/** Invariant: it shows one version, and no write that its handle has called after its creation. */
export class ReopenedCursor implements StoreCursor {
  readonly #link: StoreLink;
  readonly #range: KeyRange;
  readonly #begun: Promise<unknown>;
  /** Blocks no write, and records whether one has followed. Null after the first page. */
  #latch: Latch | null;
  #opened: OpenedCursor | null = null;
  /** Whether an owner has confirmed the open. Until then, later writes of the range wait. */
  #isConfirmed = false;
  /** The target of a seek before the first page. */
  #target: Uint8Array | null = null;

  constructor(link: StoreLink, range: KeyRange) {
    this.#link = link;
    this.#range = range;
    this.#latch = link.order.latchRead(range);
    this.#latch.expire();
    this.#begun = link.read(range, async (connection) => {
      await this.#openAt(connection).opened;
      this.#isConfirmed = true;
    });
    this.#begun.catch(harmless('the first read awaits it'));
  }

  nextv(count: number): Promise<StoreEntry[]> {
    return this.#read((cursor) => cursor.nextv(count));
  }

  skip(): Promise<number> {
    return this.#read((cursor) => cursor.skip());
  }

  async #read<T>(step: (cursor: RemoteCursor) => Promise<T>): Promise<T> {
    if (this.#latch === null && this.#opened !== null) return step(this.#opened.cursor);
    const page = this.#link.ask((connection) => {
      const cursor = this.#openAt(connection);
      if (this.#target !== null) cursor.seek(this.#target);
      return step(cursor);
    });
    await Promise.all([this.#begun, page]);
    this.#stay();
    return page;
  }

  seek(target: Uint8Array): void {
    if (this.#latch === null) this.#opened?.cursor.seek(target);
    else this.#target = Uint8Array.from(target);
  }

  async close(): Promise<void> {
    this.#stay();
    // Not awaited: between owners, the open still waits.
    void Promise.allSettled([this.#begun]).then(() => this.#opened?.cursor.close());
  }

  /** After a later write the cursor stays with its lost connection, and fails with it. */
  #openAt(connection: RemoteReads): RemoteCursor {
    const mayMove = this.#latch !== null && !(this.#isConfirmed && this.#latch.isOvertaken);
    if (this.#opened === null || (this.#opened.connection !== connection && mayMove)) {
      this.#opened = { connection, cursor: connection.iterate(this.#range, { kind: 'newest' }) };
    }
    return this.#opened.cursor;
  }

  #stay(): void {
    this.#latch?.release();
    this.#latch = null;
  }
}
