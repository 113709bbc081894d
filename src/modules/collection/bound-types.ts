/**
 * Finds a bound of another type than its field, such as an ISO string for a date. Types sort apart,
 * so such a bound selects all records or none.
 *
 * A Standard Schema does not reveal its types, so the stored keys decide. They are read once for
 * each field and type. A field may have values of several types, and a query for a type that is not
 * stored yet is right, so a read gets a warning instead of an error.
 */
import { decodeTuple, type SignalOptions, tuplesWithNext } from '../../api/level/index.js';
import { harmless, invalid, isBytes, warnOnce } from '../../runtime/base/index.js';
import { copyOfData } from '../common/index.js';
import type { ByteDatabase } from './definition.js';
import { type GivenBounds, isSamePart, rangeNames, type Sorting } from './ranges.js';

const typeNames = ['string', 'number', 'bigint', 'boolean', 'bytes', 'date', 'null'] as const;

export type PartType = (typeof typeNames)[number];

/** The index in `typeNames` for a valid element of a tuple. */
function typeNumber(part: unknown): number {
  if (typeof part === 'string') return 0;
  if (typeof part === 'number') return 1;
  if (typeof part === 'bigint') return 2;
  if (typeof part === 'boolean') return 3;
  if (part === null) return 6;
  return isBytes(part) ? 4 : 5;
}

export function partType(part: unknown): PartType {
  return typeNames[typeNumber(part)] as PartType;
}

/**
 * A stored value of the field that follows `head`; undefined if there is none. It has the type of
 * `like`, if any value has.
 */
export async function storedPart(
  db: ByteDatabase,
  { prefix, nulls }: Sorting,
  head: readonly unknown[],
  like: unknown,
  { signal }: SignalOptions = {},
): Promise<unknown> {
  const firstWith = async (next: unknown): Promise<unknown> => {
    const [gte, lt] = tuplesWithNext(head, next, prefix, nulls);
    const [key] = await db.keys({ gte, lt, limit: 1, keyEncoding: 'buffer', signal }).all();
    return key && decodeTuple(key.subarray(prefix.length), nulls)[head.length];
  };
  const first = await firstWith(undefined);
  if (first === undefined || partType(first) === partType(like)) return first;
  return (await firstWith(like)) ?? first;
}

/** Reads outside of any transaction, so that the check causes no conflict. */
export class BoundTypes {
  readonly #db: ByteDatabase;
  readonly #collection: string;
  /** By the prefix of a sorting: for each field, a bit for each type that has been checked. */
  readonly #checked = new Map<Buffer, Uint8Array>();

  constructor(db: ByteDatabase, collection: string) {
    this.#db = db;
    this.#collection = collection;
  }

  /** Takes valid bounds, and never rejects. Null if their types have been checked already. */
  warn(sorting: Sorting, bounds: GivenBounds & SignalOptions): Promise<void> | null {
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
    return this.#warn(sorting, copyOfData(bounds)).catch(
      harmless('the next query checks its bounds again'),
    );
  }

  /** Throws THEMIS_CONFIG_INVALID if a clear would delete a key only because of a bound's type. */
  checkCleared(sorting: Sorting, bounds: GivenBounds, key: Buffer): void {
    for (const name of rangeNames) {
      const parts = bounds[name];
      if (parts === undefined) continue;
      const stored = decodeTuple(key.subarray(sorting.prefix.length));
      const at = parts.findIndex((part, at) => !isSamePart(part, stored[at]));
      if (at < 0 || partType(parts[at]) === partType(stored[at])) continue;
      throw invalid(this.#mismatch(sorting.fields[at], parts[at], stored[at]));
    }
  }

  async #warn(sorting: Sorting, bounds: GivenBounds & SignalOptions): Promise<void> {
    const checked = this.#checkedIn(sorting);
    const { prefix = [], startsWith } = bounds;
    const scope = startsWith === undefined ? prefix : [...prefix, startsWith];
    for (const parts of [scope, ...rangeNames.map((name) => bounds[name] ?? [])]) {
      for (const [at, part] of parts.entries()) {
        if (isChecked(checked, at, part)) continue;
        const stored = await storedPart(this.#db, sorting, parts.slice(0, at), part, bounds);
        if (stored === undefined) break;
        checked[at] = (checked[at] as number) | (1 << typeNumber(part));
        if (partType(stored) === partType(part)) continue;
        warnOnce('THEMIS_BOUND_MISMATCH', this.#mismatch(sorting.fields[at], part, stored));
      }
    }
  }

  #mismatch(field: string | undefined, part: unknown, stored: unknown): string {
    return (
      `The field ${field} of ${this.#collection} has the type ${partType(stored)}, and a key or ` +
      `bound for it has the type ${partType(part)}. Different types never match; convert the value.`
    );
  }

  #checkedIn({ prefix, fields }: Sorting): Uint8Array {
    let checked = this.#checked.get(prefix);
    if (checked === undefined) {
      checked = new Uint8Array(fields.length).fill(1 << typeNumber(null));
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
  return ((checked[at] as number) & (1 << typeNumber(part))) !== 0;
}
