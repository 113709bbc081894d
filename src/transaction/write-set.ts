/** Writes of a transaction: the last operation on each key. */
import { ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import type { KeyRange } from '../state/index.js';
import { isInRange, nameOf } from './common/key-span.js';

export type TransactionOperation =
  | {
      readonly type: 'put';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      /** When the value expires, in milliseconds since 1970. Default: never. */
      readonly expiresMs?: number | undefined;
    }
  | { readonly type: 'del'; readonly key: Uint8Array };

/** A write as the transaction's own cursors see it. */
export interface OwnEntry {
  readonly name: string;
  /** Null for a deletion. */
  readonly value: Uint8Array | null;
}

export class WriteSet {
  readonly #operations = new Map<string, TransactionOperation>();
  #bytes = 0;

  get size(): number {
    return this.#operations.size;
  }

  names(): Iterable<string> {
    return this.#operations.keys();
  }

  /** Copies the bytes. Throws THEMIS_BATCH_TOO_LARGE. */
  add(operation: TransactionOperation): void {
    const name = nameOf(operation.key);
    const key = Buffer.from(operation.key);
    const own: TransactionOperation =
      operation.type === 'del'
        ? { type: 'del', key }
        : {
            type: 'put',
            key,
            value: Buffer.from(operation.value),
            expiresMs: operation.expiresMs,
          };
    const before = this.#operations.get(name);
    this.#bytes += bytesOf(own) - (before === undefined ? 0 : bytesOf(before));
    this.#operations.set(name, own);
    if (
      this.#operations.size <= limits.batchOperationsMax &&
      this.#bytes <= limits.transactionBytesMax
    )
      return;
    throw new ThemisError(
      'THEMIS_BATCH_TOO_LARGE',
      `A transaction writes at most ${limits.batchOperationsMax} keys and ` +
        `${limits.transactionBytesMax} bytes; split it.`,
    );
  }

  /** A copy of the value, null when the key was deleted, undefined when it was not written. */
  get(name: string): Buffer | null | undefined {
    const operation = this.#operations.get(name);
    if (operation === undefined) return undefined;
    return operation.type === 'del' ? null : Buffer.from(operation.value);
  }

  /** When a value that was written expires; undefined for never, or when it was not written. */
  expiryOf(name: string): number | undefined {
    const operation = this.#operations.get(name);
    return operation?.type === 'put' ? operation.expiresMs : undefined;
  }

  operations(): TransactionOperation[] {
    return [...this.#operations.values()];
  }

  /** The writes in a range, in the range's direction. */
  entriesIn(range: KeyRange): OwnEntry[] {
    const names = [...this.#operations.keys()].filter((name) => isInRange(name, range)).sort();
    if (range.reverse === true) names.reverse();
    return names.map((name) => ({ name, value: this.get(name) ?? null }));
  }
}

function bytesOf(operation: TransactionOperation): number {
  return operation.key.length + (operation.type === 'del' ? 0 : operation.value.length);
}
