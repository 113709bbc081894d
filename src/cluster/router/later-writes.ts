/**
 * Writes of committed transactions that a cut must show, although the shard logs them after the
 * cut's version. They expire like the version's own values: by the clock at the time of the read.
 */

import {
  type CommandOperation,
  isInRange,
  keyOf,
  MergedCursor,
  nameOf,
} from '../../protocols/transaction/index.js';
import { compareBytes, ThemisError } from '../../runtime/base/index.js';
import type { Clock } from '../../runtime/io/index.js';
import {
  BlobReference,
  expiredBy,
  filtered,
  type KeyRange,
  omittedValue,
  type StoreCursor,
  type StoreEntry,
} from '../../storage/state/index.js';
import { ListCursor } from '../../store/contract/index.js';

export class LaterWrites {
  /** Null for a deletion. */
  readonly #entries = new Map<string, StoreEntry | null>();
  readonly #clock: Pick<Clock, 'wallMs'>;

  constructor(operations: readonly CommandOperation[], clock: Pick<Clock, 'wallMs'>) {
    this.#clock = clock;
    for (const operation of operations) {
      const { type, key, expiresMs } = operation;
      if (type === 'del') {
        this.#entries.set(nameOf(key), null);
        continue;
      }
      const bytes = Buffer.from(operation.value);
      const value = type === 'blob' ? new BlobReference(bytes) : bytes;
      const entry: StoreEntry = expiresMs === undefined ? [key, value] : [key, value, expiresMs];
      this.#entries.set(nameOf(key), entry);
    }
  }

  get keys(): Uint8Array[] {
    return Array.from(this.#entries.keys(), keyOf);
  }

  /** In the order of `keys`; null for a deletion. */
  get entries(): (StoreEntry | null)[] {
    return [...this.#entries.values()];
  }

  /** Overlays these writes on the version's `values`. Throws THEMIS_VALUE_TOO_LARGE. */
  over(
    keys: readonly Uint8Array[],
    values: readonly (Buffer | undefined)[],
    keysOnly = false,
  ): (Buffer | undefined)[] {
    const hasExpired = expiredBy(this.#clock.wallMs());
    return keys.map((key, at) => {
      const entry = this.#entries.get(nameOf(key));
      if (entry === undefined) return values[at];
      const [, value, expiresMs = 0] = entry ?? [];
      if (hasExpired(expiresMs)) return undefined;
      if (keysOnly) return value && omittedValue;
      if (!(value instanceof BlobReference)) return value;
      throw new ThemisError('THEMIS_VALUE_TOO_LARGE', 'The value is read in chunks.');
    });
  }

  /** Overlays these writes on a cursor of the version. */
  overCursor(cursor: StoreCursor, range: KeyRange): StoreCursor {
    const isReverse = range.reverse === true;
    const own = [...this.#entries]
      .flatMap(([name, entry]) => (entry !== null && isInRange(name, range) ? [entry] : []))
      .sort(([a], [b]) => (isReverse ? compareBytes(b, a) : compareBytes(a, b)));
    const rest = filtered(cursor, ([key]) => !this.#entries.has(nameOf(key)));
    const unexpired = filtered(new ListCursor(own, range), ([, , expiresMs = 0]) => {
      return !expiredBy(this.#clock.wallMs())(expiresMs);
    });
    return new MergedCursor([rest, unexpired], isReverse);
  }
}
