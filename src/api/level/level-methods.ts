/**
 * Level's methods, for a database and its sublevels alike. They replace those of abstract-level,
 * which keeps the status, the encodings, the hooks and the events of a level. A call
 *
 * 1. has its options checked (call-table.ts);
 * 2. waits while its level opens;
 * 3. has its keys and values encoded (codec.ts; for a write, stored-operations.ts);
 * 4. reaches the store (store-calls.ts), also from a sublevel in one step;
 * 5. has its answer decoded, or its events emitted.
 */

import { ownKey } from '../../storage/state/index.ts';
import { noOptions, withoutIndex } from './call-options.ts';
import { callOptions, writeOptions } from './call-table.ts';
import { ChainedBatch } from './chained-batch.ts';
import { codecOf, type LevelCodec } from './codec.ts';
import { notOpen, rejected, throwWithCaller, wrongType } from './coded-errors.ts';
import { versionReceiver } from './conditional-writes.ts';
import { ScanIterator } from './iterator.ts';
import type { ClearOptions, IteratorOptions, ReadOptions } from './level-options.ts';
import type { RawOperation } from './level-pass.ts';
import { type AnyLevel, defaultTtl, isHooked, levelIn, rootOf } from './levels.ts';
import { checkSoleOptions, clearedRange, storedRange } from './ranges.ts';
import { type ScanName, scanOf } from './scan.ts';
import { storeCallsOf } from './store-calls.ts';
import { checkWrite, StoredOperations } from './stored-operations.ts';

type Given = object | undefined;
type Call<Subject, Options> = (
  level: AnyLevel,
  subject: Subject,
  options: Options,
) => Promise<unknown>;

/** Throws what `call` throws at once. */
function whenOpen<Subject, Options>(
  call: Call<Subject, Options>,
  level: AnyLevel,
  subject: Subject,
  options: Options,
): Promise<unknown> {
  const { status } = level;
  if (status === 'open') return call(level, subject, options);
  if (status === 'opening') return deferred(call, level, subject, options);
  throw notOpen();
}

/** Apart from `whenOpen`, which must not allocate a closure. */
const deferred: typeof whenOpen = (call, level, subject, options) =>
  level.deferAsync(async () => whenOpen(call, level, subject, options)).catch(throwWithCaller);

function read(call: Call<unknown, ReadOptions>, from: AnyLevel, keys: unknown, given: Given) {
  try {
    const options = callOptions.read.check(given);
    return whenOpen(call, levelIn(from, options), keys, options);
  } catch (error) {
    return rejected(error);
  }
}

function get(level: AnyLevel, key: unknown, options: ReadOptions): Promise<unknown> {
  const codec = codecOf(level, options);
  const stored = codec.borrowedKey(key);
  const found = storeCallsOf(level).get(stored, options, codec.values.form === 'string');
  if (!(found instanceof Promise)) return Promise.resolve(codec.decodeValue(found, stored));
  const named = typeof key === 'string' ? key : stored;
  return found.then((value) => codec.decodeValue(value, named), throwWithCaller);
}

function getMany(level: AnyLevel, keys: unknown, options: ReadOptions): Promise<unknown[]> {
  const codec = codecOf(level, options);
  const stored = ownKeys(codec, keys);
  if (stored.length === 0) return Promise.resolve([]);
  const decode = (values: (Buffer | undefined)[]) =>
    values.map((value, at) => codec.decodeValue(value, stored[at] as Uint8Array));
  return storeCallsOf(level).getMany(stored, options).then(decode, throwWithCaller);
}

function has(level: AnyLevel, key: unknown, options: ReadOptions): Promise<boolean> {
  const stored = ownKey(codecOf(level, options).borrowedKey(key));
  return storeCallsOf(level).has(stored, options).catch(throwWithCaller);
}

function hasMany(level: AnyLevel, keys: unknown, options: ReadOptions): Promise<boolean[]> {
  const stored = ownKeys(codecOf(level, options), keys);
  if (stored.length === 0) return Promise.resolve([]);
  return storeCallsOf(level).hasMany(stored, options).catch(throwWithCaller);
}

function ownKeys(codec: LevelCodec, given: unknown): Uint8Array[] {
  const keys: Uint8Array[] = [];
  for (const key of listOf(given, 'keys')) keys.push(ownKey(codec.borrowedKey(key)));
  return keys;
}

/** Level's test suite prescribes the message. */
function listOf(given: unknown, name: 'keys' | 'operations'): unknown[] {
  if (Array.isArray(given)) return given;
  throw wrongType(`The first argument '${name}' must be an array`);
}

