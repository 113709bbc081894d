/** Writes of a transaction: the last operation on each key. */

import { assert, copiedPart, type KeyRange, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { nameOf } from './common/key-span.ts';
import { type OwnCursor, SortedWrites } from './sorted-writes.ts';

export type TransactionOperation =
  | {
      readonly type: 'put';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      /** When the value expires, in milliseconds since 1970. Default: never. */
      readonly expiresMs?: number | undefined;
    }
  | { readonly type: 'del'; readonly key: Uint8Array };

/** Invariant: nobody changes the keys and values of the set, and `#bytes` is their total length. */
export class WriteSet {
  readonly #operations = new Map<string, TransactionOperation>();
  #bytes = 0;
  /** Null until the first cursor is opened. `unsorted`: keys written since the latest cursor. */
  #order: { readonly sorted: SortedWrites; readonly unsorted: Set<string> } | null = null;

  names(): Iterable<string> {
    return this.#operations.keys();
  }

  /** Keeps the bytes. Throws THEMIS_BATCH_TOO_LARGE. */
  add(operation: TransactionOperation): void {
    const name = nameOf(operation.key);
    const before = this.#operations.get(name);
    if (before !== undefined) {
      this.#bytes -= bytesOf(before);
      assert(this.#bytes >= 0, 'a replaced write was counted');
    }
    this.#bytes += bytesOf(operation);
    this.#operations.set(name, operation);
    this.#order?.unsorted.add(name);
    const isFew = this.#operations.size <= limits.batchOperationsMax;
    if (isFew && this.#bytes <= limits.transactionBytesMax) return;
    throw new ThemisError(
      'THEMIS_BATCH_TOO_LARGE',
      `A transaction writes at most ${limits.batchOperationsMax} keys and ` +
        `${limits.transactionBytesMax} bytes; split it.`,
    );
  }

  has(name: string): boolean {
    return this.#operations.size > 0 && this.#operations.has(name);
  }

  hasAnyIn(range: KeyRange): boolean {
    return this.#operations.size > 0 && this.cursor(range).current !== undefined;
  }

  /** A copy of the value, null when the key was deleted, undefined when it was not written. */
  get(name: string): Buffer | null | undefined {
    const operation = this.#operations.get(name);
    if (operation === undefined) return undefined;
    return operation.type === 'del' ? null : Buffer.from(operation.value);
  }

  /** Expiry time of a written value; undefined if it has none, or if the key was not written. */
  expiryOf(name: string): number | undefined {
    const operation = this.#operations.get(name);
    return operation?.type === 'put' ? operation.expiresMs : undefined;
  }

  operations(): TransactionOperation[] {
    return [...this.#operations.values()];
  }

  /** Returns a cursor over the current writes in a range. It does not see later writes. */
  cursor(range: KeyRange): OwnCursor {
    const names = this.#order?.unsorted ?? this.#operations.keys();
    const sorted = this.#order?.sorted ?? new SortedWrites();
    const entries = Array.from(names, (name) => {
      const operation = this.#operations.get(name);
      return { name, value: operation?.type === 'put' ? operation.value : null };
    });
    sorted.add(entries);
    this.#order = { sorted, unsorted: new Set() };
    return sorted.cursor(range);
  }
}

export function copied(operation: TransactionOperation): TransactionOperation {
  const key = copiedPart(operation.key, 0, operation.key.length);
  if (operation.type === 'del') return { type: 'del', key };
  const value = copiedPart(operation.value, 0, operation.value.length);
  return { type: 'put', key, value, expiresMs: operation.expiresMs };
}

export function bytesOf(operation: TransactionOperation): number {
  return operation.key.length + (operation.type === 'del' ? 0 : operation.value.length);
}
