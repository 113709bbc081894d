/**
 * Applies the rule for the types of bounds (api/level/bound-types.ts) to a collection's fields.
 * A Standard Schema does not reveal its types, so here, too, the stored keys decide. They are read
 * once for each field and kind of value. A field is meant to have one type, so any value of a type
 * that the field lacks is refused, also if it is no scalar.
 */
import {
  checkBounds,
  committedKeys,
  decodeTuple,
  kindNumber,
  partType,
  rivalsOf,
  selectedRival,
  storedParts,
  typeMismatch,
} from '../../api/level/index.js';
import { copyOfData } from '../common/index.js';
import type { ByteDatabase, CollectionReader } from './definition.js';
import { type GivenBounds, isSamePart, rangeNames, type Sorting } from './ranges.js';
import type { QueryOptions } from './types.js';

/** Rejects with THEMIS_CONFIG_INVALID. */
export type TypeCheck = (reader: CollectionReader, options: QueryOptions) => Promise<void>;

type Tuples = Parameters<typeof storedParts>[0];

/** `route`: further options of the scans. */
export function tuplesIn(
  reader: CollectionReader,
  { prefix, nulls }: Sorting,
  { snapshot, signal }: QueryOptions,
  route: object = {},
): Tuples {
  const firstKey = async (gte: Buffer, lt: Buffer) => {
    const range = { gte, lt, limit: 1, keyEncoding: 'buffer', snapshot, signal } as const;
    return (await reader.keys({ ...range, ...route }).all())[0];
  };
  return { prefix, nulls, firstKey };
}

export class BoundTypes {
  readonly #db: ByteDatabase;
  readonly #collection: string;
  /** By the prefix of a sorting: for each field, a bit for each kind that needs no check. */
  readonly #checked = new Map<Buffer, Uint8Array>();

  constructor(db: ByteDatabase, collection: string) {
    this.#db = db;
    this.#collection = collection;
  }

  /** The check of a whole key that has no record. Null if its types were found already. */
  checkOfKey(sorting: Sorting, key: Buffer): TypeCheck | null {
    const prefix = decodeTuple(key.toString('latin1', sorting.prefix.length));
    return this.checkOf(sorting, { prefix });
  }

  /** Takes valid bounds, and copies them. Null if their types were found already. */
  checkOf(sorting: Sorting, bounds: GivenBounds): TypeCheck | null {
    const checked = this.#checkedIn(sorting);
    const { prefix, startsWith } = bounds;
    const isKnown =
      areChecked(checked, prefix) &&
      areChecked(checked, bounds.gt) &&
      areChecked(checked, bounds.gte) &&
      areChecked(checked, bounds.lt) &&
      areChecked(checked, bounds.lte) &&
      (startsWith === undefined || isChecked(checked, prefix?.length ?? 0, startsWith));
    if (isKnown) return null;
    const scope = startsWith === undefined ? (prefix ?? []) : [...(prefix ?? []), startsWith];
    const { gt, gte, lt, lte } = bounds;
    const range = copyOfData({ prefix: scope, gt, gte, lt, lte });
    const check = async (stored: Tuples): Promise<void> => {
      for (const parts of Object.values(range)) await this.#check(stored, sorting, range, parts);
    };
    return async (reader, options) => {
      const db = this.#db;
      const route = { transaction: db[committedKeys](options.snapshot) };
      const own = reader === db ? undefined : tuplesIn(reader, sorting, options);
      await checkBounds(check, tuplesIn(db, sorting, options, route), own);
    };
  }

  /** Throws THEMIS_CONFIG_INVALID if a clear would delete a key only because of a bound's type. */
  checkCleared(sorting: Sorting, bounds: GivenBounds, key: Buffer): void {
    for (const name of rangeNames) {
      const parts = bounds[name];
      if (parts === undefined) continue;
      const stored = decodeTuple(key.subarray(sorting.prefix.length));
      const at = parts.findIndex((part, at) => !isSamePart(part, stored[at]));
      if (at < 0 || partType(parts[at]) === partType(stored[at])) continue;
      throw this.#mismatch(sorting.fields[at], parts[at], stored[at]);
    }
  }

  async #check(
    tuples: Tuples,
    sorting: Sorting,
    range: Parameters<typeof selectedRival>[1],
    parts: readonly unknown[] = [],
  ): Promise<void> {
    const checked = this.#checkedIn(sorting);
    for (const [at, part] of parts.entries()) {
      if (isChecked(checked, at, part)) continue;
      const stored = await storedParts(tuples, parts.slice(0, at), part);
      if (stored === undefined) return;
      const field = sorting.fields[at];
      if (partType(stored[at]) !== partType(part)) throw this.#mismatch(field, part, stored[at]);
      const rivals = await rivalsOf(tuples, parts.slice(0, at), part);
      const rival = await selectedRival(tuples, range, rivals);
      if (rival !== undefined) throw this.#mismatch(field, part, rival[at]);
      if (rivals.length === 0) checked[at] = (checked[at] as number) | (1 << kindNumber(part));
    }
  }

  #mismatch(field: string | undefined, part: unknown, stored: unknown): Error {
    return typeMismatch(`The field ${field} of ${this.#collection}`, part, stored);
  }

  #checkedIn({ prefix, fields }: Sorting): Uint8Array {
    let checked = this.#checked.get(prefix);
    if (checked === undefined) {
      checked = new Uint8Array(fields.length).fill(1 << kindNumber(null));
      this.#checked.set(prefix, checked);
    }
    return checked;
  }
}

function areChecked(checked: Uint8Array, parts: readonly unknown[] | undefined): boolean {
  if (parts === undefined) return true;
  for (let at = 0; at < parts.length; at++) if (!isChecked(checked, at, parts[at])) return false;
  return true;
}

function isChecked(checked: Uint8Array, at: number, part: unknown): boolean {
  return ((checked[at] as number) & (1 << kindNumber(part))) !== 0;
}
