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
 *
 * This LevelDB has none of our patches. So no call holds one of its snapshots for long
 * (classic-snapshot.ts), and each read checks what the compactions have done (classic-order.ts).
 */
import { createRequire } from 'node:module';
import type { ClassicLevel } from 'classic-level';
import { assert, bufferOf, type KeyRange, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  type FileSystem,
  nodeTimers,
  unlessRefused,
  whenReleased,
  withFile,
} from '../../../runtime/io/index.ts';
import {
  type FolderFiles,
  openError,
  type TableBorders,
  watchBorders,
} from '../../tables/index.ts';
import { ClassicSnapshot, withSnapshot } from './classic-snapshot.ts';
import { clearKeys, countKeys } from './key-pages.ts';
import type {
  KeyCount,
  KeyValueBatch,
  KeyValueIterator,
  KeyValueSnapshot,
  KeyValueStore,
} from './key-value-store.ts';
import { LevelIterators } from './leveldb-iterator.ts';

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
export async function openClassic(
  path: string,
  settings: LevelSettings,
  files: FolderFiles,
): Promise<KeyValueStore> {
  const level = new (classicLevel())<Buffer, Buffer>(path, encodings);
  const options = {
    multithreading: true,
    compression: settings.compression,
    cacheSize: settings.cacheBytes,
    writeBufferSize: settings.writeBufferBytes,
    maxFileSize: settings.fileBytes,
  };
  // An open replaces CURRENT, which Windows refuses while anybody reads that file. This LevelDB
  // repeats no call, and gives the reason in the language of the system.
  const mayBeHeld = (error: unknown) => openError(path, error).code === 'THEMIS_IO';
  await whenReleased(() => level.open(options), mayBeHeld);
  try {
    const sync = () => syncLogs(files.fileSystem, path);
    return new ClassicStore(level, watchBorders(path, files), sync);
  } catch (error) {
    await level.close();
    throw error;
  }
}

/**
 * Makes every log of a LevelDB folder durable, with its name. A synced write of LevelDB 1.20 syncs
 * the newest log alone (db_impl.cc, `Write`). The log before it was closed without a sync
 * (`MakeRoomForWrite`) and counts until its table is written. A log that is deleted meanwhile is
 * not needed: LevelDB syncs the table, the folder and the MANIFEST first (`BuildTable`,
 * `LogAndApply`).
 */
function syncLogs(fileSystem: FileSystem, path: string): void {
  for (const name of fileSystem.list(path)) {
    if (!/^\d+\.log$/.test(name)) continue;
    const sync = () =>
      withFile(fileSystem, `${path}/${name}`, { access: 'read' }, (log) => log.sync());
    unlessRefused(sync, 'ENOENT');
  }
  fileSystem.syncDirectory(path);
}

class ClassicStore implements KeyValueStore {
  readonly #level: ClassicLevel<Buffer, Buffer>;
  readonly #raw: RawLevel;
  readonly #iterators: LevelIterators;
  readonly #borders: TableBorders;
  readonly #syncLogs: () => void;
  readonly #timers = nodeTimers();

  constructor(level: ClassicLevel<Buffer, Buffer>, borders: TableBorders, sync: () => void) {
    this.#level = level;
    this.#raw = rawLevel(level);
    this.#iterators = new LevelIterators(level);
    this.#borders = borders;
    this.#syncLogs = sync;
  }

  batch(): KeyValueBatch {
    return new ClassicBatch(this.#raw._chainedBatch({}));
  }

  async write(batch: KeyValueBatch, options: { readonly sync: boolean }): Promise<void> {
    assert(batch instanceof ClassicBatch, 'a batch is written to the store that made it');
    // Damage outranks a full disk, after which the same tables would be opened again.
    await batch.raw
      ._write(options.sync ? syncOptions : asyncOptions)
      .finally(() => this.#checked(null));
    // A compaction of one key takes all tables that have it, and so ends a split.
    for (const key of this.#borders.splitKeys) await this.compact(key, key);
    if (options.sync) this.#syncLogs();
  }

  get(key: Uint8Array): Promise<Buffer | undefined> {
    return this.#raw._get(key, readOptions).then(this.#checked);
  }

  getSync(key: Uint8Array): Buffer | undefined {
    return this.#checked(this.#raw._getSync(key, readOptions));
  }

  getMany(keys: Uint8Array[]): Promise<(Buffer | undefined)[]> {
    return this.#raw._getMany(keys, readOptions).then(this.#checked);
  }

  iterate(range: KeyRange): KeyValueIterator {
    return this.#iterate(range, true);
  }

  snapshot(): KeyValueSnapshot {
    const snapshot = new ClassicSnapshot(this.#level, this.#iterators, this.#timers);
    return {
      iterate: (range) => this.#checkedIterator(snapshot.iterate(range)),
      close: () => snapshot.close(),
    };
  }

  async clear(range: KeyRange): Promise<void> {
    await clearKeys(this, this.#iterate(range, false));
  }

  approximateBytes(from: Uint8Array, to: Uint8Array): Promise<number> {
    return this.#level.approximateSize(bufferOf(from), bufferOf(to));
  }

  compact(from: Uint8Array, to: Uint8Array): Promise<void> {
    return this.#level.compactRange(bufferOf(from), bufferOf(to));
  }

  async countKeys(range: KeyRange, most: number): Promise<KeyCount> {
    return countKeys(this.#iterate(range, false), most);
  }

  async close(): Promise<void> {
    await this.#level.close();
    this.#borders.close();
  }

  #iterate(range: KeyRange, hasValues: boolean): KeyValueIterator {
    return withSnapshot(this.#level, (snapshot) => {
      return this.#checkedIterator(this.#iterators.asBytes(range, snapshot, hasValues));
    });
  }

  #checkedIterator(iterator: KeyValueIterator): KeyValueIterator {
    return {
      // classic-level reserves memory for `count` entries, and aborts the process if that fails.
      nextv: (count) => iterator.nextv(Math.min(count, limits.readKeysMax)).then(this.#checked),
      close: () => iterator.close(),
    };
  }

  /** Returns the result of a call, unless a compaction may have made it wrong. */
  readonly #checked = <T>(result: T): T => {
    const failure = this.#borders.update();
    if (failure === null) return result;
    const message = `LevelDB is not reliable (${failure}); try again when the state is rebuilt.`;
    throw new ThemisError('THEMIS_STATE_CORRUPT', message);
  };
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
  const names = ['_get', '_getSync', '_getMany', '_chainedBatch'];
  const hasAll = names.every((name) => name in level);
  assert(hasAll, `classic-level has the methods ${names.join(', ')}`);
  return level as RawLevel;
}
