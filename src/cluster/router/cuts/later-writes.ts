/**
 * Entries that a cut shows in place of those of its versions: writes of committed transactions that
 * the shard logs later, or the saved entries of a moved cut. They expire like the version's own
 * values: by the clock at the time of the read.
 */

import {
  type CommandOperation,
  isAboveRange,
  isBelowRange,
  keyOf,
  MergedCursor,
  nameOf,
} from '../../../protocols/transaction/index.ts';
import { type KeyRange, lowerBound, ThemisError } from '../../../runtime/base/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import {
  BlobReference,
  expiredBy,
  filtered,
  omittedValue,
  type StoreCursor,
  type StoreEntry,
} from '../../../storage/state/index.ts';
import { ListCursor } from '../../../store/scans/index.ts';

export class LaterWrites {
  /** Null for a deletion. */
  readonly byName: ReadonlyMap<string, StoreEntry | null>;
  readonly #clock: Pick<Clock, 'wallMs'>;
  /** The names in ascending order, from the first cursor on. */
  #sorted: string[] | null = null;

  static of(operations: readonly CommandOperation[], clock: Pick<Clock, 'wallMs'>): LaterWrites {
    return new LaterWrites(
      new Map(operations.map((one) => [nameOf(one.key), entryOf(one)])),
      clock,
    );
  }

  constructor(byName: ReadonlyMap<string, StoreEntry | null>, clock: Pick<Clock, 'wallMs'>) {
    this.byName = byName;
    this.#clock = clock;
  }

  get keys(): Uint8Array[] {
    return Array.from(this.byName.keys(), keyOf);
  }

  /** In the order of `keys`; null for a deletion. */
  get entries(): (StoreEntry | null)[] {
    return [...this.byName.values()];
  }

  /** Overlays these writes on the version's `values`. Throws THEMIS_VALUE_TOO_LARGE. */
  over(
    keys: readonly Uint8Array[],
    values: readonly (Buffer | undefined)[],
    keysOnly = false,
  ): (Buffer | undefined)[] {
    const hasExpired = expiredBy(this.#clock.wallMs());
    return keys.map((key, at) => {
      const entry = this.byName.get(nameOf(key));
      if (entry === undefined) return values[at];
      const [, value, expiresMs = 0] = entry ?? [];
      if (hasExpired(expiresMs)) return undefined;
      if (keysOnly) return value && omittedValue;
      // A copy, since the caller owns the bytes.
      if (!(value instanceof BlobReference)) return value && Buffer.from(value);
      throw new ThemisError('THEMIS_VALUE_TOO_LARGE', 'The value is read in chunks.');
    });
  }

  /** Overlays these writes on a cursor of the version. */
  overCursor(cursor: StoreCursor, range: KeyRange): StoreCursor {
    const isReverse = range.reverse === true;
    this.#sorted ??= [...this.byName.keys()].sort();
    const names = this.#sorted;
    const from = lowerBound(0, names.length, (at) => isBelowRange(names[at] as string, range));
    const to = lowerBound(from, names.length, (at) => !isAboveRange(names[at] as string, range));
    const entries = names.slice(from, to).map((name) => this.byName.get(name));
    const own = entries.filter((entry) => entry !== null && entry !== undefined);
    if (isReverse) own.reverse();
    const rest = filtered(cursor, ([key]) => !this.byName.has(nameOf(key)));
    const unexpired = filtered(new ListCursor(own, range), ([, , expiresMs = 0]) => {
      return !expiredBy(this.#clock.wallMs())(expiresMs);
    });
    return new MergedCursor([rest, unexpired], isReverse);
  }
}

function entryOf(operation: CommandOperation): StoreEntry | null {
  const { type, key, expiresMs } = operation;
  if (type === 'del') return null;
  const bytes = Buffer.from(operation.value);
  const value = type === 'blob' ? new BlobReference(bytes) : bytes;
  return expiresMs === undefined ? [key, value] : [key, value, expiresMs];
}
