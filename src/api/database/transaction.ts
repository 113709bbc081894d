/**
 * Argument of the callback of `db.transaction`: reads and writes as on the database, in its
 * encodings or in those of a sublevel. Reads go through the level, with the transaction among
 * their options; writes pass the hooks at the call, and are kept until the commit.
 */
import { isUtf8 } from 'node:buffer';
import { isDeepStrictEqual } from 'node:util';
import type {
  AbstractClearOptions,
  AbstractGetManyOptions,
  AbstractGetOptions,
  AbstractHasManyOptions,
  AbstractHasOptions,
  AbstractIterator,
  AbstractIteratorOptions,
  AbstractKeyIterator,
  AbstractKeyIteratorOptions,
  AbstractLevel,
  AbstractValueIterator,
  AbstractValueIteratorOptions,
} from 'abstract-level';
import { type Attempt, type Isolation, nameOf } from '../../protocols/transaction/index.ts';
import { harmless, invalid, type KeyRange, must } from '../../runtime/base/index.ts';
import {
  checkUserKey,
  type EntryVisitor,
  far,
  type StateQuery,
  type StoreCursor,
} from '../../storage/state/index.ts';
import { WaitingCursor } from '../../store/scans/index.ts';
import { asNoCounter, type Lifetime, planIncrement } from '../../store/writes/index.ts';
import {
  type AnyLevel,
  builtInOf,
  type CallbackScope,
  callOptions,
  incrementRefused,
  isHooked,
  isOfItsKey,
  keptKey,
  levelIn,
  noOptions,
  type OptionalBounds,
  type OptionsCheck,
  type OtherBytes,
  optionsOf,
  ownLevel,
  ownOptions,
  ownStoredKey,
  rangeQuery,
  type SignalOptions,
  StoreLevel,
  type Sublevel,
  storedKey,
  type TupleScanOptions,
  type WriteConditions,
  withoutIndex,
} from '../level/index.ts';
import { type PendingCall, runChange } from './call-order.ts';
import type { CallbackWrites } from './callback-writes.ts';
import type { EntryOptions, IncrementOptions, UpdateOptions, ValueEntry } from './entry-methods.ts';
import { checkIncrement, type IncrementArguments, withAmount } from './increment-options.ts';
import { type CountOptions, countKeys } from './range-methods.ts';

export const attemptOf = Symbol('attemptOf');
export const readExpiry = Symbol('readExpiry');
export const deleteStored = Symbol('deleteStored');
export const changedValue = Symbol('changedValue');
export const soleUpdate = Symbol('soleUpdate');

/** A collection, a queue, or a layer of your own that `tx.in` can reach. */
export interface Transactional<View> {
  /** Returns the calls of this object within a transaction. */
  inTransaction(tx: Transaction<unknown, unknown>): View;
}

/** A database, or a sublevel of one. */
export type TransactionLevel<K, V> = AbstractLevel<Uint8Array, K, V>;

export interface WriteEncodings {
  readonly keyEncoding?: string;
  readonly valueEncoding?: string;
}

export type TransactionWriteOptions<K, V> = WriteEncodings &
  WriteConditions &
  SignalOptions & { readonly sublevel?: Sublevel<K, V> };

export type TransactionBatch<K, V> = readonly (TransactionWriteOptions<K, V> &
  (
    | (Lifetime & { readonly type: 'put'; readonly key: K; readonly value: V })
    | { readonly type: 'del'; readonly key: K }
  ))[];

/** One run of a callback. */
export interface CallbackExecution {
  readonly scope: CallbackScope;
  readonly writes: CallbackWrites;
  readonly isolation: Isolation;
}

/** Options of reads. An encoding is a name or an object. */
interface NearOptions extends SignalOptions {
  readonly keyEncoding?: unknown;
  readonly valueEncoding?: unknown;
  readonly sublevel?: unknown;
}

export class Transaction<K = string, V = string> {
  readonly #level: TransactionLevel<K, V>;
  readonly #run: CallbackExecution;
  readonly #attempt: Attempt;

  constructor(level: TransactionLevel<K, V>, run: CallbackExecution) {
    this.#level = level;
    this.#run = run;
    this.#attempt = run.scope.attempt;
  }

