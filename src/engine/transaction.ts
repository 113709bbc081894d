/**
 * Argument of the callback of `db.transaction`: reads and writes as on the database, in its
 * encodings or in those of a sublevel. Reads go through abstract-level, with the transaction among
 * their options; writes are encoded at the call and kept until the commit.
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
import type { Clock } from '../io/index.js';
import { checkKey, expiryOf, type Lifetime } from '../shard/index.js';
import { checkUserKey, far } from '../state/index.js';
import type { Attempt, TransactionOperation } from '../transaction/index.js';
import type { ValueEntry } from './entry-methods.js';
import { levelOf, type Sublevel, ttlOf } from './sublevel.js';

/** A database, or a sublevel of one. */
type TransactionLevel<K, V> = AbstractLevel<Uint8Array, K, V>;

export interface WriteEncodings {
  readonly keyEncoding?: string;
  readonly valueEncoding?: string;
}

/** Names of encodings, or encodings. */
interface ReadEncodings {
  readonly keyEncoding?: unknown;
  readonly valueEncoding?: unknown;
}

export type TransactionBatch<K, V> = readonly (WriteEncodings & {
  readonly sublevel?: Sublevel<K, V>;
} & (
    | (Lifetime & { readonly type: 'put'; readonly key: K; readonly value: V })
    | { readonly type: 'del'; readonly key: K }
  ))[];

export class Transaction<K = string, V = string> {
  readonly #level: TransactionLevel<K, V>;
  readonly #attempt: Attempt;
  readonly #clock: Clock;

  constructor(level: TransactionLevel<K, V>, attempt: Attempt, clock: Clock) {
    this.#level = level;
    this.#attempt = attempt;
    this.#clock = clock;
  }

