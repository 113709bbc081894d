/** A sublevel of a Themis database: abstract-level's, with a default time to live. */
import type { Readable } from 'node:stream';
import {
  AbstractLevel,
  AbstractSublevel,
  type AbstractSublevelOptions,
  type Transcoder,
} from 'abstract-level';
import { bufferOf, ThemisError } from '../base/index.js';
import { checkTtl, type Lifetime, type PutStreamOptions, type ValueStat } from '../shard/index.js';
import type { EntryMethods, TransactionOptions, ValueEntry } from './entry-methods.js';
import type { StreamOptions } from './level-options.js';

/** Any sublevel with these key and value types, of whichever database. */
export interface Sublevel<K, V> {
  keyEncoding(): Transcoder.Encoding<K, Uint8Array, K>;
  valueEncoding(): Transcoder.Encoding<V, Uint8Array, V>;
}

/** Throws THEMIS_CONFIG_INVALID if it is not a sublevel. */
export function levelOf<K, V>(sublevel: Sublevel<K, V>): AbstractLevel<Uint8Array, K, V> {
  if (sublevel instanceof AbstractLevel) return sublevel;
  const message = 'That is no sublevel; give what db.sublevel(name) returned.';
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}

type HookedLevel = Pick<AbstractLevel<Uint8Array, unknown, unknown>, 'hooks'> & {
  readonly parent: HookedLevel | null;
};

/** An operation as abstract-level's hooks get it. */
interface HookedOperation {
  readonly type: 'put' | 'del';
  readonly sublevel?: unknown;
  ttlMs?: number | undefined;
  readonly expiresMs?: number | undefined;
}

/** Methods of sublevels beyond abstract-level's; `Themis` documents them. */
export interface SublevelMethods<K, V>
  extends ByteMethods<K>,
    EntryMethods<K, V, TransactionOptions & Lifetime> {}

interface ByteMethods<K> {
  putStream(
    key: K | Uint8Array,
    source: AsyncIterable<Uint8Array | string>,
    options?: PutStreamOptions,
  ): Promise<void>;
  getStream(key: K | Uint8Array, options?: StreamOptions): Readable;
  stat(key: K | Uint8Array): Promise<ValueStat | undefined>;
  approximateSize(start: K | Uint8Array, end: K | Uint8Array): Promise<number>;
  compactRange(start: K | Uint8Array, end: K | Uint8Array): Promise<void>;
}

/** The database that contains a sublevel. */
interface RootDatabase extends ByteMethods<Uint8Array> {
  transaction<T>(
    callback: (tx: RootTransaction) => Promise<T>,
    options?: TransactionOptions,
  ): Promise<T>;
}

interface RootTransaction {
  in<K, V>(sublevel: Sublevel<K, V>): EntryMethods<K, V>;
}

export class ThemisSublevel<Parent, K, V>
  extends AbstractSublevel<Parent, Uint8Array, K, V>
  implements SublevelMethods<K, V>
{
  /** Time to live of values that are put without a `ttlMs`; undefined for none. */
  readonly ttlMs: number | undefined;

  readonly #root: RootDatabase;

  constructor(
    parent: Parent,
    name: string,
    options: AbstractSublevelOptions<K, V>,
    root: RootDatabase,
  ) {
    const { ttlMs } = options;
    checkTtl(ttlMs);
    super(parent, name, options);
    this.#root = root;
    this.ttlMs = ttlMs ?? (parent instanceof ThemisSublevel ? parent.ttlMs : undefined);
    if (this.ttlMs === undefined) return;
    this.hooks.prewrite.add((operation: HookedOperation) => {
      giveTtl(operation, operation.sublevel ?? this);
    });
    // A batch on an ancestor may name this sublevel; lower levels then receive only the key.
    let above: HookedLevel | null = parent as HookedLevel;
    for (; above !== null; above = above.parent) above.hooks.prewrite.add(giveSublevelTtl);
  }

  getEntry(key: K): Promise<ValueEntry<V> | undefined> {
    return this.#root.transaction((tx) => tx.in<K, V>(this).getEntry(key));
  }

  update<T extends V | undefined>(
    key: K,
    change: (value: V | undefined) => Promise<T> | T,
    options?: TransactionOptions & Lifetime,
  ): Promise<T> {
    const run = (tx: RootTransaction) => tx.in<K, V>(this).update(key, change, options);
    return this.#root.transaction(run, options);
  }

  putStream(
    key: K | Uint8Array,
    source: AsyncIterable<Uint8Array | string>,
    options: PutStreamOptions = {},
  ): Promise<void> {
    const { expiresMs, ttlMs = expiresMs === undefined ? this.ttlMs : undefined } = options;
    return this.#root.putStream(this.#keyInRoot(key), source, { ...options, ttlMs });
  }

  getStream(key: K | Uint8Array, options?: StreamOptions): Readable {
    return this.#root.getStream(this.#keyInRoot(key), options);
  }

  stat(key: K | Uint8Array): Promise<ValueStat | undefined> {
    return this.#root.stat(this.#keyInRoot(key));
  }

  approximateSize(start: K | Uint8Array, end: K | Uint8Array): Promise<number> {
    return this.#root.approximateSize(this.#keyInRoot(start), this.#keyInRoot(end));
  }

  compactRange(start: K | Uint8Array, end: K | Uint8Array): Promise<void> {
    return this.#root.compactRange(this.#keyInRoot(start), this.#keyInRoot(end));
  }

  _sublevel<SubK, SubV>(
    name: string,
    options: AbstractSublevelOptions<SubK, SubV>,
  ): ThemisSublevel<this, SubK, SubV> {
    return new ThemisSublevel<this, SubK, SubV>(this, name, options, this.#root);
  }

  #keyInRoot(key: K | Uint8Array): Uint8Array {
    if (key === undefined || key === null) {
      throw new ThemisError('THEMIS_CONFIG_INVALID', 'The key is missing; give one.');
    }
    const encoded = key instanceof Uint8Array ? key : this.keyEncoding().encode(key);
    return this.prefixKey(bufferOf(encoded), 'buffer');
  }
}

/** One hook function for all sublevels, so that each level registers it once. */
function giveSublevelTtl(operation: HookedOperation): void {
  giveTtl(operation, operation.sublevel);
}

function giveTtl(operation: HookedOperation, level: unknown): void {
  const { type, ttlMs, expiresMs } = operation;
  if (type === 'put' && ttlMs === undefined && expiresMs === undefined) {
    operation.ttlMs = ttlOf(level);
  }
}

/** The default time to live of a level. */
export function ttlOf(level: unknown): number | undefined {
  return level instanceof ThemisSublevel ? level.ttlMs : undefined;
}
