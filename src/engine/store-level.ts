/**
 * Maps the private API of abstract-level (v3) to a store. Encodings, hooks, sublevels, deferred
 * open and events are abstract-level's.
 */

import {
  type AbstractKeyIteratorOptions,
  AbstractLevel,
  type AbstractValueIteratorOptions,
} from 'abstract-level';
import { ThemisError } from '../base/index.js';
import type { ThemisOptions } from '../config/index.js';
import type { Clock } from '../io/index.js';
import { outlastCallers } from '../session/index.js';
import { checkKey, type PublicStore, type WriteOptions, withExpiries } from '../shard/index.js';
import { checkUserKey, ownKey, ownRange } from '../state/index.js';
import {
  type BatchOptions,
  type EncodedOperation,
  isConditional,
  type WriteConditions,
  writeIf,
} from './conditional-writes.js';
import { ThemisIterator } from './iterator.js';
import type { levelManifest } from './level-manifest.js';
import type { ClearOptions, IteratorOptions, ReadOptions } from './level-options.js';
import { KeyIterator, ValueIterator } from './part-iterators.js';
import { ThemisSnapshot } from './snapshot.js';

/** Keys of protected members. Symbols cannot collide with the names of an application's subclass. */
export const currentStore = Symbol('currentStore');
export const openedStore = Symbol('openedStore');

export interface OpenFlags {
  readonly createIfMissing: boolean;
  readonly errorIfExists: boolean;
}

interface StoreLevelDeps {
  readonly location: string;
  readonly open: (flags: OpenFlags) => Promise<PublicStore>;
  readonly clock: Clock;
}

export abstract class StoreLevel<K, V> extends AbstractLevel<Uint8Array, K, V> {
  readonly #deps: StoreLevelDeps;
  #store: PublicStore | null = null;

  constructor(features: typeof levelManifest, options: ThemisOptions, deps: StoreLevelDeps) {
    super(features, options);
    this.#deps = deps;
  }

  /** Null unless the database is open. */
  protected get [currentStore](): PublicStore | null {
    return this.#store;
  }

  /** Throws THEMIS_CLOSED unless the database is open. */
  protected [openedStore](): PublicStore {
    return this.#opened();
  }

  async _open({ createIfMissing, errorIfExists }: OpenFlags): Promise<void> {
    this.#store = await this.#deps.open({ createIfMissing, errorIfExists });
  }

  /** `lastUse` still has the store, while calls of users are already refused. */
  async _close(lastUse?: (store: PublicStore) => Promise<void>): Promise<void> {
    const store = this.#store;
    this.#store = null;
    if (store !== null && lastUse !== undefined) await lastUse(store);
    await outlastCallers();
    await store?.close();
  }

  _put(key: Uint8Array, value: Uint8Array, options: WriteOptions & WriteConditions): Promise<void> {
    checkUserKey(key);
    const { ttlMs, expiresMs, ifVersion, ifAbsent } = options;
    const isPlain = ttlMs === undefined && expiresMs === undefined && !isConditional(options);
    if (isPlain) return this.#opened().put(key, value);
    const operation = { type: 'put', key, value, ttlMs, expiresMs, ifVersion, ifAbsent } as const;
    return this._batch([operation], {});
  }

  _del(key: Uint8Array, options: WriteConditions): Promise<void> {
    checkUserKey(key);
    const store = this.#opened();
    if (!isConditional(options)) return store.delete(key);
    return writeIf(store.transactions, [{ ...options, type: 'del', key }]);
  }

  async _batch(operations: readonly EncodedOperation[], options: BatchOptions): Promise<void> {
    if (operations.length === 0) return;
    for (const { key } of operations) {
      checkUserKey(key);
      checkKey(key);
    }
    const store = this.#opened();
    const timed = withExpiries(operations, this.#deps.clock);
    if (options.transaction !== undefined) await options.transaction.commit(timed);
    else if (operations.some(isConditional)) await writeIf(store.transactions, timed);
    else await store.write(timed);
  }

  _get(key: Uint8Array, options: ReadOptions): Promise<Buffer | undefined> {
    const own = ownKey(key);
    if (options.transaction !== undefined) return options.transaction.get(own);
    const store = this.#opened();
    return store.get(own, options.snapshot?.versionIn(store));
  }

  _getSync(key: Uint8Array, options: ReadOptions): Buffer | undefined {
    checkUserKey(key);
    const store = this.#opened();
    return store.getSync(key, options.snapshot?.versionIn(store));
  }

  _getMany(keys: readonly Uint8Array[], options: ReadOptions): Promise<(Buffer | undefined)[]> {
    const own = keys.map(ownKey);
    if (options.transaction !== undefined) return options.transaction.getMany(own);
    const store = this.#opened();
    return store.getMany(own, options.snapshot?.versionIn(store));
  }

  async _has(key: Uint8Array, options: ReadOptions): Promise<boolean> {
    const own = ownKey(key);
    const { transaction } = options;
    if (transaction !== undefined) return (await transaction.get(own)) !== undefined;
    const store = this.#opened();
    return store.has(own, options.snapshot?.versionIn(store));
  }

  async _hasMany(keys: readonly Uint8Array[], options: ReadOptions): Promise<boolean[]> {
    const own = keys.map(ownKey);
    const { transaction } = options;
    if (transaction !== undefined)
      return (await transaction.getMany(own)).map((value) => value !== undefined);
    const store = this.#opened();
    return store.hasMany(own, options.snapshot?.versionIn(store));
  }

  async _clear(options: ClearOptions): Promise<void> {
    const { snapshot, limit, ...range } = ownRange(options);
    const most = limit === undefined || limit < 0 ? Number.POSITIVE_INFINITY : limit;
    const store = this.#opened();
    await store.clear(range, most, snapshot?.versionIn(store));
  }

  _iterator(options: IteratorOptions): ThemisIterator<this> {
    const { snapshot, transaction, limit: _limit, ...range } = ownRange(options);
    const store = this.#opened();
    const cursor = transaction?.iterate(range) ?? store.iterate(range, snapshot?.versionIn(store));
    return new ThemisIterator(this, options, cursor, store);
  }

  _keys(options: AbstractKeyIteratorOptions<Uint8Array>): object {
    const entries = this.iterator<Uint8Array, Uint8Array>({
      ...options,
      values: false,
      keys: true,
    });
    return new KeyIterator(this, options, entries);
  }

  _values(options: AbstractValueIteratorOptions<Uint8Array, Uint8Array>): object {
    const entries = this.iterator<Uint8Array, Uint8Array>({
      ...options,
      keys: false,
      values: true,
    });
    return new ValueIterator(this, options, entries);
  }

  _snapshot(options: { owner: unknown }): ThemisSnapshot {
    return new ThemisSnapshot(options, this.#opened());
  }

  #opened(): PublicStore {
    if (this.#store !== null) return this.#store;
    const message = `The database at ${this.#deps.location} is not open; open it first.`;
    throw new ThemisError('THEMIS_CLOSED', message);
  }
}
