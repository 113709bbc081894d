/**
 * Argument of the callback of `db.transaction`: reads and writes as on the database, in its
 * encodings or in those of a sublevel. Reads go through abstract-level, with the transaction among
 * their options; writes pass the hooks at the call, and are kept until the commit.
 */
import type {
  AbstractGetManyOptions,
  AbstractGetOptions,
  AbstractHasOptions,
  AbstractIterator,
  AbstractIteratorOptions,
  AbstractKeyIterator,
  AbstractKeyIteratorOptions,
  AbstractLevel,
  AbstractValueIterator,
  AbstractValueIteratorOptions,
} from 'abstract-level';
import { ThemisError } from '../base/index.js';
import type { Lifetime } from '../shard/index.js';
import { checkUserKey, far } from '../state/index.js';
import type { Attempt } from '../transaction/index.js';
import type { CallbackScope } from './callback-scopes.js';
import type { CallbackWrites } from './callback-writes.js';
import type { WriteConditions } from './conditional-writes.js';
import type { EntryOptions, UpdateOptions, ValueEntry } from './entry-methods.js';
import {
  type AnyLevel,
  type KeyOptions,
  levelIn,
  optionsOf,
  ownLevel,
  type Sublevel,
  storedKey,
} from './levels.js';
import { optionNames } from './near-misses.js';
import type { SignalOptions } from './signals.js';

/** A database, or a sublevel of one. */
type TransactionLevel<K, V> = AbstractLevel<Uint8Array, K, V>;

export interface WriteEncodings {
  readonly keyEncoding?: string;
  readonly valueEncoding?: string;
}

type TransactionWriteOptions<K, V> = WriteEncodings &
  WriteConditions &
  SignalOptions & { readonly sublevel?: Sublevel<K, V> };

export type TransactionBatch<K, V> = readonly (TransactionWriteOptions<K, V> &
  (
    | (Lifetime & { readonly type: 'put'; readonly key: K; readonly value: V })
    | { readonly type: 'del'; readonly key: K }
  ))[];

/** One run of a callback. */
export interface CallbackRun {
  readonly scope: CallbackScope;
  readonly writes: CallbackWrites;
}

/** Options of reads; encodings by their names, or themselves. */
interface NearOptions extends SignalOptions {
  readonly keyEncoding?: unknown;
  readonly valueEncoding?: unknown;
  readonly snapshot?: unknown;
  readonly sublevel?: unknown;
}

export class Transaction<K = string, V = string> {
  readonly #level: TransactionLevel<K, V>;
  readonly #run: CallbackRun;
  readonly #attempt: Attempt;

  constructor(level: TransactionLevel<K, V>, run: CallbackRun) {
    this.#level = level;
    this.#run = run;
    this.#attempt = run.scope.attempt;
  }

  /** The same transaction in a sublevel of the database. */
  in<SubK, SubV>(sublevel: Sublevel<SubK, SubV>): Transaction<SubK, SubV> {
    return new Transaction(ownLevel(this.#level, sublevel), this.#run);
  }

  get(key: K, options?: AbstractGetOptions<K, V>): Promise<V | undefined> {
    const near = this.#near(key, options);
    return this.#resuming(
      near === far ? this.#level.get(key, this.#with(options)) : Promise.resolve(near),
    );
  }

  getMany(keys: K[], options?: AbstractGetManyOptions<K, V>): Promise<(V | undefined)[]> {
    if (!Array.isArray(keys)) return this.#level.getMany(keys);
    const values = keys.map((key) => this.#near(key, options));
    const missing = keys.filter((_, at) => values[at] === far);
    if (missing.length === 0) return this.#resuming(Promise.resolve(values as (V | undefined)[]));
    const read = this.#level.getMany(missing, this.#with(options)).then((others) => {
      let next = 0;
      return values.map((value) => (value === far ? others[next++] : value));
    });
    return this.#resuming(read);
  }

  has(key: K, options?: AbstractHasOptions<K>): Promise<boolean> {
    return this.#resuming(this.#level.has(key, this.#with(options)));
  }

  /** A value with its version and the time when it expires; undefined for no value. */
  getEntry(key: K, options?: EntryOptions): Promise<ValueEntry<V> | undefined> {
    return this.#resuming(this.#entryOf(key, optionsOf(options)));
  }

