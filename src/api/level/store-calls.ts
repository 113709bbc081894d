/**
 * Level's calls on the stored keys of an open database. They count and time a call, apply its
 * signal and snapshot, and join it to the transaction whose callback makes it (calls-beside-tx.ts).
 */

import type { TransactionOperation } from '../../protocols/transaction/index.ts';
import type { KeyRange } from '../../runtime/base/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { type CallTimer, kinds } from '../../runtime/slo/index.ts';
import { checkUserKey, ownKey, type StoreCursor } from '../../storage/state/index.ts';
import type { EncodedValue, PublicStore, RemoteClock } from '../../store/contract/index.ts';
import { expiryOf, stoppedClock, type WriteHooks } from '../../store/writes/index.ts';
import { inheritedScope } from './callback-scopes.ts';
import { callerScope, checkWriteBeside } from './calls-beside-tx.ts';
import { checkBounds, clearAfter, cursorAfter } from './checked-ranges.ts';
import { checkedWrite, type EncodedOperation } from './checked-write.ts';
import { comparedCursor, comparedRead } from './compared-reads.ts';
import { writeInOrder } from './conditional-writes.ts';
import { type ClearOptions, type ReadOptions, readsApart } from './level-options.ts';
import { rootOf } from './levels.ts';
import type { Scan } from './scan.ts';
import { abortable, type BeforeSend, checkSignal, type SignalOptions } from './signals.ts';
import { checkedSnapshot, openVersion, whileOpen } from './snapshot.ts';
import { type AttemptReads, storedReads } from './stored-reads.ts';
import type { WriteEventOrder } from './write-events.ts';

export const storeCalls = Symbol('storeCalls');
export const writeEvents = Symbol('writeEvents');

interface RootLevel {
  [storeCalls](): StoreCalls;
  readonly [writeEvents]: WriteEventOrder;
}

/** Throws THEMIS_CLOSED unless the database of the level is open. */
export function storeCallsOf(level: object): StoreCalls {
  return (rootOf(level) as RootLevel)[storeCalls]();
}

export function writeOrderOf(level: object): WriteEventOrder {
  return (rootOf(level) as RootLevel)[writeEvents];
}

const { read, write } = kinds;

type FoundValue = Buffer | undefined;

/** `getMany`, `has` and `hasMany` take results of `ownKey`; the other methods copy what they keep. */
export class StoreCalls {
  readonly store: PublicStore;
  readonly calls: CallTimer;
  readonly #clock: Clock;

  /** `clock` is the one by which the store expires values. */
  constructor(store: PublicStore, clock: Clock) {
    this.store = store;
    this.calls = store.calls;
    this.#clock = clock;
  }

  /** If the caller `takesString`, a value in memory may come as one, and without a promise. */
  get(key: Uint8Array, options: ReadOptions, takesString: boolean) {
    const { store, calls } = this;
    const isPlain = (options.transaction ?? options.snapshot ?? options.signal) === undefined;
    if (!takesString || !isPlain || !store.getString || inheritedScope(store.transactions)) {
      return this.#get(ownKey(key), options);
    }
    checkUserKey(key);
    const beganMs = calls.begin(read);
    const found: EncodedValue | Promise<EncodedValue> = store.getString(key);
    if (found instanceof Promise) return calls.end(read, beganMs, found, key);
    calls.ended(read, beganMs, key);
    return found;
  }

