/**
 * The store of one log, which a plain store (plain-store.ts) and the replica of a shard share. Its
 * constructor builds the paths of writes and reads over a log and a state that report to it.
 *
 *   a write   `writer` chooses the log or the devices, and `committer` proposes it to the log
 *   its end   the log calls `logCommitted`, which answers it and passes it to the state thread;
 *             the state calls `stateApplied`, which frees its memory
 *   a read    `reader` checks the pending writes first, then the state
 *
 * Invariants: a read without a version follows the rule of read-horizon.ts, so it sees every
 * acknowledged write; a cursor sees no write that is called after its creation; the ring is freed
 * only up to the applied position.
 */

import type { ReplicatedLog } from '../../../protocols/consensus/index.ts';
import {
  assert,
  type ByteQueue,
  inParallel,
  isThemisError,
  type KeyRange,
  must,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type ByteRange, chunksOfKey, lengthOf, namingKey } from '../../../storage/blob/index.ts';
import {
  BlobReference,
  type EntryVisitor,
  type HasExpired,
  NewestCursor,
  omittedValue,
  type ReadCache,
  type StateQuery,
  type StoreCursor,
  type StoredValue,
  type ValueOrPromise,
  VersionedReader,
} from '../../../storage/state/index.ts';
import type { EncodedValue, ValueLayout } from '../../contract/index.ts';
import { AroundLost, HoldingCursor, WaitingCursor } from '../../scans/index.ts';
import { type BlobSink, ValueWriter } from '../../values/index.ts';
import type { ChangeFeed } from '../../watch/index.ts';
import { isKeyList, notFound, type WriteOperation } from '../../writes/index.ts';
import { BacklogReader, type LogBacklog } from '../apply/backlog-reader.ts';
import type { StateListener } from '../apply/state-client.ts';
import type { Backend, OpenState } from '../backend/backend.ts';
import { ApplyLag } from '../commit/apply-lag.ts';
import type { Committer } from '../commit/committer.ts';
import { createExpiringCommitter } from '../commit/expiring-committer.ts';
import type { ExpirySweeper } from '../commit/expiry-sweeper.ts';
import { ReadHorizon } from '../commit/read-horizon.ts';
import type { OperationsAt } from '../commit/write-queues.ts';
import type { EngineMetrics } from '../metrics/metric-catalog.ts';
import type { Checkpoint } from '../upkeep/checkpoint.ts';
import { ShardSpace } from './shard-space.ts';
import { type ReadChanges, StoreChanges } from './store-changes.ts';
import { StoreShard } from './store-shard.ts';
import { type ClearingReplica, UnfinishedClears } from './unfinished-clears.ts';

export interface StoreDeps {
  readonly backend: Backend;
  readonly metrics: EngineMetrics;
  readonly log: ReplicatedLog;
  readonly state: OpenState;
  readonly checkpoint: Checkpoint;
  readonly cache: ReadCache;
  readonly blobs: StoreBlobs;
  /** Longest command that fits this log, in bytes. */
  readonly commandBytesMax: number;
  /** Longer values go to the devices. */
  readonly inlineBytesMax: number;
  readonly readChanges: ReadChanges;
  /** Called with the error of every failed read of the state, which may need a repair. */
  readonly readFailed: (error: unknown) => void;
  /** The records that the open of a plain store has found in the log, and not in the state. */
  readonly backlog?: LogBacklog | undefined;
  /** Absent in a plain store. */
  readonly replica?: StoreReplica;
  /** Shared by the replicas of a node. With it, the values of a `getMany` must fit one answer. */
  readonly manyReads?: ByteQueue;
}

/** The devices of a plain store, or the large values of a shard. */
export interface StoreBlobs extends BlobSink {
  /** False while the store certainly has no large values. */
  readonly inUse: boolean;
  read(reference: BlobReference): Promise<Buffer>;
  readSync(reference: BlobReference): Buffer;
  readStream(reference: BlobReference, range: ByteRange): AsyncIterable<Buffer>;
  stat(reference: BlobReference, key: Uint8Array): Promise<ValueLayout>;
  /** See StoreShardDeps. */
  checkPart?(operations: readonly WriteOperation[]): void;
  /** Called with the large values that no readable version references any more. */
  unreferenced(blobs: readonly BlobReference[]): void;
  /** Rejects waiting writes, and acknowledges durable ones. Absent where a node owns the devices. */
  close?(): Promise<void>;
}

