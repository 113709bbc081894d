/**
 * Wraps the public methods of abstract-level, for databases and sublevels alike. The wrappers see a
 * caller's options before abstract-level changes them, and give its bare TypeErrors a code.
 */
import { AbstractLevel } from 'abstract-level';
import { ThemisError } from '../../runtime/base/index.js';
import { overDefaults } from './batch-defaults.js';
import { coded, throwCoded } from './coded-errors.js';
import { refuseConditions, type WriteConditions } from './conditional-writes.js';
import { type AnyLevel, levelIn } from './levels.js';
import { type OptionNames, optionNames, warnOnce } from './near-misses.js';
import type { StringGets } from './string-gets.js';

interface GivenOptions extends WriteConditions {
  readonly sublevel?: unknown;
  readonly limit?: unknown;
}

/** abstract-level treats any value that is no object as absent options. */
type Given = GivenOptions | undefined;
type LevelMethod<R> = (this: AnyLevel, ...args: unknown[]) => R;
type ReadName = 'get' | 'getMany' | 'has' | 'hasMany';
type ScanName = 'iterator' | 'keys' | 'values';

interface Scan {
  nextv(size: number, options?: object): Promise<unknown>;
}

const base: Record<ReadName | 'put' | 'del' | 'batch' | 'clear', LevelMethod<Promise<unknown>>> &
  Record<ScanName, LevelMethod<Scan>> & { getSync: LevelMethod<unknown> } = Reflect.get(
  AbstractLevel as object,
  'prototype',
);

/**
 * Counts the calls that have reached a store. Only a call that has not can fail with a TypeError of
 * abstract-level, so the hot path needs no promise to catch one.
 */
export const passedCalls = { count: 0 };

/** Key of a database's StringGets; sublevels have none. */
export const stringGets = Symbol('stringGets');

type GettingLevel = AnyLevel & { readonly [stringGets]?: StringGets | null };

function codedUnlessPassed(before: number, call: Promise<unknown>): Promise<unknown> {
  return passedCalls.count === before ? call.catch(throwCoded) : call;
}

/** Key of a level's method that makes a put without options, or returns null if it cannot. */
export const directPut = Symbol('directPut');

type DirectLevel = AnyLevel & { [directPut]?(key: unknown, value: unknown): Promise<void> | null };

/** Warns of near misses; true if the options name a sublevel. */
function isDelegated(
  options: Given,
  names: OptionNames,
): options is GivenOptions & { readonly sublevel: object } {
  if (typeof options !== 'object' || options === null) return false;
  names.warnOf(options);
  return options.sublevel !== undefined && options.sublevel !== null;
}

/** Calls a method of the sublevel that the options name. */
function delegate<R>(level: AnyLevel, method: string, args: unknown[], options: GivenOptions): R {
  const { sublevel: _, ...others } = options;
  const target = levelIn(level, options);
  return (Reflect.get(target, method) as LevelMethod<R>).call(target, ...args, others);
}

async function delegateAsync(...call: Parameters<typeof delegate>): Promise<unknown> {
  return delegate(...call);
}

function read(name: ReadName) {
  const method = base[name];
  return function (this: AnyLevel, keys: unknown, options: Given): Promise<unknown> {
    if (isDelegated(options, optionNames.read)) return delegateAsync(this, name, [keys], options);
    return codedUnlessPassed(passedCalls.count, method.call(this, keys, options));
  };
}

function scan(name: ScanName) {
  const method = base[name];
  return function (this: AnyLevel, options: Given): Scan {
    if (isDelegated(options, optionNames.range)) return delegate(this, name, [], options);
    if (!isLimit(options?.limit)) warnOnce('Themis ignores a limit that is no whole number.');
    try {
      const iterator = method.call(this, options);
      iterator.nextv = nextv;
      return iterator;
    } catch (error) {
      throw coded(error);
    }
  };
}

function nextv(this: Scan, size: number, options?: object): Promise<unknown> {
  const page = (Object.getPrototypeOf(this) as Scan).nextv.call(this, size, options);
  return Number.isInteger(size) ? page : page.catch(throwCoded);
}

/** abstract-level treats any other value as no limit. */
function isLimit(limit: unknown): boolean {
  return Number.isInteger(limit ?? 0) || limit === Number.POSITIVE_INFINITY;
}

/** An ignored option would make a clear delete more than its caller meant. */
function checkClear(options: Given): void {
  if (typeof options !== 'object' || options === null) return;
  optionNames.range.refuse(options);
  refuseConditions('clear', options);
  if (isLimit(options.limit)) return;
  const message = `limit is the ${typeof options.limit} ${String(options.limit)}; give a whole number.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}

const get = read('get');

const guarded = {
  getMany: read('getMany'),
  has: read('has'),
  hasMany: read('hasMany'),
  iterator: scan('iterator'),
  keys: scan('keys'),
  values: scan('values'),

  get(this: GettingLevel, key: unknown, options: Given): Promise<unknown> {
    if (options !== undefined || typeof key !== 'string') return get.call(this, key, options);
    return this[stringGets]?.get(key) ?? get.call(this, key, options);
  },

  getSync(this: AnyLevel, key: unknown, options: Given): unknown {
    if (isDelegated(options, optionNames.read)) return delegate(this, 'getSync', [key], options);
    try {
      return base.getSync.call(this, key, options);
    } catch (error) {
      throw coded(error);
    }
  },

  put(this: AnyLevel, key: unknown, value: unknown, options: Given): Promise<unknown> {
    const direct = options === undefined ? (this as DirectLevel)[directPut]?.(key, value) : null;
    if (direct) return direct;
    if (!isDelegated(options, optionNames.write)) {
      return codedUnlessPassed(passedCalls.count, base.put.call(this, key, value, options));
    }
    return guarded.batch.call(this, [{ type: 'put', key, value }], options);
  },

  del(this: AnyLevel, key: unknown, options: Given): Promise<unknown> {
    if (!isDelegated(options, optionNames.write)) {
      return codedUnlessPassed(passedCalls.count, base.del.call(this, key, options));
    }
    return guarded.batch.call(this, [{ type: 'del', key }], options);
  },

  /** Without arguments it returns a chained batch. */
  batch(this: AnyLevel, ...args: unknown[]): Promise<unknown> {
    if (args.length === 0) return base.batch.call(this);
    const [given, options] = args as [object[], Given];
    const operations = options === undefined ? given : overDefaults(given, options);
    return codedUnlessPassed(passedCalls.count, base.batch.call(this, operations, options));
  },

  async clear(this: AnyLevel, options: Given): Promise<unknown> {
    checkClear(options);
    if (isDelegated(options, optionNames.range)) return delegate(this, 'clear', [], options);
    return codedUnlessPassed(passedCalls.count, base.clear.call(this, options));
  },
};

/** Overrides the methods on the prototype of a class; their declared types stay abstract-level's. */
export function guardCalls(prototype: object): void {
  for (const [name, value] of Object.entries(guarded)) {
    Object.defineProperty(prototype, name, { value, writable: true, configurable: true });
  }
}