  #get(key: Uint8Array, options: ReadOptions): Promise<EncodedValue> {
    return this.#read(
      [key],
      options,
      (attempt) => attempt.get(key),
      (version) => this.store.get(key, version),
    );
  }

  getMany(keys: readonly Uint8Array[], options: ReadOptions): Promise<FoundValue[]> {
    return this.#read(
      keys,
      options,
      (attempt) => attempt.getMany(keys),
      (version) => {
        const isApart = options[readsApart] === true && version === undefined;
        return (
          (isApart ? this.store.router?.getEach(keys) : null) ?? this.store.getMany(keys, version)
        );
      },
    );
  }

  has(key: Uint8Array, options: ReadOptions): Promise<boolean> {
    return this.#read(
      [key],
      options,
      async (attempt) => (await attempt.getMany([key], true))[0] !== undefined,
      (version) => this.store.has(key, version),
    );
  }

  hasMany(keys: readonly Uint8Array[], options: ReadOptions): Promise<boolean[]> {
    return this.#read(
      keys,
      options,
      async (attempt) => (await attempt.getMany(keys, true)).map((value) => value !== undefined),
      (version) => this.store.hasMany(keys, version),
    );
  }

  getSync(key: Uint8Array, options: ReadOptions): FoundValue {
    const { store, calls } = this;
    const version = openVersion(options.snapshot, store);
    checkSignal(options.signal);
    checkUserKey(key);
    const beganMs = calls.begin(read);
    const value = store.getSync(key, version);
    calls.ended(read, beganMs, key);
    const own = this.#readingScope(options);
    own?.writes.noteStoredRead([key]);
    const scope = own ?? this.#comparingScope(options);
    if (scope !== null)
      void comparedRead(scope, [key], Promise.resolve(value && Buffer.from(value)));
    return value;
  }

  cursor(scan: Scan): StoreCursor {
    const { range, boundCheck } = scan;
    const { store } = this;
    const attempt = this.#attemptOf(scan);
    const version = scan.snapshot?.versionIn(store);
    const cursor =
      attempt?.iterate(range) ??
      comparedCursor(this.#comparingScope(scan), range, store.iterate(range, version));
    if (boundCheck === undefined) return cursor;
    return cursorAfter(checkBounds(boundCheck, this.#keysAt(version), attempt), cursor);
  }

  /** Scans of the committed keys, which join no transaction. */
  #keysAt(version: number | undefined): Pick<AttemptReads, 'iterate'> {
    return { iterate: (range) => this.store.iterate(range, version) };
  }

  /** A put, or with `value` null a del, that has no option for `write` to apply. */
  writePlain(key: Uint8Array, value: Uint8Array | null): Promise<void> {
    const { store, calls } = this;
    checkUserKey(key);
    checkWriteBeside(store.transactions, [{ key }]);
    const beganMs = calls.begin(write);
    return calls.end(write, beganMs, value ? store.put(key, value) : store.delete(key), key);
  }

  /** `isSingle`: the call is a put or a del, to which hooks may have added operations. */
  write(
    encoded: readonly EncodedOperation[],
    options: SignalOptions,
    isSingle: boolean,
  ): Promise<void> {
    const { store, calls } = this;
    checkWriteBeside(store.transactions, encoded);
    const checked = checkedWrite(encoded, this.#clock, options);
    const { operations, conditions, fences, signal, onVersion } = checked;
    const timing = store.expiryClock && untilClockIsSet(store.expiryClock, encoded);
    const beganMs = calls.begin(write);
    const written = abortable(signal, (sending) => {
      // Only a command reports its version.
      const isCommand = conditions.length + fences.length > 0 || onVersion !== undefined;
      if (isCommand) return writeInOrder(store, checked, timing, sending);
      const hooks = signal === undefined ? timing : withSending(timing, sending);
      const only = isSingle && operations.length === 1 && operations[0];
      return only ? sendOne(store, only, hooks) : store.write(operations, hooks);
    });
    return calls.end(write, beganMs, written, encoded);
  }

  clear(range: KeyRange, options: ClearOptions): Promise<void> {
    const { store, calls } = this;
    const { limit, signal, boundCheck } = options;
    const snapshot = checkedSnapshot(options.snapshot);
    const most = (limit ?? -1) < 0 ? Number.POSITIVE_INFINITY : Number(limit);
    checkWriteBeside(store.transactions, range);
    const clear = (sending: BeforeSend): Promise<void> => {
      const version = snapshot?.versionIn(store);
      if (boundCheck === undefined) return store.clear(range, most, version, sending);
      return clearAfter(boundCheck, store, this.#keysAt(version), range, (confirm) =>
        store.clear(range, most, version, () => {
          confirm();
          sending();
        }),
      );
    };
    const cleared = abortable(signal, (sending) => whileOpen(snapshot, () => clear(sending)));
    return calls.count(write, cleared);
  }

  #read<T extends FoundValue | boolean | readonly (FoundValue | boolean)[]>(
    keys: readonly Uint8Array[],
    options: ReadOptions,
    fromAttempt: (attempt: AttemptReads) => Promise<T>,
    fromStore: (version: number | undefined) => Promise<T>,
  ): Promise<T> {
    const { store, calls } = this;
    const snapshot = checkedSnapshot(options.snapshot);
    return whileOpen(snapshot, () =>
      abortable(options.signal, () => {
        const attempt = this.#attemptOf(options);
        if (attempt !== undefined) return fromAttempt(attempt);
        const version = snapshot?.versionIn(store);
        const found = calls.end(read, calls.begin(read), fromStore(version), keys);
        return comparedRead(this.#comparingScope(options), keys, found);
      }),
    );
  }

  /** The attempt that answers a read: that of `tx`, or of the callback that reads beside `tx`. */
  #attemptOf(options: ReadOptions): AttemptReads | undefined {
    if (options.transaction !== undefined) return options.transaction;
    const scope = this.#readingScope(options);
    return scope === null ? undefined : storedReads(scope, this.store);
  }

  /** A snapshot from before a callback is read for its age, so that read joins no transaction. */
  #readingScope({ snapshot }: ReadOptions) {
    const { transactions } = this.store;
    return snapshot ? (snapshot.takenBy?.ofStore(transactions) ?? null) : callerScope(transactions);
  }

  #comparingScope({ snapshot }: ReadOptions) {
    const { transactions } = this.store;
    if (!snapshot) return inheritedScope(transactions);
    return snapshot.inheritedFrom?.ofStore(transactions) ?? null;
  }
}

/** Delays a write with a TTL while the nodes' clock is unknown; the TTL begins after that. */
function untilClockIsSet(
  remote: RemoteClock,
  encoded: readonly EncodedOperation[],
): WriteHooks | undefined {
  const notBefore = encoded.some(({ ttlMs }) => ttlMs !== undefined) ? remote.whenSet() : null;
  if (notBefore === null) return undefined;
  const lifetimes = encoded.map(({ ttlMs, expiresMs }) => ({ ttlMs, expiresMs }));
  const clock = stoppedClock(remote);
  return {
    notBefore,
    beforeSend: (operations) =>
      operations.map((one, at) => {
        if (one.type === 'del') return one;
        return { ...one, expiresMs: expiryOf(lifetimes[at] ?? {}, clock) };
      }),
  };
}

/** Lets a signal cancel the write until it is sent. */
function withSending(hooks: WriteHooks | undefined, sending: BeforeSend): WriteHooks {
  return {
    notBefore: hooks?.notBefore ?? null,
    beforeSend: (operations) => {
      sending();
      return hooks?.beforeSend(operations) ?? operations;
    },
  };
}

/** Uses `put` or `delete`: the metrics count those, and a connection sends a long put in chunks. */
function sendOne(
  store: PublicStore,
  only: TransactionOperation,
  hooks: WriteHooks | undefined,
): Promise<void> {
  if (only.type === 'del') return store.delete(only.key, hooks);
  if (only.expiresMs !== undefined) return store.write([only], hooks);
  return store.put(only.key, only.value, hooks);
}
