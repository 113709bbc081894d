/** The bounds of a caller's range: `prefix`, absent bounds, and the keys that they select. */
import { invalid, type KeyRange } from '../../runtime/base/index.ts';
import { ownRange } from '../../storage/state/index.ts';
import { type BoundCheckOption, boundCheckFor } from './bound-types.ts';
import {
  asEncoded,
  type BuiltInEncoding,
  differsFromItsString,
  type EncodedSpan,
} from './built-in-encodings.ts';
import { isOptions } from './call-options.ts';
import { codecOf, type LevelCodec } from './codec.ts';
import type { AnyLevel } from './levels.ts';

/** A key, or the first elements of a tuple. */
export type Beginning<K> = K extends readonly unknown[] ? Readonly<Partial<K>> : K;

export interface PrefixOption<K> {
  /** Only keys that begin with this. Bounds narrow the range, and begin with this too. */
  readonly prefix?: Beginning<K>;
}

declare module 'abstract-level' {
  interface AbstractIteratorOptions<K, V> extends PrefixOption<K> {}
  interface AbstractKeyIteratorOptions<K> extends PrefixOption<K> {}
  interface AbstractValueIteratorOptions<K, V> extends PrefixOption<K> {}
  interface AbstractClearOptions<K> extends PrefixOption<K> {}
}

/** A range of keys. An absent bound is no bound. */
export interface KeyBounds<K> extends PrefixOption<K> {
  readonly gt?: Beginning<K> | undefined;
  readonly gte?: Beginning<K> | undefined;
  readonly lt?: Beginning<K> | undefined;
  readonly lte?: Beginning<K> | undefined;
}

const bounds = ['gte', 'gt', 'lte', 'lt'] as const;
type BoundName = (typeof bounds)[number];

export interface GivenRange extends Partial<Record<BoundName | 'prefix', unknown>> {
  readonly keyEncoding?: unknown;
  readonly limit?: unknown;
  readonly reverse?: unknown;
}

function builtInFor(level: AnyLevel, range: GivenRange): BuiltInEncoding | undefined {
  return codecOf(level, range).keys.builtIn;
}

/**
 * The range with bounds in place of its prefix, and without its absent bounds. Copies the options
 * only if they change. Throws THEMIS_CONFIG_INVALID.
 *
 * `isLevelCall`: the caller is one of Level's own methods.
 */
export function levelRange<T extends GivenRange>(
  level: AnyLevel,
  options: T,
  isLevelCall = false,
  isClear = false,
): T & BoundCheckOption {
  let range = options;
  for (const name of hasDoubtfulBound(options) ? bounds : []) {
    if (!(name in options)) continue;
    if (Number.isNaN(options[name])) throw invalid(`${name} is NaN; give a key.`);
    if (!isAbsent(level, options, name)) continue;
    const { [name]: _, ...others } = range;
    range = others as T;
  }
  const hasPrefix = 'prefix' in options;
  const hasTuples = isOfTuples(level, range);
  checkOneBoundPerEnd(range, isLevelCall && !hasPrefix && !hasTuples);
  checkOrderIsKept(level, range);
  const bounded = hasPrefix ? (narrowed(builtInFor(level, options), range) as T) : range;
  if (!hasTuples) return bounded;
  const boundCheck = boundCheckFor(level, range, isClear);
  return boundCheck === null ? bounded : { ...bounded, boundCheck };
}

function isOfTuples(level: AnyLevel, range: GivenRange): boolean {
  const { prefix, gte, gt, lte, lt } = range;
  if (!Array.isArray(prefix ?? gte ?? gt ?? lte ?? lt)) return false;
  return builtInFor(level, range)?.name === 'tuple';
}

function checkOneBoundPerEnd(range: GivenRange, isLevelRange: boolean): void {
  const name = 'gt' in range && 'gte' in range ? 'gt' : 'lt' in range && 'lte' in range && 'lt';
  if (name === false) return;
  // abstract-level's test suite demands that gte and lte win among two bounds, and among four.
  if (isLevelRange && bounds.filter((one) => one in range).length !== 3) return;
  throw invalid(`${name} is beside ${name}e; give only one of them.`);
}

/** Names each bound, because a lookup by a variable name takes a tenth of a short scan. */
function hasDoubtfulBound(range: GivenRange): boolean {
  if (('gte' in range && !range.gte) || ('gt' in range && !range.gt)) return true;
  return ('lte' in range && !range.lte) || ('lt' in range && !range.lt);
}

/** Refuses the bounds that select other keys once they are strings: `'10'` is less than `'5'`. */
function checkOrderIsKept(level: AnyLevel, range: GivenRange): void {
  const low = range.gte ?? range.gt;
  const high = range.lte ?? range.lt;
  if (!differsFromItsString(low) && !differsFromItsString(high)) return;
  const { name = '', storesText } = builtInFor(level, range) ?? {};
  // abstract-level's test suite shows the event `clear` with `{ gt: 567, custom: 123 }`.
  const isDemanded = typeof range.gt === 'number' && !high && 'custom' in range;
  // JSON returns a key as a number, which is a right cursor for the next page.
  const isAscending = typeof low === 'number' && typeof high === 'number' && low < high;
  const isInverted = name === 'json+buffer' && isAscending && String(low) > String(high);
  if (!isInverted && (storesText !== true || isDemanded)) return;
  throw invalid(
    `The encoding ${name.split('+')[0]} sorts keys as strings, 10 before 5, so it would destroy ` +
      "the order of these bounds. Give strings, or set keyEncoding to 'tuple'.",
  );
}

