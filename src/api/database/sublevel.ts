/** A sublevel of a Themis database: abstract-level's, with a default time to live. */
import type { Readable } from 'node:stream';
import {
  type AbstractBatchOperation,
  type AbstractBatchOptions,
  type AbstractDeferOptions,
  type AbstractOpenOptions,
  type AbstractPutOptions,
  type AbstractResource,
  type AbstractSnapshot,
  AbstractSublevel,
  type AbstractSublevelOptions,
} from 'abstract-level';
import {
  assert,
  harmless,
  inCallerContext,
  invalid,
  ThemisError,
} from '../../runtime/base/index.ts';
import type { EncodingOption } from '../../runtime/config/index.ts';
import { queueMicrotask } from '../../runtime/io/index.ts';
import type { ByteSource } from '../../store/writes/index.ts';
import { checkTtl } from '../../store/writes/index.ts';
import {
  type AnyLevel,
  addEncodings,
  callOptions,
  checkGuard,
  defineLevelMethods,
  guardHooks,
  isHooked,
  isOptions,
  type KeyOptions,
  keptKey,
  type LevelHooks,
  noOptions,
  ownOptions,
  type PutStreamOptions,
  type RunningCalls,
  runOutside,
  type SnapshotKeyOptions,
  type StreamOptions,
  shown,
  versionOfWrite,
  withEncodings,
  withStrictDefaults,
} from '../level/index.ts';
import type { Decoded, Encodings } from './encodings.ts';
import type {
  EntryMethods,
  EntryOptions,
  TransactionOptions,
  UpdateOptions,
  ValueEntry,
} from './entry-methods.ts';
import { type IncrementArguments, withAmount } from './increment-options.ts';
import type { WatchOptions, WithoutValues } from './open-watch.ts';
import {
  type CompactOptions,
  type CountOptions,
  countKeys,
  isRangeCall,
  type RangeOptions,
  type SpanArguments,
} from './range-methods.ts';
import type { SnapshotStat, ValueStat } from './read-stat.ts';
import { type Transaction, updating } from './transaction.ts';
import type { Watch } from './watch.ts';

/** Methods of sublevels beyond abstract-level's; `Themis` documents them. */
export interface SublevelMethods<K, V> extends ByteMethods<K>, EntryMethods<K, V> {
  count(options?: CountOptions<K>): Promise<number>;
  outside<T>(work: () => T): T;
  /** `tx` has the prefix and the encodings of the sublevel; `tx.in` reaches any other level. */
  transaction<T>(
    callback: (tx: Transaction<K, V>) => Promise<T> | T,
    options?: TransactionOptions,
  ): Promise<T>;
  watch(options: WithoutValues<WatchOptions<K>>): Watch<K, undefined>;
  watch(options?: WatchOptions<K>): Watch<K, V>;
  putVersioned(key: K, value: V, options?: AbstractPutOptions<K, V>): Promise<number>;
  batchVersioned<OpK = K, OpV = V>(
    operations: AbstractBatchOperation<unknown, OpK, OpV>[],
    options?: AbstractBatchOptions<OpK, OpV>,
  ): Promise<number>;
}

/** A sublevel as `sublevel()` returns it, at any depth. */
export type SublevelOf<Parent, K, V> = NestedSublevels &
  AbstractSublevel<Parent, Uint8Array, K, V> &
  SublevelMethods<K, V>;

export type SublevelOptionsOf<KE extends EncodingOption, VE extends EncodingOption> = Omit<
  AbstractSublevelOptions<string, string>,
  keyof Encodings<KE, VE>
> &
  Encodings<KE, VE>;

