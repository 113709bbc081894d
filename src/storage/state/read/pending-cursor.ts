/**
 * A cursor for a state that cannot apply its pending writes because the disk is full. It copies the
 * pending writes in its range and merges them with the stored entries.
 */

import {
  bufferOf,
  compareKeys,
  intervalFrom,
  intervalOf,
  type KeyInterval,
  type KeyRange,
} from '../../../runtime/base/index.js';
import {
  leavesNoValue,
  operationExpiry,
  operationKey,
  operationKind,
  operationKinds,
  operationValue,
} from '../records/command.js';
import type { StoreCursor, StoreEntry } from '../records/store-cursor.js';
import { BlobReference, type HasExpired } from '../records/stored-value.js';

/** The newest pending operation on a key; a delete has no entry. */
interface PendingWrite {
  readonly key: Buffer;
  readonly entry: StoreEntry | null;
}

export interface PendingCursorDeps {
  readonly applied: StoreCursor;
  readonly range: KeyRange;
  /** The pending operations, oldest first; they are copied at once. */
  readonly memory: Uint8Array;
  readonly offsets: Iterable<number>;
  readonly hasExpired: HasExpired;
}

export class PendingCursor implements StoreCursor {
  readonly #applied: StoreCursor;
  readonly #hasExpired: HasExpired;
  readonly #interval: KeyInterval | null;
  readonly #direction: 1 | -1;
  /** In the order of the cursor. */
  readonly #writes: readonly PendingWrite[];
  #nextWrite = 0;
  /** Entries that were read from the state; null after its last one. */
  #page: readonly StoreEntry[] | null = [];
  #nextEntry = 0;

  constructor({ applied, range, memory, offsets, hasExpired }: PendingCursorDeps) {
    this.#applied = applied;
    this.#hasExpired = hasExpired;
    this.#interval = intervalOf(range);
    this.#direction = range.reverse === true ? -1 : 1;
    const newest = new Map<string, number>();
    for (const offset of offsets) {
      const key = bufferOf(operationKey(memory, offset));
      if (isInside(this.#interval, key)) newest.set(key.toString('latin1'), offset);
    }
    this.#writes = Array.from(newest.values(), (offset) => writeAt(memory, offset)).sort(
      (a, b) => this.#direction * compareKeys(a.key, b.key),
    );
  }

  async nextv(count: number): Promise<StoreEntry[]> {
    const entries: StoreEntry[] = [];
    while (entries.length < count) {
      if (this.#page?.length === this.#nextEntry) {
        if (entries.length > 0) break;
        const page = await this.#applied.nextv(count);
        this.#page = page.length === 0 ? null : page;
        this.#nextEntry = 0;
      }
      const entry = this.#take();
      if (entry === undefined) break;
      if (entry !== null) entries.push(entry);
    }
    return entries;
  }

  seek(target: Uint8Array): void {
    this.#applied.seek(target);
    this.#page = [];
    this.#nextEntry = 0;
    const rest = this.#interval && intervalFrom(this.#interval, target, this.#direction === -1);
    const first = this.#writes.findIndex(({ key }) => isInside(rest, key));
    this.#nextWrite = first < 0 ? this.#writes.length : first;
  }

  close(): Promise<void> {
    return this.#applied.close();
  }

  /** The entry of the next key: null if that has no value, undefined at the end. */
  #take(): StoreEntry | null | undefined {
    const applied = this.#page?.[this.#nextEntry];
    const write = this.#writes[this.#nextWrite];
    if (applied === undefined && write === undefined) return undefined;
    const order =
      applied === undefined || write === undefined
        ? Number(applied === undefined) - Number(write === undefined)
        : this.#direction * compareKeys(applied[0], write.key);
    if (order <= 0) this.#nextEntry++;
    if (order < 0 || write === undefined) return applied;
    this.#nextWrite++;
    return this.#hasExpired(write.entry?.[2] ?? 0, write.key) ? null : write.entry;
  }
}

function isInside(interval: KeyInterval | null, key: Uint8Array): boolean {
  if (interval === null || compareKeys(key, interval.from) < 0) return false;
  return interval.to === null || compareKeys(key, interval.to) < 0;
}

function writeAt(memory: Uint8Array, offset: number): PendingWrite {
  const key = Buffer.from(operationKey(memory, offset));
  const kind = operationKind(memory, offset);
  if (leavesNoValue(kind)) return { key, entry: null };
  const bytes = Buffer.from(operationValue(memory, offset));
  const value = kind === operationKinds.blob ? new BlobReference(bytes) : bytes;
  const expiresMs = operationExpiry(memory, offset);
  return { key, entry: expiresMs === 0 ? [key, value] : [key, value, expiresMs] };
}