  /** The same transaction in a sublevel of the database. */
  in<SubK, SubV>(sublevel: Sublevel<SubK, SubV>): Transaction<SubK, SubV> {
    return new Transaction(this.#own(sublevel), this.#attempt, this.#clock);
  }

  get(key: K, options: AbstractGetOptions<K, V> = {}): Promise<V | undefined> {
    const near = this.#near(key, options);
    if (near !== far) return Promise.resolve(near);
    return observed(this.#level.get(key, this.#with(options)));
  }

  getMany(keys: K[], options: AbstractGetManyOptions<K, V> = {}): Promise<(V | undefined)[]> {
    if (!Array.isArray(keys)) return this.#level.getMany(keys, options);
    const values = keys.map((key) => this.#near(key, options));
    const missing = keys.filter((_, at) => values[at] === far);
    if (missing.length === 0) return Promise.resolve(values as (V | undefined)[]);
    const read = this.#level.getMany(missing, this.#with(options)).then((others) => {
      let next = 0;
      return values.map((value) => (value === far ? others[next++] : value));
    });
    return observed(read);
  }

  has(key: K, options: AbstractHasOptions<K> = {}): Promise<boolean> {
    return observed(this.#level.has(key, this.#with(options)));
  }

  /** A value with its version and the time when it expires; undefined for no value. */
  async getEntry(key: K): Promise<ValueEntry<V> | undefined> {
    const value = await this.get(key);
    if (value === undefined) return undefined;
    const encoded = this.#encodedKey(this.#level, key, {});
    const version = await observed(this.#attempt.versionOf(encoded));
    return { value, version, expiresMs: this.#attempt.expiryOf(encoded) };
  }

  /** Replaces a value by the result of `change`: see `Themis.update`. */
  async update<T extends V | undefined>(
    key: K,
    change: (value: V | undefined) => Promise<T> | T,
    { ttlMs, expiresMs }: Lifetime = {},
  ): Promise<T> {
    const value = await change(await this.get(key));
    if (value === undefined) return value;
    const isNew = ttlMs !== undefined || expiresMs !== undefined;
    const kept = isNew ? undefined : this.#attempt.expiryOf(this.#encodedKey(this.#level, key, {}));
    await this.put(key, value, { ttlMs, expiresMs: expiresMs ?? kept });
    return value;
  }

  put(key: K, value: V, options: WriteEncodings & Lifetime = {}): Promise<void> {
    return this.#write(() => [this.#putOf(this.#level, key, value, options)]);
  }

  del(key: K, options: WriteEncodings = {}): Promise<void> {
    return this.#write(() => [this.#delOf(this.#level, key, options)]);
  }

  batch(operations: TransactionBatch<K, V>): Promise<void> {
    return this.#write(() => {
      return operations.map((operation) => {
        const { sublevel, key } = operation;
        const level = sublevel === undefined ? this.#level : this.#own(sublevel);
        return operation.type === 'del'
          ? this.#delOf(level, key, operation)
          : this.#putOf(level, key, operation.value, operation);
      });
    });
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

  /** A value that is in memory, or `far`: abstract-level then validates the call and reads it. */
  #near(
    key: K,
    options: ReadEncodings & { readonly snapshot?: unknown },
  ): V | undefined | typeof far {
    const level = this.#level;
    const attempt = this.#attempt;
    if (attempt.getNear === undefined || level.status !== 'open') return far;
    if (options.snapshot !== undefined) return far;
    try {
      const encoded = this.#encodedKey(level, key, options);
      checkUserKey(encoded);
      const value = attempt.getNear(encoded);
      if (value === far || value === undefined) return value;
      return encodingOf(level, 'valueEncoding', options).decode(value) as V;
    } catch {
      return far;
    }
  }

  #with<T extends object>(options: T): T {
    return within(this.#attempt, options);
  }

  #own<SubK, SubV>(sublevel: Sublevel<SubK, SubV>): TransactionLevel<SubK, SubV> {
    const level = levelOf(sublevel);
    if (rootOf(level) === rootOf(this.#level)) return level;
    const message = 'The sublevel is one of another database; a transaction works within one.';
    throw new ThemisError('THEMIS_CONFIG_INVALID', message);
  }

  #write(operations: () => readonly TransactionOperation[]): Promise<void> {
    try {
      this.#attempt.write(operations());
      return Promise.resolve();
    } catch (error) {
      return observed(Promise.reject(error));
    }
  }

  #putOf(
    level: TransactionLevel<K, V>,
    key: K,
    value: V,
    options: WriteEncodings & Lifetime,
  ): TransactionOperation {
    const encodedKey = this.#encodedKey(level, key, options);
    checkUserKey(encodedKey);
    checkKey(encodedKey);
    const valueEncoding = encodingOf(level, 'valueEncoding', options);
    const { expiresMs, ttlMs = expiresMs === undefined ? ttlOf(level) : undefined } = options;
    return {
      type: 'put',
      key: encodedKey,
      value: bytesOf(valueEncoding.encode(present(value, 'value'))),
      expiresMs: expiryOf({ ttlMs, expiresMs }, this.#clock),
    };
  }

  #delOf(level: TransactionLevel<K, V>, key: K, options: WriteEncodings): TransactionOperation {
    const encodedKey = this.#encodedKey(level, key, options);
    checkUserKey(encodedKey);
    checkKey(encodedKey);
    return { type: 'del', key: encodedKey };
  }

  #encodedKey(level: TransactionLevel<K, V>, key: K, names: ReadEncodings): Uint8Array {
    const encoded = encodingOf(level, 'keyEncoding', names).encode(present(key, 'key'));
    return bytesOf(level.prefixKey(bytesOf(encoded), 'view'));
  }
}

/** The database that contains a sublevel. */
function rootOf<K, V>(level: TransactionLevel<K, V>): unknown {
  return 'db' in level ? level.db : level;
}

/** Options that route a call to a transaction; abstract-level passes unknown options on. */
export function within<T extends object>(transaction: Partial<Attempt>, options: T): T {
  return { ...options, transaction };
}

/**
 * A conflict rejects reads at once, and the callback runs again. A read that the callback has not
 * awaited yet must not become an unhandled rejection.
 */
function observed<T>(work: Promise<T>): Promise<T> {
  work.catch(() => undefined); // The caller gets the same promise, and the runner the conflict.
  return work;
}

function encodingOf<K, V>(
  level: TransactionLevel<K, V>,
  kind: 'keyEncoding' | 'valueEncoding',
  names: ReadEncodings,
): { encode(data: unknown): unknown; decode(data: Uint8Array): unknown } {
  const name = names[kind];
  return name === undefined ? level[kind]() : level[kind](name as 'utf8');
}

function present<T>(value: T, what: 'key' | 'value'): T {
  if (value !== null && value !== undefined) return value;
  throw new ThemisError('THEMIS_CONFIG_INVALID', `The ${what} is missing; give one.`);
}

export function bytesOf(encoded: unknown): Uint8Array {
  return encoded instanceof Uint8Array ? encoded : Buffer.from(String(encoded));
}