export interface NestedSublevels {
  hooks: LevelHooks<this>;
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
  putStream(key: K | Uint8Array, source: ByteSource, options?: PutStreamOptions): Promise<void>;
  getStream(key: K | Uint8Array, options?: StreamOptions): Readable;
  stat(key: K | Uint8Array, options: SnapshotKeyOptions): Promise<SnapshotStat | undefined>;
  stat(key: K | Uint8Array, options?: KeyOptions): Promise<ValueStat | undefined>;
  approximateSize(
    start: K | Uint8Array,
    end: K | Uint8Array,
    options?: KeyOptions,
  ): Promise<number>;
  approximateSize(range?: RangeOptions<K>): Promise<number>;
  compactRange(start: K | Uint8Array, end: K | Uint8Array, options?: KeyOptions): Promise<void>;
  compactRange(range?: CompactOptions<K>): Promise<void>;
}

/** The database that contains a sublevel; the option `sublevel` gives its methods these types. */
interface RootDatabase<K, V>
  extends ByteMethods<K>,
    Pick<EntryMethods<K, V>, 'getEntry' | 'increment'> {
  readonly status: string;
  transaction<T>(
    callback: (tx: Pick<Transaction, 'in'>) => Promise<T> | T,
    options?: TransactionOptions,
  ): Promise<T>;
  watch(options: object): unknown;
}

/** Events that show whether a sublevel closes and opens with its parent. */
const statusEvents: readonly string[] = ['opening', 'open', 'closing', 'closed'];

const base: { _open(options: object): Promise<void>; _close(): Promise<void> } = Reflect.get(
  AbstractSublevel,
  'prototype',
) as never;

/**
 * Invariants:
 * - The parent holds a sublevel only while its close would have an effect there: on a resource, a
 *   listener or a hook. The garbage collector frees any other sublevel, whose status follows that
 *   of its parent.
 * - A new sublevel queues no calls of its own, which calls through other handles would overtake.
 *   Its calls wait only for a postopen hook, or for an `open` that the caller began before them.
 */
