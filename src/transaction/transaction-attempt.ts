/**
 * One run of a transaction's callback. It reads the newest committed values, tracks its reads and
 * buffers its writes. All reads are of one moment: a later write to a key or range that was read
 * ends the attempt.
 *
 * Within an attempt a read either gives the value of that moment, or throws
 * THEMIS_TRANSACTION_CONFLICT: the callback never sees two versions.
 */
import { assert, groupBy, isThemisError, must, ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import { queueMicrotask } from '../io/index.js';
import { far, type KeyRange, type StoreCursor } from '../state/index.js';
import type { CommitProtocol } from './commit-protocol.js';
import { isRefused } from './common/cross-shard-commit.js';
import { nameOf } from './common/key-span.js';
import type { Reads } from './common/recent-writes.js';
import type { WritePlace } from './common/write-check.js';
import { LocalPart } from './local-part.js';
import { MergedCursor } from './merged-cursor.js';
import { ShardReads } from './shard-reads.js';
import { TransactionCursor } from './transaction-cursor.js';
import type { TransactionShard, TransactionShards } from './transaction-shard.js';
import type { Attempt } from './transactions.js';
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

export interface AttemptDeps {
  readonly protocol: CommitProtocol;
  /** Reserved places in the shards' write queues; without one the commit queues last. */
  readonly places: ReadonlyMap<number, WritePlace>;
  /** Others wait for this attempt. */
  readonly hasTurn: boolean;
  /** Called when the commit is proposed: others may read its writes. */
  readonly proposed: () => void;
}

export class TransactionAttempt implements Attempt {
  readonly #shards: TransactionShards;
  readonly #deps: AttemptDeps;
  #readBytes = 0;
  /** When values that were read expire, by the names of their keys; null for none. */
  #expiries: Map<string, number> | null = null;
  /** The time when the attempt began, by which values expire. */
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

  constructor(shards: TransactionShards, options: AttemptDeps) {
    this.#shards = shards;
    this.#deps = options;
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

  /** Keys that were read or written; one that was both may be there twice. */
  get keys(): string[] {
    const keys = [...this.#writes.names()];
    for (const reads of this.#begun) for (const name of reads.keys) keys.push(name);
    return keys;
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
    if (!begun.isKeyUnchanged(name)) throw this.#conflicted();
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
      own: this.#writes.entriesIn(range),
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
    return this.#shards.several === undefined && operations.length > 0
      ? this.#commitWithin(onlyShard, operations)
      : this.#commitOverAll(operations);
  }

  async #commitOverAll(operations: readonly TransactionOperation[]): Promise<void> {
    const written = groupBy(operations, ({ key }) => this.#shards.shardOf(key));
    for (const shard of written.keys()) {
      const begun = this.#begin(shard);
      if (begun instanceof Promise) await begun;
    }
    const readOnly = this.#begun.filter(({ number }) => !written.has(number));
    const readElsewhere = readOnly.filter(({ isEmpty }) => !isEmpty);
    const [first] = written;
    if (first === undefined) await this.#confirm(readOnly);
    else if (written.size > 1 || (this.#isSerializable && readElsewhere.length > 0)) {
      await this.#commitOver(written, readOnly);
    } else {
      if (readElsewhere.length > 0) await this.#confirm(readElsewhere);
      await this.#commitWithin(...first);
    }
  }

  /** Waits for a place in the write queue of each shard that was touched. */
  async takePlaces(): Promise<ReadonlyMap<number, WritePlace>> {
    const places = new Map<number, WritePlace>();
    // Ascending order prevents deadlock.
    const touched = new Set(this.#begun.map(({ number }) => number));
    for (const number of this.#beginning?.keys() ?? []) touched.add(number);
    for (const number of [...touched].sort((a, b) => a - b)) {
      try {
        const place = (await this.#shards.open(number)).takePlace();
        await place.reached;
        places.set(number, place);
      } catch (error) {
        if (isThemisError(error, 'THEMIS_NOT_LEADER')) continue;
        for (const place of places.values()) place.leave();
        throw error;
      }
    }
    return places;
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
    const guarded = this.#guarded(reads, operations);
    let isProposed = false;
    try {
      const check = () => {
        this.#checkUnchanged(reads, guarded);
        this.#deps.proposed();
        isProposed = true;
      };
      const place = this.#deps.places.get(number) ?? null;
      await this.#shards.write(number, reads.shard, operations, { check, place });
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
      // Waiters propose at once, so release them only after this commit is proposed.
      if (this.#deps.hasTurn) queueMicrotask(this.#deps.proposed);
    };
    const several = this.#several;
    const deps = { several, options: { check, place: null }, check: this.#checkGuarded };
    const parts = Array.from(written, ([number, operations]) => {
      const begun = must(this.#begunAt(number), 'the attempt began there');
      return new LocalPart(begun, operations, this.#isSerializable ? begun : null, deps);
    });
    parts.sort((a, b) => a.number - b.number);
    const home = must(parts[0], 'something is written');
    const others = parts.slice(1);
    try {
      for (let locked = waits(parts); locked !== null; locked = waits(parts)) await locked;
      const named = several.nameAt(home.number, home.shard);
      const name = typeof named === 'string' ? named : await named;
      const confirmReads = readOnly.length === 0 ? null : () => this.#confirmReadOnly(readOnly);
      await this.#deps.protocol.commit({ name, home, others, confirmReads });
    } catch (error) {
      const mayRepeat = isRefused(error) || (!isDecided && this.#isLeaderLost(error));
      this.#unlocked ??= Promise.all(parts.map((part) => part.whenFree()));
      throw mayRepeat ? this.#conflicted(error) : error;
    }
  }

  async #confirmReadOnly(begun: readonly ShardReads[]): Promise<void> {
    if (this.#isSerializable) this.#checkTogether(begun);
    await this.#confirm(begun);
  }

  readonly #checkGuarded = (begun: ShardReads, guarded: Reads): void => {
    this.#checkUnchanged(begun, guarded);
  };

  get #isSerializable(): boolean {
    return this.#deps.protocol.isolation === 'serializable';
  }

  /** The keys and ranges of a shard that must be unchanged when these writes commit. */
  #guarded(reads: ShardReads, operations: readonly TransactionOperation[]): Reads {
    if (this.#isSerializable) return reads;
    return { keys: operations.map(({ key }) => nameOf(key)), spans: [] };
  }

  /** Confirms that the reads of these shards are committed and of one moment. */
  async #confirm(begun: readonly ShardReads[]): Promise<void> {
    // Under snapshot isolation, each read was already checked for that.
    if (this.#isSerializable && begun.length > 1) this.#checkTogether(begun);
    await this.#read(() => Promise.all(begun.map((reads) => reads.confirm())));
    for (const reads of begun) this.#checkUnchanged(reads, { keys: [], spans: [] });
  }

  /** A value that expires while the attempt runs stays visible to all its reads. */
  readonly #hasExpired = (expiresMs: number, key: Uint8Array): boolean => {
    if (expiresMs === 0) return false;
    if (expiresMs <= this.#wallMs) return true;
    this.#expiries ??= new Map();
    this.#expiries.set(nameOf(key), expiresMs);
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
      const { locks } = reads.shard;
      if (locks.isReadable(reads)) continue;
      this.#unlocked = locks.whenFree({ writes: [], reads });
      throw this.#conflicted();
    }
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

  #beginAt(number: number, shard: TransactionShard): ShardReads {
    this.#checkOpen();
    // Keeps the reads of all shards consistent with this moment.
    if (this.#begun.length > 0) this.#checkTogether(this.#begun);
    else this.#wallMs = shard.wallMs;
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
    const message = 'A concurrent write conflicted; the transaction has to run again.';
    this.#conflict ??= new ThemisError('THEMIS_TRANSACTION_CONFLICT', message, cause);
    return this.#conflict;
  }
}

export function endedError(): ThemisError {
  const message = 'The transaction has ended; use it inside of its callback, and await every call.';
  return new ThemisError('THEMIS_TRANSACTION_ENDED', message);
}

/** Resolves when the locks that block these parts are released; null without any. */
function waits(parts: readonly LocalPart[]): Promise<unknown> | null {
  if (parts.every(({ isFree }) => isFree)) return null;
  return Promise.all(parts.map((part) => part.whenFree()));
}
