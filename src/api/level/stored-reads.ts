/**
 * The reads that a callback makes through the database. Its attempt answers them, without the
 * run's writes. Other requests may share their results, as in a cache, so a read outlasts its run:
 * after a conflict or the end of the attempt, the store answers.
 */
import type { Attempt } from '../../protocols/transaction/index.ts';
import { isThemisError, type KeyRange } from '../../runtime/base/index.ts';
import type { StoreCursor, StoreEntry } from '../../storage/state/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import type { CallbackScope } from './callback-scopes.ts';

export type AttemptReads = Pick<Attempt, 'get' | 'getMany' | 'iterate'>;

export function storedReads({ attempt, writes }: CallbackScope, store: PublicStore): AttemptReads {
  const getMany = async (keys: readonly Uint8Array[], keysOnly?: boolean) => {
    const own = keys.map((key) => Buffer.from(key));
    try {
      writes.noteStoredRead(own);
      return await attempt.withoutWrites(() => attempt.getMany(own, keysOnly));
    } catch (error) {
      throwUnlessOver(attempt, error);
      if (!keysOnly) return store.getMany(own);
      return (await store.hasMany(own)).map((isThere) => (isThere ? Buffer.alloc(0) : undefined));
    }
  };
  return {
    get: async (key) => (await getMany([key]))[0],
    getMany,
    iterate: (range) => {
      try {
        writes.noteStoredRead(range);
        const cursor = attempt.withoutWrites(() => attempt.iterate(range));
        return new OutlastingCursor(cursor, attempt, () => store.iterate(range));
      } catch (error) {
        throwUnlessOver(attempt, error);
        return store.iterate(range);
      }
    },
  };
}

/** Adds the key to the reads of the attempt, and resolves when the store has the value of it. */
export async function whenStored(attempt: Attempt, key: Uint8Array): Promise<void> {
  const range: KeyRange = { gte: key, lte: key, keysOnly: true };
  try {
    // Unlike a get, the cursor of an attempt waits until what it reads is committed.
    const cursor = attempt.withoutWrites(() => attempt.iterate(range));
    await cursor.nextv(2).finally(() => cursor.close());
  } catch (error) {
    throwUnlessOver(attempt, error);
  }
}

/** A conflict needs no error: the attempt has noted it, and will not commit. */
function throwUnlessOver(attempt: Attempt, error: unknown): void {
  if (attempt.isOpen && !isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT')) throw error;
}

class OutlastingCursor implements StoreCursor {
  #cursor: StoreCursor;
  readonly #attempt: Attempt;
  /** Null once the cursor is the store's, or closed. */
  #ofStore: (() => StoreCursor) | null;
  /** The last key that was returned, or the target of a later seek. */
  #position: { readonly key: Buffer; readonly isReturned: boolean } | null = null;

  constructor(cursor: StoreCursor, attempt: Attempt, ofStore: () => StoreCursor) {
    this.#cursor = cursor;
    this.#attempt = attempt;
    this.#ofStore = ofStore;
  }

  async nextv(count: number): Promise<StoreEntry[]> {
    const entries = await this.#cursor.nextv(count).catch((error: unknown) => {
      if (this.#ofStore === null) throw error;
      throwUnlessOver(this.#attempt, error);
      return this.#continueIn(this.#ofStore(), count);
    });
    const last = entries.at(-1);
    if (last !== undefined) this.#position = { key: Buffer.from(last[0]), isReturned: true };
    return entries;
  }

  seek(target: Uint8Array): void {
    this.#position = { key: Buffer.from(target), isReturned: false };
    this.#cursor.seek(target);
  }

  close(): Promise<void> {
    this.#ofStore = null;
    return this.#cursor.close();
  }

  /** The attempt closes its own cursor. */
  async #continueIn(cursor: StoreCursor, count: number): Promise<StoreEntry[]> {
    const position = this.#position;
    [this.#cursor, this.#ofStore] = [cursor, null];
    if (position !== null) cursor.seek(position.key);
    const entries = await cursor.nextv(count);
    const [first] = entries;
    if (!position?.isReturned || first === undefined || !position.key.equals(first[0]))
      return entries;
    return entries.length > 1 ? entries.slice(1) : cursor.nextv(count);
  }
}