export class ThemisSublevel<Parent, K, V>
  extends AbstractSublevel<Parent, Uint8Array, K, V>
  implements SublevelMethods<K, V>
{
  declare hooks: LevelHooks<this>;
  static {
    defineLevelMethods(ThemisSublevel.prototype);
  }

  /** Time to live of values that are put without a `ttlMs`; undefined for none. */
  readonly ttlMs: number | undefined;

  readonly #root: RootDatabase<K, V>;
  readonly #running: RunningCalls;
  readonly #resources = new Set<AbstractResource>();
  /** True from the end of `_open` to `_close`. */
  #isOpen = false;
  /** True until the first open or close, or a call that waits or leaves a resource. */
  #isNew = true;
  /** Set if the first open was skipped. Settles after the hooks and events of that open. */
  #announced: Promise<void> | null = null;
  /** Counts the calls of `close`. */
  #closes = 0;

  constructor(
    parent: Parent,
    name: string,
    options: AbstractSublevelOptions<K, V>,
    root: RootDatabase<never, unknown>,
    running: RunningCalls,
  ) {
    const ttlMs = checkTtl(options.ttlMs);
    super(parent, name, withEncodings(withStrictDefaults(parent as AnyLevel, options)));
    addEncodings(this, options);
    guardHooks(this);
    this.#root = root as RootDatabase<K, V>;
    this.#running = running;
    this.ttlMs = ttlMs ?? (parent instanceof ThemisSublevel ? parent.ttlMs : undefined);
    this.on('newListener', (event: string) => this.#attach(statusEvents.includes(event)));
    this.on('removeListener', () => this.#attach());
    // abstract-level opens a level through the global function, which fake timers hold back.
    if (globalThis.queueMicrotask !== queueMicrotask) queueMicrotask(() => this.#openOnce());
  }

  override get status(): AnyLevel['status'] {
    const own = super.status;
    return own === 'open' || this.#canSkipOpen ? this.#parent.status : own;
  }

  override open(options?: AbstractOpenOptions): Promise<void> {
    // abstract-level's own calls set `passive`. A caller's open is ordered with its closes.
    if (options?.passive === undefined) this.#isNew = false;
    else this.#skipOpen();
    const closes = this.#closes;
    // A delayed open must not undo a close that was called after it.
    const delayed = (open: () => Promise<void>) => () =>
      closes === this.#closes || options?.passive === true ? open() : undefined;
    if (this.#announced !== null) return this.#announced.then(delayed(() => this.open(options)));
    const open = () => super.open(options as AbstractOpenOptions);
    if (this.status === super.status) return open();
    return this.#parent.open({ passive: true }).then(delayed(open));
  }

  override close(): Promise<void> {
    this.#isNew = false;
    this.#closes++;
    return super.close();
  }

  override attachResource(resource: AbstractResource): void {
    // The parent may close within this tick, and must then close the resource.
    if (this.#parent.status === 'open') this.#skipOpen();
    super.attachResource(resource);
    this.#resources.add(resource);
    this.#attach();
  }

  override detachResource(resource: AbstractResource): void {
    super.detachResource(resource);
    this.#resources.delete(resource);
    this.#attach();
  }

  override sublevel<SubK, SubV>(
    name: string | string[],
    options?: AbstractSublevelOptions<SubK, SubV>,
  ): AbstractSublevel<this, Uint8Array, SubK, SubV> {
    return super.sublevel(name, checkSublevel(this, name, options));
  }

  override snapshot(options?: object): AbstractSnapshot {
    this.#skipOpen();
    return super.snapshot(options);
  }

  outside<T>(work: () => T): T {
    return runOutside(work);
  }

  count(options?: CountOptions<K>): Promise<number> {
    return countKeys(this, callOptions.scan, options);
  }

  transaction<T>(
    callback: (tx: Transaction<K, V>) => Promise<T> | T,
    options?: TransactionOptions,
  ): Promise<T> {
    const here = (tx: Pick<Transaction, 'in'>) => callback(tx.in(this));
    // The database refuses a callback that is no function.
    return this.#root.transaction(typeof callback === 'function' ? here : callback, options);
  }

  watch(options: WithoutValues<WatchOptions<K>>): Watch<K, undefined>;
  watch(options?: WatchOptions<K>): Watch<K, V>;
  watch(options?: Omit<WatchOptions<K>, 'values'>): Watch<K, unknown> {
    return this.#root.watch(this.#here(options)) as Watch<K, unknown>;
  }

  async getEntry(key: K, options?: EntryOptions): Promise<ValueEntry<V> | undefined> {
    return this.#root.getEntry(key, this.#here(callOptions.newest.check(options)));
  }

  putVersioned(key: K, value: V, options?: AbstractPutOptions<K, V>): Promise<number> {
    return versionOfWrite(options, (own) => this.put(key, value, own));
  }

  batchVersioned<OpK = K, OpV = V>(
    operations: AbstractBatchOperation<unknown, OpK, OpV>[],
    options?: AbstractBatchOptions<OpK, OpV>,
  ): Promise<number> {
    return versionOfWrite(options, (own) =>
      this.batch(operations as AbstractBatchOperation<this, OpK, OpV>[], own),
    );
  }

  update<T extends V | undefined>(
    key: K,
    change: (value: V | undefined) => Promise<T> | T,
    options: UpdateOptions & TransactionOptions = noOptions,
  ): Promise<T> {
    // The update goes through this level, so that its hooks run.
    const callback = updating(this, key, change, options);
    if (this.status !== 'opening') return this.#root.transaction(callback, options);
    // The sublevel may have deferred earlier writes, which this one must not overtake.
    const own = ownOptions(options);
    return this.deferAsync(() => this.#root.transaction(callback, own), { signal: own?.signal });
  }

  async increment(key: K, ...rest: IncrementArguments): Promise<number> {
    const [by, given] = withAmount(rest);
    callOptions.increment.check(given, isHooked(this as AnyLevel));
    const options = this.#here(ownOptions(given));
    // The read is refused with Level's error, as a put would be.
    if (this.status === 'closing' || this.status === 'closed') await this.has(key);
    if (this.status !== 'opening') return this.#root.increment(key, by, options);
    // The sublevel may have deferred earlier writes, which this one must not overtake.
    const kept = keptKey(this, key, options);
    return this.deferAsync(() => this.#root.increment(kept(), by, options));
  }

  async putStream(
    key: K | Uint8Array,
    source: ByteSource,
    options?: PutStreamOptions,
  ): Promise<void> {
    return this.#root.putStream(key, source, this.#here(options));
  }

  getStream(key: K | Uint8Array, options?: StreamOptions): Readable {
    return this.#root.getStream(key, this.#here(options));
  }

  stat(key: K | Uint8Array, options: SnapshotKeyOptions): Promise<SnapshotStat | undefined>;
  stat(key: K | Uint8Array, options?: KeyOptions): Promise<ValueStat | undefined>;
  async stat(key: K | Uint8Array, options?: KeyOptions): Promise<SnapshotStat | undefined> {
    return this.#root.stat(key, this.#here(callOptions.read.check(options)));
  }

  async approximateSize(...[first, end, options]: SpanArguments<K>): Promise<number> {
    if (isRangeCall<K>(first, end, options)) return this.#root.approximateSize(this.#here(first));
    return this.#root.approximateSize(
      first,
      end as K,
      this.#here(callOptions.newest.check(options)),
    );
  }

  async compactRange(...[first, end, options]: SpanArguments<K>): Promise<void> {
    if (isRangeCall<K>(first, end, options)) return this.#root.compactRange(this.#here(first));
    return this.#root.compactRange(first, end as K, this.#here(callOptions.newest.check(options)));
  }

  override defer(call: () => void, options?: AbstractDeferOptions): void {
    const followsParent = super.status === 'open' || this.#canSkipOpen;
    if (!followsParent) super.defer(inCallerContext(call), options);
    else if (this.status === 'opening')
      this.#parent.defer(() => this.defer(call, options), options);
    else if (options?.signal?.aborted !== true) {
      this.#skipOpen();
      call();
    }
  }

  override deferAsync<T>(call: () => Promise<T>, options?: AbstractDeferOptions): Promise<T> {
    this.#skipOpen();
    if (super.status === 'open') {
      return this.status === 'opening' ? this.#parent.deferAsync(call, options) : call();
    }
    // The close of the database waits for the calls that wait for a postopen hook.
    const deferred = () => super.deferAsync(inCallerContext(call), options);
    return this.#root.status === 'open' ? this.#running.run(deferred) : deferred();
  }

  async _open(options: object): Promise<void> {
    await base._open.call(this, options);
    this.#isOpen = true;
    this.#attach();
  }

  _close(): Promise<void> {
    this.#isOpen = false;
    this.#resources.clear();
    return base._close.call(this);
  }

  _sublevel<SubK, SubV>(
    name: string,
    options: AbstractSublevelOptions<SubK, SubV>,
  ): ThemisSublevel<this, SubK, SubV> {
    return new ThemisSublevel<this, SubK, SubV>(this, name, options, this.#root, this.#running);
  }

  get #parent(): AnyLevel {
    return this.parent as AnyLevel;
  }

  get #canSkipOpen(): boolean {
    if (!this.#isNew || !Reflect.get(this.hooks.postopen, 'noop')) return false;
    const { status } = this.#parent;
    return status === 'open' || status === 'opening';
  }

  /**
   * Opens a new sublevel within this call. abstract-level keeps a private status, which
   * only a failed close sets to 'open' synchronously. So this method makes a close fail.
   */
  #skipOpen(): void {
    if (!this.#isNew) return;
    const canSkip = this.#canSkipOpen;
    this.#isNew = false;
    if (!canSkip) return;
    this.prependOnceListener('closing', refuseClose);
    super.close().catch(harmless('it is meant to fail'));
    assert(super.status === 'open', 'a failed close leaves a level open');
    this.#isOpen = true;
    this.#attach();
    this.#announced = this.#announceOpen();
    this.#announced.catch(harmless('calls get the error from the parent, or find a closed level'));
  }

  /** Does for a skipped open what abstract-level does for a real one. */
  async #announceOpen(): Promise<void> {
    try {
      // The caller may add listeners and hooks until the end of its tick.
      await undefined;
      const { postopen } = this.hooks;
      const hook = Reflect.get(postopen, 'noop') ? null : Reflect.get(postopen, 'run');
      if (super.status === 'open') this.emit('opening');
      await this.#parent.open({ passive: true });
      try {
        if (hook !== null && super.status === 'open') await hook({});
      } catch (error) {
        await super.close();
        throw new ThemisError('LEVEL_HOOK_ERROR', 'The postopen hook failed on open()', error);
      }
      if (super.status === 'open') this.emit('open');
    } finally {
      this.#announced = null;
    }
  }

  #openOnce(): void {
    if (super.status !== 'opening') return;
    this.open({ passive: false }).catch(harmless('the deferred calls get the error'));
  }

  /** Restores the invariant. `isListened`: a listener of the status is being added. */
  #attach(isListened = false): void {
    if (!this.#isOpen) return;
    const isNeeded =
      isListened ||
      this.#resources.size > 0 ||
      statusEvents.some((event) => this.listenerCount(event) > 0) ||
      !Reflect.get(this.hooks.postopen, 'noop');
    if (isNeeded) this.#parent.attachResource(this);
    else this.#parent.detachResource(this);
  }

  /** The options with which a method of the root database acts on this sublevel. */
  #here<T extends KeyOptions>(options: T | undefined): T {
    // The database refuses an argument that is no object of options.
    if (options && !isOptions(options)) return options;
    if (options && 'sublevel' in options) checkGuard(options, 'sublevel');
    return { ...options, sublevel: options?.sublevel ?? this } as T;
  }
}

const closeRefusal = new ThemisError('THEMIS_ABORTED', 'The close of a new sublevel was skipped.');

function refuseClose(): never {
  throw closeRefusal;
}

/** Returns the options of a new sublevel. Throws THEMIS_CONFIG_INVALID and LEVEL_INVALID_PREFIX. */
export function checkSublevel<T extends object>(
  parent: { readonly hooks: { readonly newsub: object } },
  name: unknown,
  options: T | undefined,
): Partial<T> {
  const names = [name].flat();
  const wrong = names.length === 0 ? [name] : names.filter((one) => typeof one !== 'string');
  if (wrong.length > 0) {
    const isId = typeof wrong[0] === 'number' || typeof wrong[0] === 'bigint';
    const wanted = isId ? 'String(id)' : 'a string, or an array of strings';
    throw invalid(`The name of a sublevel is ${shown(wrong[0])}; give ${wanted}.`);
  }
  const checked = callOptions.sublevel.check(options, !Reflect.get(parent.hooks.newsub, 'noop'));
  if (isReserved in checked) return checked;
  const separator = (checked as { separator?: string }).separator || '!';
  for (const one of names as string[]) checkDistinctName(one, separator);
  return checked;
}

function checkDistinctName(name: string, separator: string): void {
  const refusal = (rule: string) =>
    new ThemisError('LEVEL_INVALID_PREFIX', `${rule} Put names from users into tuple keys.`);
  // abstract-level trims separators, so `a!` would be `a`.
  if (name.includes(separator)) {
    throw refusal(`The name of a sublevel cannot contain its separator ${separator}.`);
  }
  // At any depth: a database with the option `sublevel` has its collections below that sublevel.
  if (separator === '!' && name.startsWith('$')) {
    throw refusal('The names of sublevels that begin with $ belong to collections and queues.');
  }
}

const isReserved = Symbol.for('themis.isReserved');

/** A sublevel of a collection or queue, whose name an application may not use. */
export function reservedSublevel<K, V>(
  db: { sublevel(name: string | string[], options: object): unknown },
  name: string | string[],
  options: { readonly keyEncoding: unknown; readonly valueEncoding: unknown },
): SublevelOf<unknown, K, V> {
  return db.sublevel(name, { ...options, [isReserved]: true }) as SublevelOf<unknown, K, V>;
}
