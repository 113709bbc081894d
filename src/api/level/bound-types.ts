/**
 * Refuses a prefix or bound of tuples that has another type than the stored keys, such as '4' among
 * numbers. Types sort apart, so such a bound would select all keys or none.
 *
 * Tuples have no schema, so the stored keys decide. An element is refused if keys begin with the
 * elements before it, its *head*, and none of these keys continues with the element's type.
 * Two bounds that are both numbers at an element, one of them infinite, ask for numbers, and pass.
 */
import { evictOldest, invalid, isBytes, type KeyRange } from '../../runtime/base/index.js';
import type { StoreCursor } from '../../storage/state/index.js';
import { type AnyLevel, prefixOf, rootOf } from './levels.js';
import { decodeTuple, encodeTuple, type NullOrder, tuplesWithNext } from './tuple-keys.js';

const typeNames = ['string', 'number', 'bigint', 'boolean', 'bytes', 'date', 'null'] as const;

export type PartType = (typeof typeNames)[number];

/** A number from 0 to 6 for the type of a valid element of a tuple. */
export function typeNumber(part: unknown): number {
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

/** Tuples that are stored after a prefix. */
export interface StoredTuples {
  readonly prefix: Buffer;
  readonly nulls?: NullOrder | undefined;
  readonly firstKey: (gte: Buffer, lt: Buffer) => Promise<Buffer | undefined>;
}

/**
 * A stored tuple that has a value after `head`; undefined if there is none. That value has the type
 * of `like`, if any value has.
 */
export async function storedParts(
  { prefix, nulls, firstKey }: StoredTuples,
  head: readonly unknown[],
  like: unknown,
): Promise<unknown[] | undefined> {
  const firstWith = async (next: unknown): Promise<unknown[] | undefined> => {
    const key = await firstKey(...tuplesWithNext(head, next, prefix, nulls));
    try {
      return key && decodeTuple(key.subarray(prefix.length), nulls);
    } catch {
      // A key of another encoding has no types.
      return undefined;
    }
  };
  const first = await firstWith(undefined);
  if (first === undefined || partType(first[head.length]) === partType(like)) return first;
  return (await firstWith(like)) ?? first;
}

/** `what` names the stored element. */
export function typeMismatch(what: string, part: unknown, stored: unknown, advice = ''): Error {
  return invalid(
    `${what} has the type ${partType(stored)}, and a key or bound for it has the type ` +
      `${partType(part)}. Different types never match; convert the value.${advice}`,
  );
}

/** Reads a few stored keys. Rejects with THEMIS_CONFIG_INVALID. */
export type BoundCheck = (keys: { iterate(range: KeyRange): StoreCursor }) => Promise<void>;

export interface BoundCheckOption {
  /** As an option, the check passes through sublevels, transactions and a deferred open. */
  readonly boundCheck?: BoundCheck;
}

/** A few heads name kinds of keys, each with its own types. This many heads are ids of one kind. */
const headsMax = 64;
const levelsMax = 1_024;

/** A tree of the types that stored keys were found to have, with a level for each element. */
class FoundTypes {
  readonly #heads = new Set<string>();
  readonly #next: FoundTypes[] = [];

  /** The number of a tuple's first elements whose types were found. */
  countIn(tuple: readonly unknown[]): number {
    let node: FoundTypes | undefined = this;
    for (let at = 0; at < tuple.length; at++) {
      node = node.#next[typeNumber(tuple[at])];
      if (node === undefined) return at;
      if (at > 0 && node.#heads.size < headsMax && !node.#heads.has(headOf(tuple, at))) return at;
    }
    return tuple.length;
  }

  add(stored: readonly unknown[]): void {
    let node: FoundTypes = this;
    for (const [at, part] of stored.entries()) {
      node.#next[typeNumber(part)] ??= new FoundTypes();
      node = node.#next[typeNumber(part)] as FoundTypes;
      if (node.#heads.size < headsMax) node.#heads.add(headOf(stored, at));
    }
  }
}

function headOf(tuple: readonly unknown[], length: number): string {
  const [first] = tuple;
  if (length === 1 && typeof first === 'string') return first;
  return encodeTuple(tuple.slice(0, length)).toString('latin1');
}

/** By database, and by the prefix of a level. */
const foundTypes = new WeakMap<object, Map<string, FoundTypes>>();

function foundIn(root: object, prefix: string): FoundTypes {
  const levels = foundTypes.get(root) ?? new Map<string, FoundTypes>();
  let found = levels.get(prefix);
  if (found !== undefined) return found;
  found = new FoundTypes();
  evictOldest(levels.set(prefix, found), levelsMax);
  foundTypes.set(root, levels);
  return found;
}

/** Takes the prefix, the lower and the upper bound. Null if all of their types were found before. */
export function boundCheckFor(level: AnyLevel, given: readonly unknown[]): BoundCheck | null {
  const root = rootOf(level) as object;
  const prefix = root === level ? '' : prefixOf(level);
  const found = foundIn(root, prefix);
  const unchecked = given.filter((one) => Array.isArray(one) && found.countIn(one) < one.length);
  // The keys of queues have fixed types.
  if (unchecked.length === 0 || prefix.includes('!$')) return null;
  // The caller may reuse its arrays.
  const copies = unchecked.map((tuple) => decodeTuple(encodeTuple(tuple)));
  const ofNumbers = openNumbers(given[1], given[2]);
  return async (keys) => {
    const firstKey = (gte: Buffer, lt: Buffer) => firstOwnKey(keys, prefix, gte, lt);
    const stored = { prefix: Buffer.from(prefix), firstKey };
    for (const tuple of copies) await checkTuple(stored, found, tuple, ofNumbers);
  };
}

/** For each element, whether both bounds are numbers, and one is infinite. */
function openNumbers(low: unknown, high: unknown): boolean[] {
  if (!Array.isArray(low) || !Array.isArray(high)) return [];
  return low.map((part, at) => {
    const ends = [part, high[at]];
    return ends.every((end) => typeof end === 'number') && !ends.every(Number.isFinite);
  });
}

const amongOthers = ' For the numbers among other types, give both bounds, one of them infinite.';

async function checkTuple(
  stored: StoredTuples,
  found: FoundTypes,
  tuple: readonly unknown[],
  ofNumbers: readonly boolean[],
) {
  for (let at = found.countIn(tuple); at < tuple.length; at++) {
    const parts = await storedParts(stored, tuple.slice(0, at), tuple[at]);
    if (parts === undefined) return;
    found.add(parts);
    if (partType(parts[at]) === partType(tuple[at])) continue;
    if (ofNumbers[at]) return;
    const advice = typeof tuple[at] === 'number' ? amongOthers : '';
    throw typeMismatch(`Element ${at} of the stored keys`, tuple[at], parts[at], advice);
  }
}

/** Skips the keys of nested sublevels, which begin with the byte that also begins a number. */
async function firstOwnKey(
  keys: Parameters<BoundCheck>[0],
  prefix: string,
  gte: Buffer,
  lt: Buffer,
): Promise<Buffer | undefined> {
  const range = { gte, lt, keysOnly: true };
  const cursor = keys.iterate(range);
  const [entry] = await cursor.nextv(1).finally(() => cursor.close());
  const key = entry && Buffer.from(entry[0]);
  if (key === undefined || !/^![#-~]+!/.test(key.toString('latin1', prefix.length))) return key;
  return firstOwnKey(keys, prefix, Buffer.from(`${prefix}!\x7f`), lt);
}
