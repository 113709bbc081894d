/**
 * Keyv's entries, in one sublevel with the keys `[namespace, key]`. No call joins a transaction:
 * the write after a miss would conflict with the read of that miss.
 */
import { EventEmitter } from 'node:events';
import type { SublevelOf } from '../../api/database/index.ts';
import { invalid } from '../../runtime/base/index.ts';
import { type AnyDatabase, cborEncoding, checkName, optionsAmong } from '../common/index.ts';

type EntryKey = [namespace: string, key: string];
type CacheEntries = SublevelOf<unknown, EntryKey, unknown>;

/** 69 years; a longer TTL is left to Keyv, which checks it at each read. */
const ttlMsMax = 2 ** 41;

/**
 * Keyv sets the namespace, so give each Keyv its own adapter.
 *
 * @example
 * const cache = new Keyv({ store: new KeyvThemis(db), namespace: 'prices' });
 */
export class KeyvThemis extends EventEmitter {
  /** Keyv offers `iterator` only for the dialects that it knows. */
  readonly opts = { dialect: 'etcd', url: '' };
  readonly #entries: CacheEntries;
  #namespace: string | undefined;
  /** The listeners of `error` when the namespace was last set. Each Keyv adds one. */
  #listeners = 0;
  #isKeyv6 = false;
  #isShared = false;

  /** `name` is that of the sublevel. Default `keyv`. */
  constructor(db: AnyDatabase, options?: { readonly name?: string | undefined }) {
    super();
    const { name = 'keyv' } = optionsAmong(options, ['name']);
    checkName(name, 'an adapter of Keyv');
    const encodings = { keyEncoding: 'tuple', valueEncoding: cborEncoding };
    this.#entries = db.sublevel<EntryKey, unknown>(name, encodings as object);
  }

  get namespace(): string | undefined {
    return this.#namespace;
  }

  /**
   * A second Keyv moves the first into its namespace. Keyv 6 is refused here. The test suite of
   * Keyv 5 does that on purpose, so only the calls that may be those of the first Keyv are refused.
   */
  set namespace(namespace: string | undefined) {
    const listeners = this.listenerCount('error');
    const isOtherKeyv = this.#listeners > 0 && listeners > this.#listeners;
    if (isOtherKeyv && namespace !== this.#namespace) {
      if (this.#isKeyv6) throw sharedAdapter();
      this.#isShared = true;
    }
    this.#namespace = namespace;
    this.#listeners = listeners;
  }

  /** Only Keyv 6 reads this. Without `expires`, it passes TTLs as Keyv 5 does. */
  get capabilities(): { readonly expires: false } {
    // Keyv 6 is about to add its listener, and without a namespace it calls no setter.
    if (!this.#isKeyv6) this.#listeners = this.listenerCount('error') + 1;
    this.#isKeyv6 = true;
    return { expires: false };
  }

  get<Value>(key: string): Promise<Value | undefined> {
    return this.#use((entries) => entries.get(this.#keyOf(key)) as Promise<Value | undefined>);
  }

  getMany<Value>(keys: string[]): Promise<(Value | undefined)[]> {
    const values = this.#use((entries) => entries.getMany(keys.map(this.#keyOf)));
    return values as Promise<(Value | undefined)[]>;
  }

  has(key: string): Promise<boolean> {
    return this.#use((entries) => entries.has(this.#keyOf(key)));
  }

  hasMany(keys: string[]): Promise<boolean[]> {
    return this.#use((entries) => entries.hasMany(keys.map(this.#keyOf)));
  }

  set(key: string, value: unknown, ttl?: number): Promise<void> {
    const ttlMs = typeof ttl === 'number' && ttl <= ttlMsMax ? Math.max(ttl, 1) : undefined;
    return this.#use((entries) => entries.put(this.#keyOf(key), value, { ttlMs }));
  }

  /**
   * Keyv 6 passes its namespace only to an adapter that has this and `deleteMany`. Both versions
   * want a boolean for each entry, though Keyv 5 declares no result.
   */
  setMany(entries: { key: string; value: unknown; ttl?: number }[]): Promise<never> {
    const writes = entries.map(({ key, value, ttl }) => this.set(key, value, ttl).then(() => true));
    return Promise.all(writes) as Promise<never>;
  }

  /** Resolves with whether all keys had a value; for Keyv 6, with a boolean for each. */
  async deleteMany(keys: string[]): Promise<boolean> {
    const existed = await Promise.all(keys.map((key) => this.delete(key)));
    return this.#isKeyv6 ? (existed as never) : existed.every(Boolean);
  }

  /** Resolves with whether the key had a value when this was called. */
  async delete(key: string): Promise<boolean> {
    // Not a transaction, which a later `set` could overtake.
    const own = this.#keyOf(key);
    const [existed] = await this.#use((entries) =>
      Promise.all([entries.has(own), entries.del(own)]),
    );
    return existed;
  }

  clear(): Promise<void> {
    if (this.#isShared) return Promise.reject(sharedAdapter());
    return this.#use((entries) => entries.clear({ prefix: [this.namespace ?? ''] }));
  }

  async *iterator<Value>(
    namespace = this.namespace,
  ): AsyncGenerator<[string, Awaited<Value>], void> {
    const scan = this.#use((entries) => entries.iterator({ prefix: [namespace ?? ''] }));
    for await (const [[, key], value] of scan) {
      yield [key, value as Awaited<Value>];
    }
  }

  #use<T>(call: (entries: CacheEntries) => T): T {
    return this.#entries.outside(() => call(this.#entries));
  }

  readonly #keyOf = (key: string): EntryKey => {
    // Keyv 5 begins each key with its namespace.
    if (this.#isShared && !key.startsWith(`${this.namespace}:`)) throw sharedAdapter();
    return [this.namespace ?? '', key];
  };
}

function sharedAdapter(): Error {
  return invalid('Keyvs of two namespaces use this adapter; give each Keyv a new KeyvThemis.');
}