  /** Replaces a value by the result of `change`: see `Themis.update`. */
  update<T extends V | undefined>(
    key: K,
    change: (value: V | undefined) => Promise<T> | T,
    options?: UpdateOptions,
  ): Promise<T> {
    return this.#resuming(this.#run.writes.awaited(this.#update(key, change, optionsOf(options))));
  }

  put(key: K, value: V, options?: TransactionWriteOptions<K, V> & Lifetime): Promise<void> {
    return this.#write([{ type: 'put', key, value }], options);
  }

  del(key: K, options?: TransactionWriteOptions<K, V>): Promise<void> {
    return this.#write([{ type: 'del', key }], options);
  }

  /** The options are defaults for each operation. */
  batch(
    operations: TransactionBatch<K, V>,
    options?: TransactionWriteOptions<K, V> & Lifetime,
  ): Promise<void> {
    return this.#write(operations, options);
  }

  /** Entries as of the call, including the transaction's own writes. */
  iterator(
    options: AbstractIteratorOptions<K, V> = {},
  ): AbstractIterator<TransactionLevel<K, V>, K, V> {
    return this.#level.iterator(this.#with(options));
  }

  keys(
    options: AbstractKeyIteratorOptions<K> = {},
  ): AbstractKeyIterator<TransactionLevel<K, V>, K> {
    return this.#level.keys(this.#with(options));
  }

  values(
    options: AbstractValueIteratorOptions<K, V> = {},
  ): AbstractValueIterator<TransactionLevel<K, V>, K, V> {
    return this.#level.values(this.#with(options));
  }

  async #entryOf(key: K, options: EntryOptions): Promise<ValueEntry<V> | undefined> {
    const value = await this.get(key, options);
    if (value === undefined) return undefined;
    const stored = this.#storedKey(key, options);
    const version = await this.#attempt.versionOf(stored);
    return { value, version, expiresMs: this.#attempt.expiryOf(stored) };
  }

  async #update<T extends V | undefined>(
    key: K,
    change: (value: V | undefined) => Promise<T> | T,
    options: UpdateOptions,
  ): Promise<T> {
    if (typeof change !== 'function') {
      const message = 'The second argument of update() is a function that returns the new value.';
      throw new ThemisError('THEMIS_CONFIG_INVALID', message);
    }
    optionNames.write.warnOf(options);
    const value = await change(await this.get(key, options));
    if (value === undefined) return value;
    const isNew = options.ttlMs !== undefined || options.expiresMs !== undefined;
    const kept = isNew ? undefined : this.#attempt.expiryOf(this.#storedKey(key, options));
    const timed = kept === undefined ? options : { ...options, expiresMs: kept };
    await this.#run.writes.write(this.#level as AnyLevel, [{ type: 'put', key, value }], timed);
    return value;
  }

  /** A value that is in memory, or `far`: abstract-level then validates the call and reads it. */
  #near(key: K, given: NearOptions | undefined): V | undefined | typeof far {
    const level = this.#level;
    const attempt = this.#attempt;
    if (attempt.getNear === undefined || level.status !== 'open') return far;
    const options = optionsOf(given);
    if ((options.snapshot ?? options.signal ?? options.sublevel) !== undefined) return far;
    optionNames.read.warnOf(options);
    try {
      const stored = storedKey(level as AnyLevel, key, options.keyEncoding);
      checkUserKey(stored);
      const value = attempt.getNear(stored);
      if (value === far || value === undefined) return value;
      return level.valueEncoding(options.valueEncoding as 'utf8').decode(value) as V;
    } catch {
      return far;
    }
  }

  /** Routes a call to the transaction; abstract-level passes unknown options on. */
  #with<T extends object>(options: T | undefined): T {
    return { ...options, transaction: this.#attempt } as T;
  }

  #write(operations: readonly object[], options: object | undefined): Promise<void> {
    const { writes } = this.#run;
    return this.#resuming(writes.write(this.#level as AnyLevel, operations, optionsOf(options)));
  }

  #resuming<T>(work: Promise<T>): Promise<T> {
    return this.#run.scope.resuming(work);
  }

  #storedKey(key: K, options: KeyOptions): Uint8Array {
    return storedKey(levelIn(this.#level, options), key, options.keyEncoding);
  }
}
