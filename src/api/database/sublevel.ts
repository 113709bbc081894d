/** A sublevel of a Themis database: abstract-level's, with a default time to live. */
import type { Readable } from 'node:stream';
import {
  type AbstractDeferOptions,
  AbstractSublevel,
  type AbstractSublevelOptions,
} from 'abstract-level';
import type { EncodingOption } from '../../runtime/config/index.js';
import { checkTtl, type ValueStat } from '../../store/contract/index.js';
import {
  type AnyLevel,
  chainedBatch,
  entryFormOf,
  forParent,
  guardCalls,
  type KeyOptions,
  optionNames,
  optionsOf,
  type PutStreamOptions,
  type RunningCalls,
  type StreamOptions,
} from '../level/index.js';
import type { Decoded, Encodings } from './encodings.js';
import type {
  EntryMethods,
  EntryOptions,
  TransactionOptions,
  UpdateOptions,
  ValueEntry,
} from './entry-methods.js';
import { timeWritesOf } from './sublevel-lifetimes.js';
import { type Transaction, updating } from './transaction.js';

/** Methods of sublevels beyond abstract-level's; `Themis` documents them. */
export interface SublevelMethods<K, V> extends ByteMethods<K>, EntryMethods<K, V> {}

/** A sublevel as `sublevel()` returns it, at any depth. */
export type SublevelOf<Parent, K, V> = NestedSublevels &
  AbstractSublevel<Parent, Uint8Array, K, V> &
  SublevelMethods<K, V>;

export type SublevelOptionsOf<KE extends EncodingOption, VE extends EncodingOption> = Omit<
  AbstractSublevelOptions<string, string>,
  keyof Encodings<KE, VE>
> &
  Encodings<KE, VE>;

interface NestedSublevels {
  /** As `Themis.sublevel`. */
  sublevel<KE extends EncodingOption, VE extends EncodingOption, _Inferred>(
    name: string | string[],
    options?: SublevelOptionsOf<KE, VE>,
  ): SublevelOf<this, Decoded<KE>, Decoded<VE>>;
  sublevel<K, V>(
    name: string | string[],
    options?: AbstractSublevelOptions<K, V>,
  ): SublevelOf<this, K, V>;
}

interface ByteMethods<K> {
  putStream(
    key: K | Uint8Array,
    source: AsyncIterable<Uint8Array | string>,
    options?: PutStreamOptions,
  ): Promise<void>;
  getStream(key: K | Uint8Array, options?: StreamOptions): Readable;
  stat(key: K | Uint8Array, options?: KeyOptions): Promise<ValueStat | undefined>;
  approximateSize(
    start: K | Uint8Array,
    end: K | Uint8Array,
    options?: KeyOptions,
  ): Promise<number>;
  compactRange(start: K | Uint8Array, end: K | Uint8Array, options?: KeyOptions): Promise<void>;
}

/** The database that contains a sublevel; the option `sublevel` gives its methods these types. */
interface RootDatabase<K, V> extends ByteMethods<K>, Pick<EntryMethods<K, V>, 'getEntry'> {
  readonly status: string;
  transaction<T>(
    callback: (tx: Pick<Transaction, 'in'>) => Promise<T>,
    options?: TransactionOptions,
  ): Promise<T>;
}

export class ThemisSublevel<Parent, K, V>
  extends AbstractSublevel<Parent, Uint8Array, K, V>
  implements SublevelMethods<K, V>
{
  static {
    guardCalls(ThemisSublevel.prototype);
  }

  /** Time to live of values that are put without a `ttlMs`; undefined for none. */
  readonly ttlMs: number | undefined;

  readonly #root: RootDatabase<K, V>;
  readonly #running: RunningCalls;

  constructor(
    parent: Parent,
    name: string,
    options: AbstractSublevelOptions<K, V>,
    root: RootDatabase<never, unknown>,
    running: RunningCalls,
  ) {
    const { ttlMs } = options;
    checkTtl(ttlMs);
    optionNames.sublevel.warnOf(options);
    super(parent, name, options);
    this.#root = root as RootDatabase<K, V>;
    this.#running = running;
    this.ttlMs = ttlMs ?? (parent instanceof ThemisSublevel ? parent.ttlMs : undefined);
    if (this.ttlMs !== undefined) timeWritesOf(this, ttlOf);
  }

  getEntry(key: K, options?: EntryOptions): Promise<ValueEntry<V> | undefined> {
    return this.#root.getEntry(key, this.#here(options));
  }

  update<T extends V | undefined>(
    key: K,
    change: (value: V | undefined) => Promise<T> | T,
    options: UpdateOptions & TransactionOptions = {},
  ): Promise<T> {
    // The update goes through this level, so that its hooks run.
    return this.#root.transaction(updating(this, key, change, options), options);
  }

  putStream(
    key: K | Uint8Array,
    source: AsyncIterable<Uint8Array | string>,
    options?: PutStreamOptions,
  ): Promise<void> {
    return this.#root.putStream(key, source, this.#here(options));
  }

  getStream(key: K | Uint8Array, options?: StreamOptions): Readable {
    return this.#root.getStream(key, this.#here(options));
  }

  stat(key: K | Uint8Array, options?: KeyOptions): Promise<ValueStat | undefined> {
    return this.#root.stat(key, this.#here(options));
  }

  approximateSize(
    start: K | Uint8Array,
    end: K | Uint8Array,
    options?: KeyOptions,
  ): Promise<number> {
    return this.#root.approximateSize(start, end, this.#here(options));
  }

  compactRange(start: K | Uint8Array, end: K | Uint8Array, options?: KeyOptions): Promise<void> {
    return this.#root.compactRange(start, end, this.#here(options));
  }

  /** A new sublevel defers its calls for a moment, although the database is open. */
  override deferAsync<T>(call: () => Promise<T>, options?: AbstractDeferOptions): Promise<T> {
    const deferred = () => super.deferAsync(call, options);
    return this.#root.status === 'open' ? this.#running.run(deferred) : deferred();
  }

  _batch(operations: never[], options: object): Promise<void> {
    return (this.parent as AnyLevel).batch(operations, forParent(options));
  }

  _iterator(options: object): object {
    return this.#scan('_iterator', options);
  }

  _keys(options: object): object {
    return this.#scan('_keys', options);
  }

  _values(options: object): object {
    return this.#scan('_values', options);
  }

  _chainedBatch(): object {
    return chainedBatch(this);
  }

  _sublevel<SubK, SubV>(
    name: string,
    options: AbstractSublevelOptions<SubK, SubV>,
  ): ThemisSublevel<this, SubK, SubV> {
    return new ThemisSublevel<this, SubK, SubV>(this, name, options, this.#root, this.#running);
  }

  /** abstract-level reads through an iterator of the database, which lacks these encodings. */
  #scan(method: '_iterator' | '_keys' | '_values', options: object): object {
    const own = Object.assign(options, { entryForm: entryFormOf(options) });
    return Reflect.get(Reflect.get(AbstractSublevel, 'prototype'), method).call(this, own);
  }

  /** The options with which a method of the root database acts on this sublevel. */
  #here<T extends KeyOptions>(options: T | undefined): T {
    return { ...optionsOf(options), sublevel: options?.sublevel ?? this } as T;
  }
}

/** The default time to live of a level. */
export function ttlOf(level: unknown): number | undefined {
  return level instanceof ThemisSublevel ? level.ttlMs : undefined;
}