/** `levelRange` for a clear, which must not delete more because a part of its range is missing. */
export function clearedRange<T extends GivenRange>(
  level: AnyLevel,
  options: T,
  isLevelCall = false,
): T & BoundCheckOption {
  const given = bounds.filter((name) => name in options);
  const absent = given.filter((name) => isAbsent(level, options, name));
  // `{ gt: undefined, gte: 'a' }` has its lower bound.
  const missing = absent.find((name) => !given.some((one) => isTwin(one, name, absent)));
  if (missing !== undefined) {
    throw invalid(`${missing} is ${options[missing]}; give a key, or leave the option out.`);
  }
  const empty = (['gte', 'gt'] as const).find((name) => isEmpty(Object(options[name])));
  if (empty !== undefined) throw invalid(`${empty} is empty; give a key, or leave the option out.`);
  for (const name of ['sublevel', 'limit', 'snapshot']) {
    const value: unknown = Reflect.get(options, name);
    if (name in options && (value === undefined || value === null)) {
      throw invalid(`${name} is ${value}; give a ${name}, or leave the option out.`);
    }
  }
  // abstract-level's test suite has no clear with only two bounds at one end.
  const range = levelRange(level, options, isLevelCall && given.length - absent.length === 4, true);
  if ('prefix' in options && isEmpty(options.prefix)) {
    throw invalid('prefix is empty; to delete all keys, call clear().');
  }
  return range;
}

/** Throws THEMIS_CONFIG_INVALID for options in a second argument, such as Deno KV's `limit`. */
export function checkSoleOptions(second: unknown): void {
  if (isOptions(second)) throw invalid('clear takes one object; put the options into the range.');
}

function isTwin(one: string, name: string, absent: readonly string[]): boolean {
  return one[0] === name[0] && !absent.includes(one);
}

/** The range in the keys of the store, without the reserved ones. Takes the result of `levelRange`. */
export function storedRange(level: AnyLevel, range: GivenRange): KeyRange {
  return ownRange(storedBounds(codecOf(level, range), range));
}

/** Like `storedRange`, but it may share the caller's bytes, and include reserved keys. */
export function storedBounds(codec: LevelCodec, range: GivenRange): KeyRange {
  const { prefix } = codec;
  const stored: { -readonly [Name in keyof KeyRange]: KeyRange[Name] } = {
    reverse: Boolean(range.reverse),
  };
  if ('gte' in range) stored.gte = codec.bound(range.gte);
  else if ('gt' in range) stored.gt = codec.bound(range.gt);
  else if (prefix.length > 0) stored.gte = prefix;
  if ('lte' in range) stored.lte = codec.bound(range.lte);
  else if ('lt' in range) stored.lt = codec.bound(range.lt);
  else if (prefix.length > 0) stored.lt = codec.end;
  return stored;
}

/** Encodings such as charwise give `undefined` and `null` a place in their order. */
function isAbsent(level: AnyLevel, options: GivenRange, name: BoundName): boolean {
  const bound = options[name];
  if (bound !== undefined && bound !== null) return false;
  const { encoding, builtIn } = codecOf(level, options).keys;
  if (builtIn !== undefined) return true;
  try {
    return encoding.decode(encoding.encode(bound as never) as never) !== bound;
  } catch {
    return true;
  }
}

/**
 * Throws THEMIS_CONFIG_INVALID unless an encoded bound lies in the span of its prefix. A bound that
 * is written as if it followed the prefix would select all keys of the prefix, or none.
 */
export function checkWithinPrefix(name: string, bound: Buffer, [low, high]: EncodedSpan): void {
  if (bound.compare(low) >= 0 && (high === null || bound.compare(high) < 0)) return;
  throw invalid(`${name} lies outside the prefix; give a bound that begins with the prefix.`);
}

/** Replaces the prefix by bounds, at each end for which the caller gave none. */
function narrowed(builtIn: BuiltInEncoding | undefined, range: GivenRange): GivenRange {
  const { prefix, gte, gt, lte, lt, ...others } = range;
  if (prefix === undefined || prefix === null || Number.isNaN(prefix)) {
    throw invalid(`prefix is ${prefix}; give the beginning of the keys, or leave the option out.`);
  }
  if (builtIn === undefined) {
    throw invalid('prefix needs a built-in keyEncoding; give the bounds gte and lt.');
  }
  const span = builtIn.spanOf(prefix);
  const narrow: GivenRange = others;
  const keep = (name: BoundName, bound: unknown): void => {
    checkWithinPrefix(name, builtIn.encode(bound), span);
    narrow[name] = bound;
  };
  // An empty cursor stands for the first page.
  if (isEmpty(gte ?? gt ?? '')) narrow.gte = asEncoded(span[0]);
  else keep(gte === undefined ? 'gt' : 'gte', gte ?? gt);
  if ((lte ?? lt) !== undefined) keep(lte === undefined ? 'lt' : 'lte', lte ?? lt);
  else if (span[1] !== null) narrow.lt = asEncoded(span[1]);
  return narrow;
}

function isEmpty(key: unknown): boolean {
  return (key as { readonly length?: number }).length === 0;
}