function scan(from: AnyLevel, name: ScanName, given: Given): ScanIterator {
  const options = callOptions.scan.check<IteratorOptions>(given);
  const level = levelIn(from, options);
  return new ScanIterator(level, scanOf(level, name, options));
}

/** Most writes have only a key and a value, and must not pay for the objects of an operation. */
function writeOne(level: AnyLevel, operation: RawOperation, options: RawOperation): Promise<void> {
  if (hasWriteOptions(options) || isHooked(level) || defaultTtl(level) !== undefined) {
    return new StoredOperations('single').write(level, [operation], options);
  }
  const codec = codecOf(level, options);
  const key = codec.key(operation.key);
  const value = operation.type === 'put' ? codec.value(operation.value) : null;
  return storeCallsOf(level).writePlain(key, value).catch(throwWithCaller);
}

function hasWriteOptions(options: RawOperation): boolean {
  if (options === noOptions) return false;
  return versionReceiver in options || writeOptions.some((name) => name in options);
}

function writeAll(level: AnyLevel, given: unknown, options: object): Promise<void> {
  const operations = listOf(given, 'operations') as object[];
  if (operations.length === 0) return Promise.resolve();
  return new StoredOperations('batch').write(level, operations, options);
}

async function clear(level: AnyLevel, _: null, options: ClearOptions): Promise<void> {
  if (options.limit === 0) return;
  await storeCallsOf(level).clear(storedRange(level, options), options).catch(throwWithCaller);
  emitClear(level, options);
}

/** The database of a sublevel emits the event too, with the stored keys. */
export function emitClear(level: AnyLevel, given: ClearOptions): void {
  const { boundCheck, sublevel, ...options } = given;
  const root = rootOf(level) as AnyLevel;
  if (root !== level && root.listenerCount('clear') > 0) {
    const { gte, gt, lte, lt, limit, ...others } = options;
    const range = storedRange(level, options);
    root.emit('clear', { ...others, ...range, limit: limit ?? -1, keyEncoding: 'buffer' });
  }
  level.emit('clear', options);
}

const methods: ThisType<AnyLevel> = {
  get(key: unknown, given: Given) {
    return read(get, this, key, given);
  },

  getMany(keys: unknown, given: Given) {
    return read(getMany, this, keys, given);
  },

  has(key: unknown, given: Given) {
    return read(has, this, key, given);
  },

  hasMany(keys: unknown, given: Given) {
    return read(hasMany, this, keys, given);
  },

  getSync(key: unknown, given: Given) {
    const options = callOptions.read.check<ReadOptions>(given);
    const level = levelIn(this, options);
    if (level.status !== 'open') throw notOpen();
    const codec = codecOf(level, options);
    const stored = codec.key(key);
    return codec.decodeValue(storeCallsOf(level).getSync(stored, options), stored);
  },

  iterator(given: Given) {
    return scan(this, 'iterator', given);
  },

  keys(given: Given) {
    return scan(this, 'keys', given);
  },

  values(given: Given) {
    return scan(this, 'values', given);
  },

  put(key: unknown, value: unknown, given: Given) {
    try {
      const options = checkWrite(this, callOptions.write, given);
      return whenOpen(writeOne, this, { type: 'put', key, value }, options);
    } catch (error) {
      return rejected(error);
    }
  },

  del(key: unknown, given: Given, array: unknown) {
    try {
      const options = checkWrite(this, callOptions.del, withoutIndex(given, array));
      return whenOpen(writeOne, this, { type: 'del', key }, options);
    } catch (error) {
      return rejected(error);
    }
  },

  batch(...args: [operations?: unknown, options?: Given]) {
    if (args.length === 0) return new ChainedBatch(this);
    const [operations, given] = args;
    try {
      const options = checkWrite(this, callOptions.write, given, operations);
      return whenOpen(writeAll, this, operations, options);
    } catch (error) {
      return rejected(error);
    }
  },

  clear(given: Given, second: unknown) {
    try {
      checkSoleOptions(second);
      const options = callOptions.clear.check<ClearOptions>(given);
      const level = levelIn(this, options);
      return whenOpen(clear, level, null, clearedRange(level, options, true));
    } catch (error) {
      return rejected(error);
    }
  },
};

/** Defines the methods on the prototype of a class; their declared types stay abstract-level's. */
export function defineLevelMethods(prototype: object): void {
  for (const [name, value] of Object.entries(methods)) {
    Object.defineProperty(prototype, name, { value, writable: true, configurable: true });
  }
}