/** The replica of a shard adds leadership, slots and sessions to its store. */
export interface StoreReplica extends ClearingReplica {
  /** Resolves when the replica has confirmed its leadership. */
  confirm(): Promise<unknown>;
  /** A split leaves keys in the state that another shard owns. */
  readonly territory: {
    owns(key: Uint8Array): boolean;
    checkOwned(written: readonly { readonly key: Uint8Array }[]): void;
    checkNotRestoring(): void;
    shown(cursor: StoreCursor, version: number): StoreCursor;
  };
  /** Called when accepted writes of one session, or of any, are rejected. */
  writesRefused(session?: number): void;
  /** Called after each batch that the state has applied. */
  applied(): void;
  /** A plain store ends when its state fails; a replica is restored while the others serve. */
  stateFailed(error: ThemisError): void;
}

/** A state starts before its store exists; until then, nothing waits for what it reports. */
export function stateListenerOf(store: () => Store | undefined): StateListener {
  return {
    applied: (index, position) => store()?.stateApplied(index, position),
    stalled: () => store()?.committer.roomFreed(),
    unreferenced: (references) => store()?.blobsUnreferenced(references),
    failed: (error) => store()?.stateFailed(error),
  };
}

export class Store {
  readonly #deps: StoreDeps;
  readonly #count: EngineMetrics['operations'];
  /** The cursors that read the committed version without a snapshot. */
  readonly #unheld: NewestCursor[] = [];
  readonly #lag: ApplyLag;
  readonly committer: Committer;
  readonly writer: ValueWriter;
  readonly reader: VersionedReader;
  /** Its owner starts it: a plain store at the open, a replica whenever it begins to lead. */
  readonly expiries: ExpirySweeper;
  readonly clears: UnfinishedClears;
  readonly horizon: ReadHorizon;
  readonly feed: StoreChanges;
  readonly space: ShardSpace;
  /** The store as transactions read and write it. */
  transactionShard: StoreShard;
  /** The error that has ended the log or the state, or null. */
  protected failure: ThemisError | null = null;

  constructor(deps: StoreDeps) {
    const { backend, metrics, state, blobs, inlineBytesMax, replica } = deps;
    this.#deps = deps;
    this.#count = metrics.operations;
    this.#lag = new ApplyLag(backend.clock);
    const { committer, expiries } = createExpiringCommitter({
      ...deps,
      lag: this.#lag,
      // A node refuses a client before this bound, by the shorter encoding of the wire.
      waitingBytesMax: (replica === undefined ? 1 : 2) * limits.writersWaitingBytesMax,
      owns: (key) => replica?.territory.owns(key) ?? true,
      rejected: (error) => {
        metrics.countFailure(error);
        replica?.writesRefused();
      },
      sessionRefused: (session) => replica?.writesRefused(session),
      clearRecorded: (key) => this.clears.recorded(key),
    });
    this.committer = committer;
    this.expiries = expiries;
    const [{ timers, expiryClock, spool }, rejected] = [backend, metrics.countFailure];
    const writing = { committer, blobs, timers, expiryClock, spool, inlineBytesMax, rejected };
    this.writer = new ValueWriter(writing);
    this.reader = createReader(deps, committer);
    const { pending } = committer;
    const { writer, reader } = this;
    const parts = { ...deps, state: state.client, committer, pending, writer, reader };
    this.horizon = new ReadHorizon(parts);
    this.feed = new StoreChanges(deps.log, reader, state.client, timers, deps.readChanges);
    this.space = new ShardSpace(deps);
    const confirm = () => replica?.confirm() ?? Promise.resolve();
    const checkOwned: StoreShard['checkOwned'] = (written) =>
      replica?.territory.checkOwned(written);
    this.transactionShard = new StoreShard(this, { ...parts, confirm, checkOwned });
    const cursor = (range: KeyRange, ownedAt: number) =>
      this.cursor(range, this.committedIndex, undefined, ownedAt);
    this.clears = new UnfinishedClears({ backend, metrics, replica, store: this, cursor });
  }

