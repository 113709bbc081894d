/**
 * LevelDB through classic-level, where no addon loads. Errors are classic-level's own (see
 * `levelStores`).
 *
 * classic-level's public methods resolve encodings and options and copy them on every call. All
 * keys and values here are bytes, so the methods behind them (`_get`, `_getSync`, ...) are called
 * directly. The caller makes the check that the public methods make: no call reaches a database
 * that is not open.
 *
 * With `multithreading` all handles of a process share one LevelDB, which uses the block cache of
 * the handle that opened it and cannot outlive that cache: the first handle of a folder must close
 * last.
 */
import { createRequire } from 'node:module';
import type { ClassicLevel } from 'classic-level';
import { assert, bufferOf } from '../../runtime/base/index.js';
import type {
  KeyCount,
  KeyRange,
  KeyValueBatch,
  KeyValueIterator,
  KeyValueSnapshot,
  KeyValueStore,
} from './key-value-store.js';
import { LevelIterators, levelRange } from './leveldb-iterator.js';

/** The private methods of an opened ClassicLevel, which abstract-level wraps. */
interface RawLevel {
  _get(key: Uint8Array, options: object): Promise<Buffer | undefined>;
  _getSync(key: Uint8Array, options: object): Buffer | undefined;
  _getMany(keys: Uint8Array[], options: object): Promise<(Buffer | undefined)[]>;
  _chainedBatch(options: object): RawBatch;
}

interface RawBatch {
  _put(key: Uint8Array, value: Uint8Array): void;
  _del(key: Uint8Array): void;
  _clear(): void;
  _write(options: object): Promise<void>;
}

const encodings = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;
const readOptions = { ...encodings, fillCache: true } as const;
const syncOptions = { sync: true } as const;
const asyncOptions = { sync: false } as const;
/** Keys that are fetched in one call when they are counted. */
const countedAtOnce = 1_000;

export interface LevelSettings {
  readonly cacheBytes: number;
  readonly writeBufferBytes: number;
  readonly fileBytes: number;
  readonly compression: boolean;
}

/** Loaded on use, with its own addon: Themis' addon and `openMemory` need neither. */
export function classicLevel(): typeof ClassicLevel {
  return createRequire(import.meta.url)('classic-level').ClassicLevel;
}

/** Opens or creates a LevelDB folder. */
export async function openClassic(path: string, settings: LevelSettings): Promise<KeyValueStore> {
  const level = new (classicLevel())<Buffer, Buffer>(path, encodings);
  await level.open({
    multithreading: true,
    compression: settings.compression,
    cacheSize: settings.cacheBytes,
    writeBufferSize: settings.writeBufferBytes,
    maxFileSize: settings.fileBytes,
  });
  return new ClassicStore(level, rawLevel(level));
}

class ClassicStore implements KeyValueStore {
  readonly #level: ClassicLevel<Buffer, Buffer>;
  readonly #raw: RawLevel;
  readonly #iterators: LevelIterators;

  constructor(level: ClassicLevel<Buffer, Buffer>, raw: RawLevel) {
    this.#level = level;
    this.#raw = raw;
    this.#iterators = new LevelIterators(level);
  }

  batch(): KeyValueBatch {
    return new ClassicBatch(this.#raw._chainedBatch({}));
  }

  async write(batch: KeyValueBatch, options: { readonly sync: boolean }): Promise<void> {
    assert(batch instanceof ClassicBatch, 'a batch is written to the store that made it');
    await batch.raw._write(options.sync ? syncOptions : asyncOptions);
  }

  get(key: Uint8Array): Promise<Buffer | undefined> {
    return this.#raw._get(key, readOptions);
  }

  getSync(key: Uint8Array): Buffer | undefined {
    return this.#raw._getSync(key, readOptions);
  }

  getMany(keys: Uint8Array[]): Promise<(Buffer | undefined)[]> {
    return this.#raw._getMany(keys, readOptions);
  }

  iterate(range: KeyRange): KeyValueIterator {
    return this.#iterators.create(range);
  }

  snapshot(): KeyValueSnapshot {
    const snapshot = this.#level.snapshot();
    return {
      iterate: (range) => this.#iterators.create(range, snapshot),
      close: () => snapshot.close(),
    };
  }

  clear(range: KeyRange): Promise<void> {
    return this.#level.clear(levelRange(range));
  }

  approximateBytes(from: Uint8Array, to: Uint8Array): Promise<number> {
    return this.#level.approximateSize(bufferOf(from), bufferOf(to));
  }

  compact(from: Uint8Array, to: Uint8Array): Promise<void> {
    return this.#level.compactRange(bufferOf(from), bufferOf(to));
  }

  async countKeys(range: KeyRange, most: number): Promise<KeyCount> {
    const iterator = this.#level.keys({ ...levelRange(range), limit: most });
    let [keys, last]: [number, Uint8Array | null] = [0, null];
    try {
      for (;;) {
        const found = await iterator.nextv(countedAtOnce);
        if (found.length === 0) return { keys, last };
        keys += found.length;
        last = found.at(-1) ?? null;
      }
    } finally {
      await iterator.close();
    }
  }

  close(): Promise<void> {
    return this.#level.close();
  }
}

class ClassicBatch implements KeyValueBatch {
  readonly raw: RawBatch;

  constructor(raw: RawBatch) {
    this.raw = raw;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.raw._put(key, value);
  }

  delete(key: Uint8Array): void {
    this.raw._del(key);
  }

  clear(): void {
    this.raw._clear();
  }
}

/** A release of classic-level that renames these methods must fail at open, by name. */
function rawLevel(level: object): RawLevel {
  assert(
    isRawLevel(level),
    'classic-level has the methods _get, _getSync, _getMany, _chainedBatch',
  );
  return level;
}

function isRawLevel(level: object): level is RawLevel {
  return '_get' in level && '_getSync' in level && '_getMany' in level && '_chainedBatch' in level;
}
