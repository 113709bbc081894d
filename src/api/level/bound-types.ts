/**
 * Refuses a prefix or bound of tuples that the caller has not converted, such as '4' among numbers.
 * Types sort apart, so such a bound would select all keys or none.
 *
 * Tuples have no schema, and may mix types. So only a *scalar* is suspect: a finite number, bigint,
 * time or boolean, or a string that spells one. Its *rivals* are the stored scalars of other types
 * that follow the same elements, its *head*. A scalar is refused if it has a rival, and either no
 * key has its own type there, or the range would select the rival.
 */
import { evictOldest, invalid, type KeyRange } from '../../runtime/base/index.ts';
import type { StoreCursor } from '../../storage/state/index.ts';
import { type AnyLevel, prefixOf, rootOf } from './levels.ts';
import {
  decodeTuple,
  encodeTuple,
  keyPartTypes,
  type NullOrder,
  type PartType,
  partType,
  tuplesWithNext,
} from './tuple-keys.ts';

/** The empty string is a field of a form that was left blank. */
const spellings = [
  /^(?:-?\d+(?:\.\d+)?|true|false|)$/,
  /^\d{4}-\d\d(?:$|-\d\d\b|-\d\dT)/,
  /^\d\d?[./]\d\d?[./]\d{4}\b/,
  /^-?PT?\d[\d.YMWDTHS]*[YMWDHS]$/,
  /^(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? \w+ \w+ \d{4}\b/,
];
const spelledScalar = new RegExp(spellings.map(({ source }) => source).join('|'));

/** An infinity is no converted value: it marks an open end. */
function isScalar(part: unknown): boolean {
  if (typeof part === 'string') return spelledScalar.test(part);
  return typeof part === 'number'
    ? Number.isFinite(part)
    : part !== null && partType(part) !== 'bytes';
}

/** The check of an element also holds for the others of its kind. */
function kindOf(part: unknown): PartType | 'scalar string' {
  return typeof part === 'string' && isScalar(part) ? 'scalar string' : partType(part);
}

/** Tuples that are stored after a prefix. */
export interface StoredTuples {
  readonly prefix: Buffer;
  readonly nulls?: NullOrder | undefined;
  readonly firstKey: (gte: Buffer, lt: Buffer) => Promise<Buffer | undefined>;
}

async function firstTuple(
  { prefix, nulls, firstKey }: StoredTuples,
  gte: Buffer,
  lt: Buffer,
): Promise<unknown[] | undefined> {
  const key = await firstKey(gte, lt);
  try {
    return key && decodeTuple(key.subarray(prefix.length), nulls);
  } catch {
    // A key of another encoding has no types.
    return undefined;
  }
}

/**
 * A stored tuple that has a value after `head`; undefined if there is none. That value has the
 * given type, if any value has.
 */
export async function storedParts(
  stored: StoredTuples,
  head: readonly unknown[],
  type: PartType,
): Promise<unknown[] | undefined> {
  const firstWith = (next: PartType | undefined) =>
    firstTuple(stored, ...tuplesWithNext(head, next, stored.prefix, stored.nulls));
  const first = await firstWith(undefined);
  if (first === undefined || partType(first[head.length]) === type) return first;
  return (await firstWith(type)) ?? first;
}

/** The bounds of the scalars in a type that also has other values. Spelled ones lie below ':'. */
const scalarSpans: Partial<Record<PartType, readonly [low: unknown, high: unknown]>> = {
  string: ['-', ':'],
  number: [-Number.MAX_VALUE, Number.POSITIVE_INFINITY],
};
const spelledDurations = ['P0', 'PT:'] as const;

/** For each other type, the first stored tuple that has a rival of `part` after `head`. */
async function rivalsOf(
  stored: StoredTuples,
  head: readonly unknown[],
  part: unknown,
): Promise<unknown[][]> {
  if (!isScalar(part)) return [];
  const { prefix, nulls } = stored;
  const keyWith = (next: unknown) => encodeTuple([...head, next], prefix, nulls);
  const others = keyPartTypes.filter((type) => type !== 'bytes' && type !== partType(part));
  const reads = others.map((type) => {
    const isSpelled = type === 'string' && partType(part) === 'duration';
    const span = isSpelled ? spelledDurations : scalarSpans[type];
    return span === undefined
      ? firstTuple(stored, ...tuplesWithNext(head, type, prefix, nulls))
      : firstTuple(stored, keyWith(span[0]), keyWith(span[1]));
  });
  const tuples = (await Promise.all(reads)).filter((tuple) => tuple !== undefined);
  return tuples.filter((tuple) => isScalar(tuple[head.length]));
}

type TupleRange = {
  readonly [Name in 'prefix' | 'gt' | 'gte' | 'lt' | 'lte']?: readonly unknown[] | undefined;
};

/** The rival that a range selects, unless the range continues a scan from a stored key. */
async function selectedRival(
  { prefix, nulls, firstKey }: StoredTuples,
  range: TupleRange,
  rivals: readonly unknown[][],
): Promise<unknown[] | undefined> {
  const keyOf = (tuple: readonly unknown[]) => encodeTuple(tuple, prefix, nulls);
  const order = (rival: readonly unknown[], bound: readonly unknown[] = []) =>
    keyOf(rival.slice(0, bound.length)).compare(keyOf(bound));
  const selected = rivals.find(
    (rival) =>
      order(rival, range.prefix) === 0 &&
      order(rival, range.gte ?? range.gt) >= 0 &&
      order(rival, range.lte ?? range.lt) <= 0,
  );
  for (const cursor of selected === undefined ? [] : [range.gt, range.lt]) {
    const key = cursor && keyOf(cursor);
    if (key && (await firstKey(key, Buffer.concat([key, Buffer.of(0)])))) return undefined;
  }
  return selected;
}

/** `what` names the stored element. */
export function typeMismatch(what: string, part: unknown, stored: unknown): Error {
  return invalid(
    `${what} has the type ${partType(stored)}, and a key or bound for it has the type ` +
      `${partType(part)}. Different types never match; convert the value, or the stored keys.`,
  );
}

/** Reads a few stored keys. Rejects with THEMIS_CONFIG_INVALID. */
export type BoundCheck = (keys: { iterate(range: KeyRange): StoreCursor }) => Promise<void>;

export interface BoundCheckOption {
  readonly boundCheck?: BoundCheck;
}

/** A few heads name kinds of keys, each with its own types. This many heads are ids of one kind. */
const headsMax = 64;
const levelsMax = 1_024;

/** A tree of the kinds of elements that need no check, with a level for each element. */
class FoundTypes {
  readonly #heads = new Set<string>();
  readonly #next = new Map<string, FoundTypes>();

  /** The number of a tuple's first elements that need no check. */
  countIn(tuple: readonly unknown[]): number {
    let node: FoundTypes | undefined = this;
    for (let at = 0; at < tuple.length; at++) {
      node = node.#next.get(kindOf(tuple[at]));
      if (node === undefined) return at;
      if (at > 0 && node.#heads.size < headsMax && !node.#heads.has(headOf(tuple, at))) return at;
    }
    return tuple.length;
  }

  add(stored: readonly unknown[]): void {
    let node: FoundTypes = this;
    for (const [at, part] of stored.entries()) {
      node = node.#next.getOrInsertComputed(kindOf(part), () => new FoundTypes());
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
  const levels = foundTypes.getOrInsertComputed(root, () => new Map());
  const found = levels.getOrInsertComputed(prefix, () => new FoundTypes());
  evictOldest(levels, levelsMax);
  return found;
}

const rangeNames = ['prefix', 'gt', 'gte', 'lt', 'lte'] as const;

/** Null if the range needs no check. A clear trusts no earlier one: a stray key may have come. */
export function boundCheckFor(level: AnyLevel, given: object, isClear: boolean): BoundCheck | null {
  const root = rootOf(level) as object;
  const prefix = root === level ? '' : prefixOf(level);
  const found = isClear ? new FoundTypes() : foundIn(root, prefix);
  const { prefix: start, gt, gte, lt, lte }: TupleRange = given;
  const bounds = [start, gt, gte, lt, lte];
  const isUnchecked = (one: unknown) =>
    Array.isArray(one) && found.countIn(one) < one.length && (!isClear || one.some(isScalar));
  // The keys of queues have fixed types.
  if (!bounds.some(isUnchecked) || prefix.includes('!$')) return null;
  // The caller may reuse its arrays.
  const copies = bounds.map((one) =>
    Array.isArray(one) ? decodeTuple(encodeTuple(one)) : undefined,
  );
  const range = Object.fromEntries(rangeNames.map((name, at) => [name, copies[at]]));
  return async (keys) => {
    const firstKey = (gte: Buffer, lt: Buffer) => firstOwnKey(keys, prefix, gte, lt);
    const stored = { prefix: Buffer.from(prefix), firstKey };
    for (const tuple of copies) await checkTuple(stored, found, range, tuple ?? []);
  };
}

async function checkTuple(
  stored: StoredTuples,
  found: FoundTypes,
  range: TupleRange,
  tuple: readonly unknown[],
): Promise<void> {
  let isSettled = true;
  for (let at = found.countIn(tuple); at < tuple.length; at++) {
    const [head, part] = [tuple.slice(0, at), tuple[at]];
    if (isScalar(part)) {
      const parts = await storedParts(stored, head, partType(part));
      if (parts === undefined) return;
      const rivals = await rivalsOf(stored, head, part);
      const hasType = partType(parts[at]) === partType(part);
      const rival = hasType ? await selectedRival(stored, range, rivals) : rivals[0];
      if (rival) throw typeMismatch(`Element ${at} of a stored key`, part, rival[at]);
      isSettled &&= rivals.length === 0 && kindOf(parts[at]) === kindOf(part);
    }
    // An infinity has the kind of the numbers, and must not settle them.
    isSettled &&= typeof part !== 'number' || isScalar(part);
    if (isSettled) found.add([...head, part]);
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