  /** The same transaction in a sublevel of the database. */
  in<SubK, SubV>(sublevel: Sublevel<SubK, SubV>): Transaction<SubK, SubV>;
  /** The same transaction in a collection or a queue of the database. */
  in<View>(layer: Transactional<View>): View;
  in(target: Sublevel<unknown, unknown> | Transactional<unknown>): unknown {
    if (isTransactional(target)) return target.inTransaction(this as Transaction<unknown, unknown>);
    return new Transaction(ownLevel(this.#level, target), this.#run);
  }

  /** The isolation that the transaction's protocol gives. */
  get isolation(): Isolation {
    return this.#run.isolation;
  }

  get(key: K, options?: AbstractGetOptions<K, V>): Promise<V | undefined> {
    if (options !== undefined || !this.#run.writes.isIdle || this.#isDeferred()) {
      return this.#read([key], options, (keys, own) => this.#get(keys[0] as K, own));
    }
    const near = this.#near(key, options);
    if (near !== far) return this.#run.scope.resumingWith(near, 'read');
    return this.#resuming(this.#level.get(key, this.#with({})));
  }

  getMany(keys: K[], options?: AbstractGetManyOptions<K, V>): Promise<(V | undefined)[]> {
    if (!Array.isArray(keys)) return this.#level.getMany(keys);
    return this.#read([...keys], options, (all, own) => this.#getMany(all, own));
  }

  has(key: K, options?: AbstractHasOptions<K>): Promise<boolean> {
    return this.#read([key], options, (keys, own) =>
      this.#level.has(keys[0] as K, this.#with(own)),
    );
  }

  hasMany(keys: K[], options?: AbstractHasManyOptions<K>): Promise<boolean[]> {
    if (!Array.isArray(keys)) return this.#level.hasMany(keys);
    return this.#read([...keys], options, (all, own) => this.#level.hasMany(all, this.#with(own)));
  }

  /** The number of keys in a range, including the transaction's own writes. */
  count(options?: CountOptions<K>): Promise<number> {
    return this.#resuming(countKeys(this, callOptions.newestScan, options));
  }

  /** A value with its version and the time when it expires; undefined for no value. */
  getEntry(key: K, options?: EntryOptions): Promise<ValueEntry<V> | undefined> {
    return this.#read([key], options, (keys, own) => this.#entryOf(keys[0] as K, optionsOf(own)));
  }

  /** Replaces a value by the result of `change`: see `Themis.update`. */
  update<T extends V | undefined>(
    key: K,
    change: (value: V | undefined) => Promise<T> | T,
    given?: UpdateOptions,
  ): Promise<T> {
    const { writes } = this.#run;
    const own = ownOptions(given);
    const kept = keptKey(this.#level, key, own);
    const updated = writes.order.run('write', this.#namesOf([key], optionsOf(own)), (call) => {
      const options = callOptions.update.check(own, isHooked(this.#level as AnyLevel));
      return this.#update(kept, change, options, call);
    });
    return this.#resuming(writes.addPending(updated));
  }

  /** Adds to an integer: see `Themis.increment`. It reads the key, so the transaction can conflict. */
  increment(key: K, by?: number, options?: IncrementOptions): Promise<number>;
  increment(key: K, ...rest: IncrementArguments): Promise<number> {
    const [by, given] = withAmount(rest);
    const { writes } = this.#run;
    const own = ownOptions(given);
    const kept = keptKey(this.#level, key, own);
    const names = this.#namesOf([key], optionsOf(own));
    const sum = writes.order.run('write', names, (call) => this.#increment(kept, by, own, call));
    return this.#resuming(writes.addPending(sum));
  }

  /** An update that is the only call of its transaction, and so needs no order. */
  [soleUpdate]<T extends V | undefined>(
    key: () => K,
    change: (value: V | undefined) => Promise<T> | T,
    options: UpdateOptions,
  ): Promise<T> {
    return this.#update(key, change, optionsOf(options));
  }

  put(
    key: K,
    value: V | OtherBytes<V>,
    options?: TransactionWriteOptions<K, V> & Lifetime,
  ): Promise<void> {
    const { writes, scope } = this.#run;
    const isDone =
      options === undefined && writes.writeAtOnce(this.#level as AnyLevel, 'put', key, value);
    if (isDone) return scope.resumingWith(undefined, 'write');
    return this.#write([{ type: 'put', key, value }], options);
  }

  del(key: K, options?: TransactionWriteOptions<K, V>): Promise<void>;
  del(key: K, given?: TransactionWriteOptions<K, V>, array?: unknown): Promise<void> {
    const options = withoutIndex(given, array);
    const { writes, scope } = this.#run;
    const isDone = options === undefined && writes.writeAtOnce(this.#level as AnyLevel, 'del', key);
    if (isDone) return scope.resumingWith(undefined, 'write');
    return this.#write([{ type: 'del', key }], options, callOptions.del);
  }

  /** The options are defaults for each operation. */
  batch(
    operations: TransactionBatch<K, V>,
    options?: TransactionWriteOptions<K, V> & Lifetime,
  ): Promise<void> {
    return this.#write(operations, options);
  }

  /** Deletes the keys of a range, at the commit. They count as writes of the transaction. */
  clear(options?: AbstractClearOptions<K>): Promise<void>;
  clear(options?: AbstractClearOptions<K>, second?: unknown): Promise<void> {
    return this.#resuming(this.#run.writes.clear(this.#level as AnyLevel, options, second));
  }

  /** Entries as of the call, including the transaction's own writes. */
  iterator(
    options: OptionalBounds<AbstractIteratorOptions<K, V>, K> | TupleScanOptions<K, V> = {},
  ): AbstractIterator<TransactionLevel<K, V>, K, V> {
    const own = this.#scanning(options as AbstractIteratorOptions<K, V>);
    return this.#run.scope.track(this.#level.iterator(own));
  }

  keys(
    options: OptionalBounds<AbstractKeyIteratorOptions<K>, K> | TupleScanOptions<K, V> = {},
  ): AbstractKeyIterator<TransactionLevel<K, V>, K> {
    const own = this.#scanning(options as AbstractKeyIteratorOptions<K>);
    return this.#run.scope.track(this.#level.keys(own));
  }

  values(
    options: OptionalBounds<AbstractValueIteratorOptions<K, V>, K> | TupleScanOptions<K, V> = {},
  ): AbstractValueIterator<TransactionLevel<K, V>, K, V> {
    const own = this.#scanning(options as AbstractValueIteratorOptions<K, V>);
    return this.#run.scope.track(this.#level.values(own));
  }

  /** @internal For modules; see `PublicStore.query`. The keys are those of the database. */
  [rangeQuery](query: StateQuery, visitor: EntryVisitor): boolean | Promise<boolean> {
    const level: unknown = this.#level;
    if (!(level instanceof StoreLevel) || !this.#run.writes.isIdle) return false;
    return level[rangeQuery](query, visitor, this.#attempt);
  }

  /** @internal For `commit`, which reads stored keys. */
  get [attemptOf](): Attempt {
    return this.#attempt;
  }

  /** @internal For modules: the expiry of a stored key that was read, without the cost of `getEntry`. */
  [readExpiry](key: Uint8Array): number | undefined {
    return this.#attempt.expiryOf(key);
  }

  /** @internal For modules: a `batch` of deletes of byte keys, which the caller will not change. */
  [deleteStored](deletes: readonly { type: 'del'; key: Uint8Array }[]): Promise<void> {
    const { writes, scope } = this.#run;
    if (writes.deleteAtOnce(this.#level as AnyLevel, deletes))
      return scope.resumingWith(undefined, 'write');
    return this.#write(deletes, { keyEncoding: 'buffer' });
  }

  /** @internal For modules: calls the function of an update of a stored key, as `update` does. */
  [changedValue]<T>(key: Uint8Array, change: () => Promise<T> | T): Promise<T> {
    return this.#run.writes.changed(key, change);
  }

  /** Reads after the earlier calls of these keys. */
  #read<T, Options extends NearOptions>(
    keys: K[],
    given: Options | undefined,
    read: (keys: K[], options: Options | undefined) => Promise<T>,
  ): Promise<T> {
    const options = optionsOf<NearOptions>(given);
    try {
      callOptions.newest.check(given);
    } catch (error) {
      return this.#resuming(Promise.reject(error));
    }
    const isDeferred = this.#isDeferred();
    if (this.#run.writes.isIdle && !isDeferred) return this.#resuming(read(keys, given));
    const { order } = this.#run.writes;
    const names = this.#namesOf(keys, options);
    if (!order.holds(names) && !isDeferred) return this.#resuming(read(keys, given));
    const kept = keys.map((key) => keptKey(this.#level, key, options));
    const own = ownOptions(given);
    const later = () =>
      read(
        kept.map((key) => key()),
        own,
      );
    return this.#resuming(order.run('read', names, later));
  }

  /** A sublevel defers its reads until its postopen hook has run, and later writes must not overtake them. */
  #isDeferred(): boolean {
    return this.#level.status === 'opening';
  }

  /** The names of keys for CallOrder; empty if a key is invalid, which the call itself reports. */
  #namesOf(keys: readonly K[], options: NearOptions): string[] {
    try {
      return keys.map((key) => nameOf(this.#storedKey(key, options)));
    } catch {
      return [];
    }
  }

  #get(key: K, options: AbstractGetOptions<K, V> | undefined): Promise<V | undefined> {
    const near = this.#near(key, options);
    if (near !== far) return Promise.resolve(near);
    // An update or increment also has the options of its write, which a read would refuse.
    const { keyEncoding, valueEncoding, signal, sublevel } = optionsOf<NearOptions>(options);
    const own = { keyEncoding, valueEncoding, signal, ...(sublevel !== undefined && { sublevel }) };
    return this.#level.get(key, this.#with(own as AbstractGetOptions<K, V>));
  }

  #getMany(keys: K[], options?: AbstractGetManyOptions<K, V>): Promise<(V | undefined)[]> {
    const values = keys.map((key) => this.#near(key, options));
    const missing = keys.filter((_, at) => values[at] === far);
    if (missing.length === 0) return Promise.resolve(values as (V | undefined)[]);
    return this.#level.getMany(missing, this.#with(options)).then((others) => {
      let next = 0;
      return values.map((value) => (value === far ? others[next++] : value));
    });
  }

  async #entryOf(key: K, options: EntryOptions): Promise<ValueEntry<V> | undefined> {
    const stored = Buffer.from(this.#storedKey(key, options));
    const value = await this.#get(key, options);
    if (value === undefined) return undefined;
    const version = await this.#attempt.versionOf(stored);
    return { value, version, expiresMs: this.#attempt.expiryOf(stored) };
  }

  async #update<T extends V | undefined>(
    key: () => K,
    change: (value: V | undefined) => Promise<T> | T,
    options: UpdateOptions,
    call?: PendingCall,
  ): Promise<T> {
    if (typeof change !== 'function') {
      throw invalid('The second argument of update() is a function that returns the new value.');
    }
    this.#run.writes.requireLease(options);
    const old = await this.#resuming(this.#get(key(), options));
    const isGarbled =
      typeof old === 'string' &&
      old.includes('\ufffd') &&
      (await this.#resuming(this.#isNoText(key(), options)));
    const value = await (call === undefined
      ? change(old)
      : this.#run.writes.changed(this.#storedKey(key(), options), () =>
          runChange(call, () => this.#run.scope.run(change, old)),
        ));
    if (call === undefined && this.#run.writes.mayHaveReadOutdated) {
      throw invalid('An update that has missed the writes of its group must run alone.');
    }
    if (value === undefined) {
      // A function that calls `tx` may have written the key itself.
      if (typeof old === 'object' && !call?.inner.length) {
        await this.#checkUnchanged(key(), old, options);
      }
      await this.#run.writes.check(this.#storedKey(key(), options), options);
      return value;
    }
    if (isGarbled) {
      throw invalid(
        "The stored value is no UTF-8, so update() would destroy it; give valueEncoding: 'buffer'.",
      );
    }
    const isNew =
      old === undefined || options.ttlMs !== undefined || options.expiresMs !== undefined;
    const timed = isNew ? options : this.#keepingExpiry(this.#storedKey(key(), options), options);
    const { writes } = this.#run;
    const level = this.#level as AnyLevel;
    if (timed === noOptions && writes.writeAtOnce(level, 'put', key(), value)) return value;
    const put = { type: 'put', key: key(), value };
    await writes.write(level, [put], timed, callOptions.update, call);
    return value;
  }

  /** Whether the encoding is `utf8`, and the stored bytes are not. */
  async #isNoText(key: K, options: UpdateOptions): Promise<boolean> {
    const encoding = levelIn(this.#level, options).valueEncoding(options.valueEncoding as 'utf8');
    if (builtInOf(encoding)?.name !== 'utf8+buffer') return false;
    const stored = await this.#get(key, { ...options, valueEncoding: 'buffer' });
    return stored !== undefined && !isUtf8(stored as Buffer);
  }

  /** Throws THEMIS_CONFIG_INVALID if an update's function changed a JSON value, and returned none. */
  async #checkUnchanged(key: K, old: V, options: UpdateOptions): Promise<void> {
    const encoding = levelIn(this.#level, options).valueEncoding(options.valueEncoding as 'json');
    // The application's own encoding need not decode equal objects twice.
    if (builtInOf(encoding)?.name !== 'json+buffer') return;
    if (isDeepStrictEqual(old, await this.#get(key, options))) return;
    throw invalid('The function of update() changed its value, but returned undefined; return it.');
  }

  async #increment(
    key: () => K,
    by: number,
    given: IncrementOptions | undefined,
    call: PendingCall,
  ): Promise<number> {
    const { options, asValue } = checkIncrement(this.#level, by, given);
    const { ttlMs, expiresMs, ...untimed } = options;
    this.#run.writes.checkLifetime({ ttlMs, expiresMs });
    const increment = { key: this.#storedKey(key(), options), by, expiresMs: undefined };
    const read = this.#get(key(), { ...untimed, valueEncoding: 'buffer' });
    const stored = await (read as Promise<Buffer | undefined>).catch(asNoCounter);
    const planned = planIncrement(increment, stored, undefined);
    if (typeof planned === 'string') throw incrementRefused(increment, planned);
    const isTimed = ttlMs !== undefined || expiresMs !== undefined;
    const takesExpiry =
      stored === undefined || (isTimed && this.#attempt.expiryOf(increment.key) === undefined);
    await this.#run.writes.write(
      this.#level as AnyLevel,
      [{ type: 'put', key: key(), value: asValue(planned.sum), [isOfItsKey]: true }],
      takesExpiry ? options : this.#keepingExpiry(increment.key, untimed),
      callOptions.increment,
      call,
    );
    return planned.sum;
  }

  /** The options of a put that keeps the expiry of the value that was read. */
  #keepingExpiry(stored: Uint8Array, options: UpdateOptions): UpdateOptions {
    const kept = this.#attempt.expiryOf(stored);
    if (kept !== undefined) return { ...options, expiresMs: kept };
    // The default of a sublevel is for new values: a stored value keeps its lack of a TTL, too.
    const hasDefault = Reflect.get(levelIn(this.#level, options), 'ttlMs') !== undefined;
    return hasDefault ? { ...options, ttlMs: Infinity } : options;
  }

  /** A value that is in memory, or `far`: the level then validates the call and reads it. */
  #near(key: K, given: NearOptions | undefined): V | undefined | typeof far {
    const level = this.#level;
    const attempt = this.#attempt;
    if (attempt.getNear === undefined || level.status !== 'open') return far;
    const options = optionsOf(given);
    if ((options.signal ?? options.sublevel) !== undefined) return far;
    try {
      const stored = ownStoredKey(level as AnyLevel, key, options.keyEncoding);
      checkUserKey(stored);
      const value = attempt.getNear(stored, 'stable');
      if (value === far || value === undefined) return value;
      return level.valueEncoding(options.valueEncoding as 'utf8').decode(value) as V;
    } catch {
      return far;
    }
  }

  /** Routes a call of the level to the transaction. */
  #with<T extends object>(options: T | undefined): T {
    return { ...options, transaction: this.#attempt } as T;
  }

  /** Routes an iterator to the transaction; its cursor opens after the pending updates. */
  #scanning<T extends NearOptions>(given: T): T {
    const options = callOptions.newestScan.check(given) as T;
    const { order } = this.#run.writes;
    if (order.isIdle && !this.#isDeferred()) return this.#with(options);
    let range: KeyRange | undefined;
    const opening = order.run('read', 'all', async () => {
      // After this await the level has called `iterate`, unless it refused the options.
      await (this.#isDeferred() && this.#level.open({ passive: true }));
      return range && this.#attempt.iterate(range);
    });
    opening.catch(harmless('the iterator gets the error'));
    const iterate = (encoded: KeyRange): StoreCursor => {
      // Further cursors serve the check of the bounds.
      if (range !== undefined) return this.#attempt.iterate(encoded);
      range = encoded;
      return new WaitingCursor(opening.then((cursor) => must(cursor, 'a range gets a cursor')));
    };
    return { ...options, transaction: { iterate } };
  }

  #write(
    operations: readonly object[],
    options: object | undefined,
    call: OptionsCheck = callOptions.write,
  ): Promise<void> {
    const { writes } = this.#run;
    return this.#resuming(writes.write(this.#level as AnyLevel, operations, options, call));
  }

  #resuming<T>(work: Promise<T>): Promise<T> {
    return this.#run.scope.resuming(work);
  }

  #storedKey(key: K, options: NearOptions): Uint8Array {
    return storedKey(levelIn(this.#level, options), key, options.keyEncoding);
  }
}

function isTransactional(target: object): target is Transactional<unknown> {
  return typeof (target as Partial<Transactional<unknown>> | null)?.inTransaction === 'function';
}

/** The callback of `db.update`. Its mark has the arguments; see SoleUpdate. */
export function updating<K, V, T extends V | undefined>(
  level: Sublevel<K, V>,
  key: K,
  change: (value: V | undefined) => Promise<T> | T,
  given: UpdateOptions,
): (tx: Pick<Transaction<unknown, unknown>, 'in'>) => Promise<T> {
  const options = ownOptions(given);
  const kept = keptKey(level, key, options);
  const update = (tx: Pick<Transaction<unknown, unknown>, 'in'>, run = change): Promise<T> =>
    tx.in(level)[soleUpdate](kept, run, options);
  update[soleUpdate] = { level, key: kept, change, options, apply: update };
  return update;
}
