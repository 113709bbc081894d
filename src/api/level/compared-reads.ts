/**
 * The inherited reads of a callback: see calls-beside-tx.ts. The store answers them without delay.
 * The attempt repeats each one, which adds it to its checks, and runs again if the answers differ.
 */
import { harmless, isBytes, type KeyRange } from '../../runtime/base/index.ts';
import type { StoreCursor, StoreEntry } from '../../storage/state/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import type { CallbackScope } from './callback-scopes.ts';
import { whenStored } from './stored-reads.ts';

type Found = Uint8Array | boolean | undefined;
type Row = readonly [key: Buffer, value: Found];

/** Returns the read. */
export function comparedRead<T extends Found | readonly Found[]>(
  scope: CallbackScope | null,
  given: readonly Uint8Array[],
  read: Promise<T>,
): Promise<T> {
  if (scope === null) return read;
  const { attempt, writes } = scope;
  const keys = given.map((key) => Buffer.from(key));
  writes.noteInheritedRead(keys);
  // The reader may change the bytes that it gets.
  const copies = read.then((found) => ([found].flat() as Found[]).map(copyOf));
  void compare(scope, async () => {
    const found = await copies;
    const keysOnly = typeof found[0] === 'boolean';
    const values = await attempt.withoutWrites(() => attempt.getMany(keys, keysOnly));
    return keys.find((_, at) => !isSame(found[at], values[at]));
  });
  return read;
}

export function comparedCursor(
  scope: CallbackScope | null,
  range: KeyRange,
  cursor: StoreCursor,
): StoreCursor {
  return scope === null ? cursor : new ComparedCursor(scope, range, cursor);
}

/** A later read of the key finds what the attempt finds, or a change that makes it conflict. */
export async function compareKey(
  scope: CallbackScope,
  store: PublicStore,
  key: Uint8Array,
): Promise<void> {
  const range = { gte: key, lte: key };
  const cursor = new ComparedCursor(scope, range, store.iterate(range));
  await cursor.nextv(1).finally(() => cursor.close());
}

/** Makes the commit wait for `differing`, which resolves with a key whose answers differ. */
function compare(
  { attempt, writes }: CallbackScope,
  differing: () => Promise<Uint8Array | undefined>,
): Promise<void> {
  const compared = differing().then(async (key) => {
    if (key === undefined) return;
    // Without the wait, the next run would read the same outdated value.
    await whenStored(attempt, key);
    attempt.runAgain();
  });
  return writes.addPending(
    compared.catch(harmless('the reader has its error, the attempt its conflict')),
  );
}

/** Invariant: the attempt's cursor makes the same steps, one after the other, while it is open. */
class ComparedCursor implements StoreCursor {
  readonly #scope: CallbackScope;
  readonly #range: KeyRange;
  readonly #cursor: StoreCursor;
  #ofAttempt: StoreCursor | undefined;
  #steps = Promise.resolve();

  constructor(scope: CallbackScope, range: KeyRange, cursor: StoreCursor) {
    this.#scope = scope;
    this.#range = range;
    this.#cursor = cursor;
    scope.writes.noteInheritedRead(range);
  }

  nextv(count: number): Promise<StoreEntry[]> {
    const read = this.#cursor.nextv(count);
    if (!this.#scope.attempt.isOpen) return read;
    const copies = read.then((entries) => entries.map(rowOf));
    copies.catch(harmless('the reader has the error'));
    this.#repeat(async (cursor) => firstDifference(await copies, cursor));
    return read;
  }

  seek(target: Uint8Array): void {
    const own = Buffer.from(target);
    this.#cursor.seek(target);
    this.#repeat(async (cursor) => void cursor.seek(own));
  }

  close(): Promise<void> {
    this.#repeat(async (cursor) => void (await cursor.close()));
    return this.#cursor.close();
  }

  #repeat(step: (cursor: StoreCursor) => Promise<Uint8Array | undefined>): void {
    const { attempt } = this.#scope;
    const before = this.#steps;
    this.#steps = compare(this.#scope, async () => {
      await before;
      if (!attempt.isOpen) return undefined;
      this.#ofAttempt ??= attempt.withoutWrites(() => attempt.iterate(this.#range));
      return step(this.#ofAttempt);
    });
  }
}

/** No rows mean that the cursor must be at its end. */
async function firstDifference(rows: readonly Row[], cursor: StoreCursor) {
  if (rows.length === 0) return (await cursor.nextv(1))[0]?.[0];
  for (let at = 0; at < rows.length;) {
    const page = await cursor.nextv(rows.length - at);
    if (page.length === 0) return rows[at]?.[0];
    for (const [key, value] of page.map(rowOf)) {
      const [found, foundValue] = rows[at++] as Row;
      if (!key.equals(found)) return key;
      if (!isSame(foundValue, value)) return found;
    }
  }
  return undefined;
}

/** A large value counts only as present. */
function rowOf([key, value]: StoreEntry): readonly [Buffer, Buffer | undefined] {
  return [Buffer.from(key), isBytes(value) ? Buffer.from(value) : undefined];
}

function copyOf(found: Found): Found {
  return typeof found === 'object' ? Buffer.from(found) : found;
}

function isSame(found: Found, value: Buffer | undefined): boolean {
  if (typeof found === 'boolean') return found === (value !== undefined);
  return found === undefined || value === undefined ? found === value : value.equals(found);
}
