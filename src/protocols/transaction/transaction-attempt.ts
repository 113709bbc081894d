/**
 * One run of a transaction's callback. It reads the newest committed values, tracks its reads and
 * buffers its writes. All reads are of one moment: a later write to a key or range that was read
 * ends the attempt.
 *
 * Within an attempt a read either gives the value of that moment, or throws
 * THEMIS_TRANSACTION_CONFLICT: the callback never sees two versions.
 */
import { assert, groupBy, isThemisError, must, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { queueMicrotask } from '../../runtime/io/index.js';
import { far, type KeyRange, type StoreCursor } from '../../storage/state/index.js';
import {
  type AttemptDeps,
  type RunningAttempt,
  withWritten,
  writeConflict,
  writesByShard,
  writtenKeys,
} from './attempts.js';
import { isRefused } from './common/cross-shard-commit.js';
import { keyOf, nameOf } from './common/key-span.js';
import { firstExpiry } from './common/read-expiries.js';
import type { Reads } from './common/recent-writes.js';
import { LocalPart } from './local-part.js';
import { MergedCursor } from './merged-cursor.js';
import { ShardReads } from './shard-reads.js';
import { TransactionCursor } from './transaction-cursor.js';
import type { TransactionShard, TransactionShards } from './transaction-shard.js';
import { type TransactionOperation, WriteSet } from './write-set.js';

/** Memory of a key or a range that was read, beside its bytes. */
const trackedReadBytes = 96;

/** The shard number in a store with one shard. */
const onlyShard = 0;

/** The callback may use the attempt only while it is open. */
type AttemptState =
  | { readonly kind: 'open' }
  | { readonly kind: 'committing' }
  | { readonly kind: 'ended'; readonly error: () => ThemisError };

export class TransactionAttempt implements RunningAttempt {
  readonly #shards: TransactionShards;
  readonly #deps: AttemptDeps;
  #readBytes = 0;
  /** When values that were read expire, by the names of their keys; null for none. */
  #expiries: Map<string, number> | null = null;
  /** The earliest of those times. */
  #expiresMs = Number.POSITIVE_INFINITY;
  /** The earliest of those that the commit guards: every shard validates before it. */
  #commitBeforeMs: number | undefined;
  /** When the callback last began at a shard: the time by which values expire. */
  #wallMs = 0;
  readonly #writes = new WriteSet();
  #cursors: Set<StoreCursor> | null = null;
  #conflict: ThemisError | null = null;
  /** Resolves when the conflicting locks are released. */
  #unlocked: Promise<unknown> | null = null;
  #state: AttemptState = { kind: 'open' };
  #beginning: Map<number, Promise<ShardReads>> | null = null;
  /** Shards that were touched, each as it was then. */
  readonly #begun: ShardReads[] = [];
  /** Those of `commit`. */
  #committed: readonly TransactionOperation[] = [];

  constructor(shards: TransactionShards, options: AttemptDeps) {
    this.#shards = shards;
    this.#deps = options;
    // Otherwise a shard that is named late finds the earlier reads changed in every attempt.
    if (!this.#isSerializable) for (const shard of options.shardsBefore) this.#beginEarly(shard);
  }

  get isOpen(): boolean {
    return this.#state.kind === 'open';
  }

  /** Why the callback has to run again, or null. */
  get conflict(): ThemisError | null {
    return this.#conflict;
  }

  /** Resolves when a retry would not meet the same locks; null when it can start at once. */
  get unlocked(): Promise<unknown> | null {
    return this.#unlocked;
  }

  touched(): Map<number, Reads> {
    const names = [...this.#writes.names(), ...this.#committed.map(({ key }) => nameOf(key))];
    return withWritten(
      this.#begun,
      groupBy(names, (name) => this.#shards.shardOf(keyOf(name))),
    );
  }

  get operations(): TransactionOperation[] {
    return this.#writes.operations();
  }

  async get(key: Uint8Array): Promise<Buffer | undefined> {
    const [value] = await this.getMany([key]);
    return value;
  }

  getNear(key: Uint8Array): Buffer | undefined | typeof far {
    this.#checkCallback();
    const name = nameOf(key);
    const own = this.#writes.get(name);
    if (own !== undefined) return own ?? undefined;
    const begun = this.#begin(this.#shards.shardOf(key));
    if (begun instanceof Promise) return far;
    // `getMany` reports the conflict, so that the next turn has all keys of that read.
    if (!begun.isKeyUnchanged(name)) return far;
    const value = begun.getNear(name, key, this.#hasExpired);
    if (value !== far) this.#track(begun, name);
    return value;
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Buffer | undefined)[]> {
    this.#checkCallback();
    const names = keys.map(nameOf);
    const values = names.map((name) => this.#writes.get(name));
    const missing = [...keys.keys()].filter((at) => values[at] === undefined);
    const byShard = groupBy(missing, (at) => this.#shards.shardOf(keys[at] as Uint8Array));
    const reads = Array.from(byShard, async ([shard, places]) => {
      const wanted = places.map((at) => names[at] as string);
      const stored = await this.#stored(shard, wanted);
      for (const [i, at] of places.entries()) values[at] = stored[i];
    });
    await Promise.all(reads);
    return values.map((value) => value ?? undefined);
  }

  /** Version of the stored value, 0 for none; this transaction's own writes have none yet. */
  async versionOf(key: Uint8Array): Promise<number> {
    this.#checkCallback();
    const name = nameOf(key);
    const begun = await this.#begin(this.#shards.shardOf(key));
    this.#track(begun, name);
    const version = await this.#read(() => begun.versionOf(name, this.#hasExpired));
    this.#checkUnchanged(begun, { keys: [name], spans: [] });
    return version;
  }

  /** Expiry of the value last read or written; undefined for never. */
  expiryOf(key: Uint8Array): number | undefined {
    const name = nameOf(key);
    const isWritten = this.#writes.get(name) !== undefined;
    return isWritten ? this.#writes.expiryOf(name) : this.#expiries?.get(name);
  }

  /** Entries as of this call, including the transaction's own writes. */
  iterate(range: KeyRange): StoreCursor {
    this.#checkCallback();
    const shard = this.#shards.shardOfRange(range);
    const numbers = shard === null ? this.#several.all() : [shard];
    let begun: readonly ShardReads[] = [];
    const cursor = new TransactionCursor({
      checkOpen: () => this.#checkCallback(),
      open: async () => {
        begun = await Promise.all(numbers.map((number) => this.#begin(number)));
        await this.#read(() => Promise.all(begun.map((reads) => reads.whenCommitted())));
        const cursors = begun.map((reads) => reads.shard.iterate(range, this.#hasExpired));
        const [only] = cursors;
        const isOne = cursors.length === 1 && only !== undefined;
        return isOne ? only : new MergedCursor(cursors, range.reverse === true);
      },
      range,
      own: this.#writes.cursor(range),
      track: (span) => {
        for (const { spans } of begun) spans.push(span);
        this.#addRead(span.low.length + (span.high?.length ?? 0));
      },
      check: (span) => {
        for (const reads of begun) this.#checkUnchanged(reads, { keys: [], spans: [span] });
      },
      closed: () => this.#cursors?.delete(cursor),
    });
    this.#cursors ??= new Set();
    this.#cursors.add(cursor);
    return cursor;
  }

  write(operations: readonly TransactionOperation[]): void {
    this.#checkCallback();
    for (const operation of operations) this.#writes.add(operation);
  }

  endCallback(): void {
    if (this.#state.kind === 'open') this.#state = { kind: 'committing' };
  }

  /**
   * Commits `operations`: those of `write`, possibly changed by hooks. They become one record of
   * the log, or one in each shard, if nothing that was read has changed.
   */
  commit(operations: readonly TransactionOperation[]): Promise<void> {
    this.#checkOpen();
    this.#committed = operations;
    if (this.#expiries !== null && operations.length > 0) {
      const guarded = this.#isSerializable ? this.#begun : [writtenKeys(operations)];
      this.#commitBeforeMs = firstExpiry(this.#expiries, guarded);
    }
    return this.#shards.several === undefined && operations.length > 0
      ? this.#commitWithin(onlyShard, operations)
      : this.#commitOverAll(operations);
  }

  async #commitOverAll(operations: readonly TransactionOperation[]): Promise<void> {
    const written = writesByShard(operations, this.#shards);
    for (const shard of written.keys()) {
      const begun = this.#begin(shard);
      if (begun instanceof Promise) await begun;
    }
    const readOnly = this.#begun.filter(({ number }) => !written.has(number));
    const readElsewhere = readOnly.filter(({ isEmpty }) => !isEmpty);
    const [first] = written;
    if (first === undefined) await this.#confirm(readOnly);
    else if (this.#isSerializable && readElsewhere.length > 0) {
      await this.#commitOver(written, readElsewhere);
    } else {
      if (readElsewhere.length > 0) await this.#confirm(readElsewhere);
      await (written.size > 1 ? this.#commitOver(written, []) : this.#commitWithin(...first));
    }
  }

  end(error = endedError): void {
    if (this.#state.kind !== 'ended') this.#state = { kind: 'ended', error };
    // A pending read gets the error; no other caller waits for the cursor.
    for (const cursor of this.#cursors ?? []) cursor.close().catch(() => undefined);
    this.#cursors = null;
    for (const reads of this.#begun) reads.end();
  }

  /** All writes are in one shard, and so are all reads. */
  async #commitWithin(number: number, operations: readonly TransactionOperation[]): Promise<void> {
    const begun = this.#begin(number);
    const reads = begun instanceof Promise ? await begun : begun;
    const guarded = this.#isSerializable ? reads : writtenKeys(operations);
    let isProposed = false;
    try {
      const check = () => {
        this.#checkGuarded(reads, guarded);
        this.#checkUnlocked(reads, guarded);
        this.#released();
        isProposed = true;
      };
      const ticket = this.#deps.tickets.get(number);
      const expiresMs = this.#commitBeforeMs;
      await this.#shards.write(number, reads.shard, operations, { check, ticket, expiresMs });
    } catch (error) {
      const isRefused =
        isThemisError(error, 'THEMIS_NOT_LEADER') || (!isProposed && this.#isLeaderLost(error));
      throw isRefused ? this.#conflicted(error) : error;
    }
  }

  async #commitOver(
    written: ReadonlyMap<number, TransactionOperation[]>,
    readOnly: readonly ShardReads[],
  ): Promise<void> {
    let isDecided = false;
    const check = (): void => {
      isDecided = true;
      this.#released();
    };
    const several = this.#several;
    const { tickets } = this.#deps;
    const deps = { several, options: { check }, check: this.#checkGuarded, tickets };
    const parts = Array.from(written, ([number, operations]) => {
      const begun = must(this.#begunAt(number), 'the attempt began there');
      return new LocalPart(begun, operations, this.#isSerializable ? begun : null, deps);
    });
    parts.sort((a, b) => a.number - b.number);
    for (const begun of readOnly) parts.push(new LocalPart(begun, [], begun, deps));
    const home = must(parts[0], 'something is written');
    const others = parts.slice(1);
    try {
      const locked = parts.flatMap((part) => part.whenFree() ?? []);
      if (locked.length > 0) await Promise.all(locked);
      const named = several.nameAt(home.number, home.shard);
      const name = typeof named === 'string' ? named : await named;
      await this.#deps.protocol.commit({ name, home, others });
    } catch (error) {
      const mayRepeat = isRefused(error) || (!isDecided && this.#isLeaderLost(error));
      this.#unlocked ??= Promise.all(parts.map((part) => part.whenFree()));
      throw mayRepeat ? this.#conflicted(error) : error;
    }
  }

  /** Waiters propose at once, so they are released only after this commit is proposed. */
  #released(): void {
    if (this.#deps.hasTurn) queueMicrotask(this.#deps.proposed);
  }

  readonly #checkGuarded = (begun: ShardReads, guarded: Reads): void => {
    this.#checkUnchanged(begun, guarded);
    const beforeMs = this.#commitBeforeMs;
    if (beforeMs !== undefined && beforeMs <= begun.shard.wallMs) throw this.#conflicted();
  };

  get #isSerializable(): boolean {
    return this.#deps.protocol.isolation === 'serializable';
  }

  /** Confirms that the reads of these shards are committed and of one moment. */
  async #confirm(begun: readonly ShardReads[]): Promise<void> {
    // Under snapshot isolation, each read was already checked for that.
    if (this.#isSerializable && begun.length > 1) this.#checkTogether(begun);
    await this.#read(() => Promise.all(begun.map((reads) => reads.confirm())));
    for (const reads of begun) this.#checkUnchanged(reads, { keys: [], spans: [] });
  }

  /** A value that expires while the attempt runs stays visible: see `#beginAt` and `commit`. */
  readonly #hasExpired = (expiresMs: number, key: Uint8Array): boolean => {
    if (expiresMs === 0) return false;
    if (expiresMs <= this.#wallMs) return true;
    this.#expiries ??= new Map();
    this.#expiries.set(nameOf(key), expiresMs);
    this.#expiresMs = Math.min(this.#expiresMs, expiresMs);
    return false;
  };

  async #stored(shard: number, names: readonly string[]): Promise<(Buffer | undefined)[]> {
    const begun = await this.#begin(shard);
    for (const name of names) this.#track(begun, name);
    try {
      const values = await begun.read(names, this.#hasExpired);
      this.#checkUnchanged(begun, { keys: names, spans: [] });
      return values;
    } catch (error) {
      throw this.#asConflict(error);
    }
  }

  #checkUnchanged(begun: ShardReads, reads: Reads): void {
    this.#checkOpen();
    if (!begun.isUnchanged(reads)) throw this.#conflicted();
  }

  /**
   * Throws a conflict unless all reads are still current and none of their keys is write-locked.
   */
  #checkTogether(begun: Iterable<ShardReads>): void {
    for (const reads of begun) {
      this.#checkUnchanged(reads, reads);
      this.#checkUnlocked(reads, reads);
    }
  }

  /** A key that another transaction has locked may count as written at other shards already. */
  #checkUnlocked({ shard: { locks } }: ShardReads, reads: Reads): void {
    if (locks.isReadable(reads)) return;
    this.#unlocked = locks.whenFree({ writes: [], reads });
    throw this.#conflicted();
  }

  #track({ keys }: ShardReads, name: string): void {
    keys.push(name);
    this.#addRead(name.length);
  }

  #addRead(bytes: number): void {
    this.#readBytes += bytes + trackedReadBytes;
    if (this.#readBytes <= limits.transactionBytesMax) return;
    const message = 'The transaction reads too many keys; read them at a snapshot, or split it.';
    throw new ThemisError('THEMIS_BATCH_TOO_LARGE', message);
  }

  get #several() {
    return must(this.#shards.several, 'one shard has all keys unless there are several');
  }

  #begunAt(number: number): ShardReads | undefined {
    for (const reads of this.#begun) if (reads.number === number) return reads;
    return undefined;
  }

  #begin(number: number): Promise<ShardReads> | ShardReads {
    const known = this.#begunAt(number) ?? this.#beginning?.get(number);
    if (known !== undefined) return known;
    const opened = this.#shards.open(number);
    if (!(opened instanceof Promise)) return this.#beginAt(number, opened);
    const beginning = this.#read(async () => this.#beginAt(number, await opened));
    this.#beginning ??= new Map();
    this.#beginning.set(number, beginning);
    return beginning;
  }

  #beginEarly(number: number): void {
    const begun = this.#begin(number);
    if (begun instanceof Promise) begun.catch(() => undefined); // A use of the shard gets it.
  }

  #beginAt(number: number, shard: TransactionShard): ShardReads {
    this.#checkOpen();
    // Keeps the reads of all shards consistent with this moment.
    if (this.#begun.length > 0) this.#checkTogether(this.#begun);
    if (this.isOpen) {
      // This shard may have deleted values that expired together with one that was read.
      this.#wallMs = Math.max(this.#wallMs, shard.wallMs);
      if (this.#expiresMs <= this.#wallMs) throw this.#conflicted();
    }
    assert(this.#begunAt(number) === undefined, 'an attempt reads one version of a shard');
    const reads = new ShardReads(number, shard);
    this.#begun.push(reads);
    return reads;
  }

  async #read<T>(work: () => Promise<T>): Promise<T> {
    try {
      const result = await work();
      this.#checkOpen();
      return result;
    } catch (error) {
      throw this.#asConflict(error);
    }
  }

  /** Leadership lost during a read ends the attempt like a conflicting write. */
  #asConflict(error: unknown): unknown {
    const isLeaderLost =
      isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN') || this.#isLeaderLost(error);
    return isLeaderLost ? this.#conflicted(error) : error;
  }

  /** A former leader may have failed or closed its state, so any of its errors counts. */
  #isLeaderLost(error: unknown): boolean {
    if (isThemisError(error, 'THEMIS_NOT_LEADER')) return true;
    if (!isThemisError(error)) return false;
    for (const reads of this.#begun) if (reads.isLeaderLost) return true;
    return false;
  }

  #checkCallback(): void {
    this.#checkOpen();
    if (this.#state.kind === 'committing') throw endedError();
  }

  #checkOpen(): void {
    if (this.#state.kind === 'ended') throw this.#state.error();
    if (this.#conflict !== null) throw this.#conflict;
  }

  #conflicted(cause?: unknown): ThemisError {
    this.#conflict ??= writeConflict(cause);
    return this.#conflict;
  }
}

export function endedError(): ThemisError {
  const message = 'The transaction has ended; use it inside of its callback, and await every call.';
  return new ThemisError('THEMIS_TRANSACTION_ENDED', message);
}
