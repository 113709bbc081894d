/**
 * Wraps the public methods of abstract-level, for databases and sublevels alike. The wrappers check
 * a caller's options before abstract-level changes them, and give its bare TypeErrors a code.
 */
import { AbstractLevel } from 'abstract-level';
import { overDefaults } from './batch-defaults.js';
import type { OptionsCheck } from './call-options.js';
import { callOptions } from './call-table.js';
import { coded, throwCoded } from './coded-errors.js';
import { type AnyLevel, isHooked, levelIn } from './levels.js';
import { checkSoleOptions, clearedRange, levelRange } from './ranges.js';
import type { StringGets } from './string-gets.js';

interface GivenOptions {
  readonly sublevel?: unknown;
  readonly keyEncoding?: unknown;
}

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

function isDelegated({ sublevel }: GivenOptions): boolean {
  return sublevel !== undefined && sublevel !== null;
}

let isForwarding = false;

/** Passes a sublevel's write to its parent. The sublevel has checked it, and knows its hooks. */
export function forwarded<T>(write: () => T): T {
  const before = isForwarding;
  isForwarding = true;
  try {
    return write();
  } finally {
    isForwarding = before;
  }
}

/** Checks the options of a write, and those in the operations of a batch. */
export function checkWrite(
  level: AnyLevel,
  call: OptionsCheck,
  given: object | undefined,
  operations?: unknown,
): GivenOptions {
  if (isForwarding) return given ?? {};
  const hooked = isHooked(level);
  if (Array.isArray(operations)) for (const one of operations) call.checkFields(one, hooked);
  return call.check(given, hooked);
}

/** An asynchronous method reports a refusal by its promise. */
function rejecting<Args extends unknown[]>(
  method: (this: AnyLevel, ...args: Args) => Promise<unknown>,
) {
  return function (this: AnyLevel, ...args: Args): Promise<unknown> {
    try {
      return method.apply(this, args);
    } catch (error) {
      return Promise.reject(coded(error));
    }
  };
}

/** Calls a method of the sublevel that the options name. */
function delegate<R>(level: AnyLevel, method: string, args: unknown[], options: GivenOptions): R {
  const { sublevel: _, ...others } = options;
  const target = levelIn(level, options);
  return (Reflect.get(target, method) as LevelMethod<R>).call(target, ...args, others);
}

function read(name: ReadName) {
  const method = base[name];
  return rejecting(function (keys: unknown, given: Given) {
    const options = callOptions.read.check(given);
    if (isDelegated(options)) return delegate(this, name, [keys], options);
    return codedUnlessPassed(passedCalls.count, method.call(this, keys, given));
  });
}

function scan(name: ScanName) {
  const method = base[name];
  return function (this: AnyLevel, given: Given): Scan {
    const options = callOptions.scan.check(given);
    if (isDelegated(options)) return delegate(this, name, [], options);
    try {
      const iterator = method.call(this, levelRange(this, options));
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

const get = read('get');

const put = rejecting(function (key: unknown, value: unknown, given: Given) {
  if (given !== undefined && isDelegated(checkWrite(this, callOptions.write, given))) {
    return batch.call(this, [{ type: 'put', key, value }], given);
  }
  return codedUnlessPassed(passedCalls.count, base.put.call(this, key, value, given));
});

const batch = rejecting(function (given: object[], options: Given) {
  checkWrite(this, callOptions.write, options, given);
  const operations = options === undefined ? given : overDefaults(given, options);
  return codedUnlessPassed(passedCalls.count, base.batch.call(this, operations, options));
});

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

  getSync(this: AnyLevel, key: unknown, given: Given): unknown {
    const options = callOptions.read.check(given);
    if (isDelegated(options)) return delegate(this, 'getSync', [key], options);
    try {
      return base.getSync.call(this, key, given);
    } catch (error) {
      throw coded(error);
    }
  },

  put(this: AnyLevel, key: unknown, value: unknown, options: Given): Promise<unknown> {
    const direct = options === undefined ? (this as DirectLevel)[directPut]?.(key, value) : null;
    return direct ?? put.call(this, key, value, options);
  },

  del: rejecting(function (key: unknown, given: Given) {
    if (given !== undefined && isDelegated(checkWrite(this, callOptions.del, given))) {
      return batch.call(this, [{ type: 'del', key }], given);
    }
    const options = typeof given === 'object' ? given : undefined;
    return codedUnlessPassed(passedCalls.count, base.del.call(this, key, options));
  }),

  /** Without arguments it returns a chained batch. */
  batch(this: AnyLevel, ...args: [operations?: object[], options?: Given]): Promise<unknown> {
    return args.length === 0 ? base.batch.call(this) : batch.call(this, args[0] as [], args[1]);
  },

  clear: rejecting(function (given: Given, second: unknown) {
    checkSoleOptions(second);
    const options = callOptions.clear.check(given);
    if (isDelegated(options)) return delegate(this, 'clear', [], options);
    return codedUnlessPassed(passedCalls.count, base.clear.call(this, clearedRange(this, options)));
  }),
};

/** Overrides the methods on the prototype of a class; their declared types stay abstract-level's. */
export function guardCalls(prototype: object): void {
  for (const [name, value] of Object.entries(guarded)) {
    Object.defineProperty(prototype, name, { value, writable: true, configurable: true });
  }
}