  /** The simulator calls this after every step; production never does. */
  checkInvariants(): void {
    const { committer, transactionShard } = this;
    committer.checkInvariants();
    this.reader.checkInvariants();
    this.horizon.checkInvariants();
    transactionShard.participant.checkInvariants();
    transactionShard.turns.checkInvariants();
    const { pending } = committer;
    const { appliedIndex } = this.#deps.state.client;
    assert(pending.releasedVersion <= appliedIndex, 'a write is pending until it is applied');
    assert(appliedIndex <= this.committedIndex, 'only committed writes are applied');
    for (const cursor of this.#unheld) cursor.checkInvariants(appliedIndex);
  }

  /** Everything up to `index` is committed; it ends at `position` in the ring. */
  logCommitted(index: number, position: number): void {
    assert(index <= this.committedIndex, 'only committed writes are acknowledged');
    while (this.#unheld.length > 0) this.#unheld.at(-1)?.hold();
    this.feed.committed(index, position);
    this.#deps.state.client.commit(position, index);
    this.committer.committed(index);
    this.#deps.checkpoint.committed();
  }

  stateApplied(index: number, position: number): void {
    assert(index <= this.committedIndex, 'only committed writes are applied');
    this.committer.pending.release(index);
    this.reader.stateApplied(index);
    this.#lag.applied(index, this.committedIndex);
    this.#deps.log.release(position);
    this.committer.roomFreed();
    this.#deps.replica?.applied();
  }

  stateFailed(error: ThemisError): void {
    const { replica } = this.#deps;
    if (replica === undefined) this.fail(error);
    else replica.stateFailed(error);
  }

  blobsUnreferenced(references: readonly BlobReference[]): void {
    this.#deps.blobs.unreferenced(references);
  }

  /** Ends the store after its log or its state has failed. */
  fail(error: unknown): void {
    this.failure ??= this.committer.fail(error);
  }

  /**
   * Writes an atomic batch that is built for its log index. An error of `operationsAt` is thrown or
   * rejects the promise. All values stay inline.
   */
  writeAt(operationsAt: OperationsAt): Promise<void> {
    this.#count.batch.inc();
    return this.#writeAt(operationsAt);
  }

  #writeAt(operationsAt: OperationsAt): Promise<void> {
    try {
      return this.committer.writeAt(operationsAt);
    } catch (error) {
      throw this.counted(error);
    }
  }

  /** Changes of this store, in log order. */
  async changes(_range: KeyRange): Promise<ChangeFeed> {
    return this.feed;
  }

  /** The newest version whose writes may have been acknowledged. */
  get committedIndex(): number {
    return this.#deps.log.committedIndex;
  }

  /** See ReplicatedLog.ballot. */
  get ballot(): number {
    return this.#deps.log.ballot;
  }

  /** Writes an empty command; its index separates earlier writes from later ones. */
  async mark(): Promise<number> {
    let markedAt = 0;
    await this.#writeAt((index) => {
      markedAt = index;
      return [];
    });
    return markedAt;
  }

  /** Deletes keys that were not written after version `upTo`; resolves with their number. */
  clearUpTo(what: KeyRange | readonly Uint8Array[], upTo: number): Promise<number> {
    const { replica } = this.#deps;
    replica?.territory.checkNotRestoring();
    if (isKeyList(what)) {
      replica?.territory.checkOwned(what.map((key) => ({ key })));
      return this.clears.clearKeys(what, upTo);
    }
    const cursor = this.cursor(what, this.#deps.log.committedIndex);
    return this.clears.clear({ range: what, cursor, upTo, limit: Infinity });
  }

  getSync(key: Uint8Array, version = this.#deps.log.committedIndex): Buffer | undefined {
    this.#count.get.inc();
    const value = this.reader.getSync(key, version);
    if (!(value instanceof BlobReference)) return value;
    try {
      return this.#deps.blobs.readSync(value);
    } catch (error) {
      throw namingKey(key, error);
    }
  }

  async get(key: Uint8Array, at?: number, hasExpired?: HasExpired): Promise<Buffer | undefined> {
    if (this.#mayWait(at)) return this.horizon.read([key], (...when) => this.get(key, ...when));
    const version = at ?? this.committedIndex;
    this.#count.get.inc();
    const found = this.reader.get(key, version, hasExpired);
    const value = found instanceof Promise ? await found : found;
    return value instanceof BlobReference ? this.#readLarge(key, version, value) : value;
  }

  getString(key: Uint8Array): EncodedValue | Promise<EncodedValue> {
    if (this.#mayWait(undefined)) return this.get(new Uint8Array(key));
    const version = this.committedIndex;
    this.#count.get.inc();
    const found = this.reader.getString(key, version);
    if (typeof found === 'string') return found;
    const isThere = !(found instanceof Promise || found instanceof BlobReference);
    return isThere ? found : this.#wholeValue(new Uint8Array(key), version, found);
  }

  async #wholeValue(
    key: Uint8Array,
    version: number,
    found: BlobReference | Promise<StoredValue | EncodedValue>,
  ): Promise<EncodedValue> {
    const value = await found;
    return value instanceof BlobReference ? this.#readLarge(key, version, value) : value;
  }

  /** Reads a small internal record, without counting the read in the metrics. */
  async getRecord(key: Uint8Array): Promise<Buffer | undefined> {
    const value = await this.reader.get(key, this.#deps.log.committedIndex);
    return isInline(value) ? value : undefined;
  }

  /**
   * Streams a byte range of the value as of the first read, or of a snapshot's version. Throws
   * THEMIS_KEY_NOT_FOUND.
   */
  async *getStream(
    key: Uint8Array,
    range: ByteRange,
    version?: number,
  ): AsyncGenerator<Buffer, void, undefined> {
    this.#count.get.inc();
    const at = version ?? this.horizon.version;
    const release = this.#hold(at);
    try {
      const value = await this.reader.get(key, await this.horizon.whenReadable(at));
      if (value === undefined) throw notFound(key);
      if (!(value instanceof BlobReference)) yield value.subarray(range.start, range.end);
      else yield* chunksOfKey(key, this.#deps.blobs.readStream(value, range));
    } catch (error) {
      throw this.counted(error);
    } finally {
      release();
    }
  }

  /** The size and layout of a value; undefined if the key has none. */
  async stat(key: Uint8Array): Promise<ValueLayout | undefined> {
    const value = await this.#stored(key);
    if (value === undefined) return undefined;
    if (value instanceof BlobReference) return this.#deps.blobs.stat(value, key);
    return { bytes: value.length, large: null };
  }

  /** Does not read a large value from its devices. */
  async has(key: Uint8Array, at?: number, hasExpired?: HasExpired): Promise<boolean> {
    return (await this.#stored(key, at, hasExpired)) !== undefined;
  }

  #stored(key: Uint8Array, at?: number, hasExpired?: HasExpired): ValueOrPromise {
    if (this.#mayWait(at))
      return this.horizon.read([key], async (...when) => this.#stored(key, ...when));
    this.#count.get.inc();
    return this.reader.get(key, at ?? this.committedIndex, hasExpired);
  }

  /** Whether a read of the newest values may have to wait for a commit; see ReadHorizon. */
  #mayWait(version: number | undefined): boolean {
    return version === undefined && this.horizon.mayBeAhead;
  }

  /** Reads large values a few at a time, so that one call cannot overflow the read queue. */
  async getMany(
    keys: readonly Uint8Array[],
    at?: number,
    hasExpired?: HasExpired,
  ): Promise<(Buffer | undefined)[]> {
    if (this.#mayWait(at)) return this.horizon.read(keys, (...when) => this.getMany(keys, ...when));
    const version = at ?? this.committedIndex;
    this.#count.get_many.inc();
    const keep = this.#deps.manyReads && withinOneAnswer();
    const values = await this.reader.getMany(keys, version, hasExpired, keep);
    if (values.every(isInline)) return values;
    const whole = values.map((value) => (isInline(value) ? value : undefined));
    await inParallel(keys.length, limits.getManyBlobsAtOnce, async (place) => {
      const value = values[place];
      const key = must(keys[place], 'a value for each key');
      if (value instanceof BlobReference) whole[place] = await this.#readLarge(key, version, value);
    });
    return whole;
  }

  async hasMany(
    keys: readonly Uint8Array[],
    at?: number,
    hasExpired?: HasExpired,
  ): Promise<boolean[]> {
    if (this.#mayWait(at)) return this.horizon.read(keys, (...when) => this.hasMany(keys, ...when));
    this.#count.get_many.inc();
    const values = await this.reader.getMany(keys, at ?? this.committedIndex, hasExpired, omit);
    return values.map((value) => value !== undefined);
  }

  /** Reads a large value that a cursor has returned by reference. */
  async whole(reference: BlobReference): Promise<Buffer> {
    try {
      return await this.#deps.blobs.read(reference);
    } catch (error) {
      throw this.counted(error);
    }
  }

  /** A cursor at the horizon, or at a snapshot's version. */
  iterate(range: KeyRange, at?: number, hasExpired?: HasExpired): StoreCursor {
    const version = at ?? this.horizon.version;
    if (at === undefined && version > this.committedIndex) {
      const release = this.#hold(version);
      const readable = this.horizon.whenReadable(version);
      const opened = readable.then((committed) => this.iterate(range, committed, hasExpired));
      return new WaitingCursor(opened.finally(release));
    }
    if (range.skipsLost === true) {
      const open = (part: KeyRange) => {
        return this.iterate({ ...part, skipsLost: false }, version, hasExpired);
      };
      const release = this.#hold(version);
      // A read that fails at a lost range would drop the pending writes just before that range.
      const applied = this.#applyForRead(version);
      const opened = applied.then(() => new AroundLost({ range, open, openLost: () => null }));
      return new HoldingCursor(new WaitingCursor(opened), release);
    }
    this.#count.scan.inc();
    if (!this.#deps.blobs.inUse) return this.cursor(range, version, hasExpired);
    // A large value is read when the cursor returns it, and must not be deleted before.
    const release = this.#hold(version);
    try {
      return new HoldingCursor(this.cursor(range, version, hasExpired), release);
    } catch (error) {
      release();
      throw error;
    }
  }

  /** See PublicStore. A replica's caller checks its territory, and confirms its leadership. */
  query(
    query: StateQuery,
    visitor: EntryVisitor,
    hasExpired?: HasExpired,
  ): boolean | Promise<boolean> {
    const { reader, horizon, committedIndex } = this;
    // The horizon rises with the time, so the time of the expiries is read first.
    const judge =
      hasExpired ?? (horizon.mayBeAhead ? reader.expiredBy(reader.wallMs) : reader.hasExpired);
    return horizon.version <= committedIndex && this.queryCommitted(query, visitor, judge);
  }

  /** `query` for a caller that knows that no uncommitted write touches the range. */
  queryCommitted(
    query: StateQuery,
    visitor: EntryVisitor,
    hasExpired = this.reader.hasExpired,
  ): boolean | Promise<boolean> {
    const { reader, committedIndex } = this;
    if (this.failure !== null) return false;
    if (!reader.newest.query(query, committedIndex, hasExpired, visitor)) return false;
    this.#count.scan.inc();
    return reader.newest.pause()?.then(() => true) ?? true;
  }

  /** Pins a version until it is released. */
  acquireSnapshotAt(version: number): number {
    this.#count.snapshot.inc();
    this.#hold(version);
    return version;
  }

  releaseSnapshot(version: number): void {
    this.#deps.state.liveSnapshots.release(version);
  }

  /**
   * Waits for the writes that were called, as far as they can be proposed, and refuses new ones.
   * The owner then closes the log and the state.
   */
  async stop(): Promise<void> {
    const { state, blobs, checkpoint } = this.#deps;
    this.expiries.stop();
    this.clears.stop();
    this.feed.close();
    await state.client.stopWaiting();
    await this.writer.close();
    await blobs.close?.();
    this.committer.close();
    await checkpoint.close();
  }

  /**
   * Reads a large value. If it was replaced and deleted before its bytes were read, returns the
   * key's current value.
   */
  async #readLarge(
    key: Uint8Array,
    version: number,
    reference: BlobReference,
  ): Promise<Buffer | undefined> {
    const { blobs, state, log } = this.#deps;
    let value: StoredValue | undefined = reference;
    while (value instanceof BlobReference) {
      try {
        return await blobs.read(value);
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_BLOB_LOST')) throw this.counted(error);
        const now = state.liveSnapshots.holds(version) ? version : log.committedIndex;
        const { blob } = value;
        value = await this.reader.get(key, now);
        if (value instanceof BlobReference && value.blob === blob) {
          throw this.counted(namingKey(key, error));
        }
      }
    }
    return value;
  }

  /** Pins a version; the returned function releases it and is idempotent. */
  #hold(version: number): () => void {
    try {
      this.#deps.state.liveSnapshots.acquire(version);
    } catch (error) {
      throw this.counted(error);
    }
    let isHeld = true;
    return () => {
      if (isHeld) this.#deps.state.liveSnapshots.release(version);
      isHeld = false;
    };
  }

  protected cursor(
    range: KeyRange,
    version: number,
    hasExpired = this.reader.hasExpired,
    ownedAt = version,
  ): StoreCursor {
    const cursor =
      this.#newestCursor(range, version, hasExpired) ??
      this.#snapshotCursor(range, version, hasExpired);
    return this.#deps.replica?.territory.shown(cursor, ownedAt) ?? cursor;
  }

  #newestCursor(range: KeyRange, version: number, hasExpired: HasExpired): StoreCursor | null {
    const ranges = this.reader.newest;
    const unheld = this.#unheld;
    const isNewest = version === this.committedIndex && this.failure === null;
    if (!isNewest || !ranges.areReadable || unheld.length >= limits.unheldCursorsMax) return null;
    const open = (own: KeyRange): StoreCursor => {
      try {
        return this.#snapshotCursor(own, version, hasExpired);
      } catch (error) {
        return new WaitingCursor(Promise.reject(error));
      }
    };
    return NewestCursor.open({ ranges, range, version, hasExpired, unheld, open });
  }

  /** A cursor on a snapshot of the state. It pins `version` until the state has applied it. */
  #snapshotCursor(range: KeyRange, version: number, hasExpired: HasExpired): StoreCursor {
    const { reader } = this;
    const { client, liveSnapshots } = this.#deps.state;
    const canMerge = reader.hasAllPending && this.failure === null && client.interruption === null;
    const open = (): StoreCursor =>
      client.appliedIndex >= version
        ? reader.iterate(range, version, hasExpired)
        : reader.iteratePending(range, version, hasExpired);
    try {
      const isMerged = canMerge && version <= this.committedIndex;
      if (isMerged || client.appliedIndex >= version) return open();
      liveSnapshots.acquire(version);
    } catch (error) {
      throw this.counted(error);
    }
    const ready = canMerge ? this.committer.whenCommitted(version) : this.#applyForRead(version);
    const released = ready.then(open).finally(() => liveSnapshots.release(version));
    return new WaitingCursor(released, this.#deps.metrics.countFailure);
  }

  /** Waits for the commit first: only a later write would take the state to a dropped version. */
  async #applyForRead(version: number): Promise<void> {
    if (version > this.committedIndex) await this.committer.whenCommitted(version);
    await this.#deps.state.client.applyForRead(version);
  }

  /** Counts an error in the metrics and returns it. */
  protected counted(error: unknown): unknown {
    this.#deps.metrics.countFailure(error);
    return error;
  }
}

function createReader(deps: StoreDeps, { pending }: Committer): VersionedReader {
  const { backend, metrics, log, state, cache, backlog, readFailed } = deps;
  const reading = {
    store: state.store,
    kernel: backend.kernel.kernel,
    pending,
    memory: log.memory,
    liveSnapshots: state.liveSnapshots,
    cache,
    failed: (error: unknown) => {
      metrics.countFailure(error);
      readFailed(error);
    },
    wallMs: () => backend.expiryClock.wallMs(),
    endOfTurn: (task: () => void) => backend.endOfTurn(task),
    isInMemory: backend.isVolatile,
    defer:
      backend.isVolatile || state.store.loopReader !== undefined
        ? (task: () => void) => backend.timers.defer(task)
        : undefined,
    clock: backend.clock,
    hurry: () => state.client.hurry(),
    manyReads: deps.manyReads && {
      queue: deps.manyReads,
      whenApplied: (version: number) =>
        state.client.applyForRead(Math.min(version, log.committedIndex)),
    },
  };
  return backlog === undefined ? new VersionedReader(reading) : new BacklogReader(reading, backlog);
}

const omit = (value: StoredValue | undefined) => value && omittedValue;

/** Counts the values of one read. Its caller reads fewer keys after THEMIS_VALUE_TOO_LARGE. */
export function withinOneAnswer(): (value: StoredValue | undefined) => StoredValue | undefined {
  let bytes = 0;
  return (value) => {
    bytes += isInline(value) ? (value?.length ?? 0) : lengthOf(value.manifest);
    if (bytes <= limits.valueBytesMax) return value;
    const message = `The values exceed the ${limits.valueBytesMax} bytes of one answer. Read fewer keys at once.`;
    throw new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
  };
}

function isInline(value: StoredValue | undefined): value is Buffer | undefined {
  return !(value instanceof BlobReference);
}
