/**
 * The store of one log. Writes go through the committer to the replicated log and nowhere else; the
 * state thread applies committed records; reads check pending writes first, then the state.
 *
 * Invariants: a read without a version follows the rule of read-horizon.ts, so it sees every
 * acknowledged write; a cursor sees no write that is called after its creation; the ring is freed
 * only up to the applied position.
 */

import type { ReplicatedLog } from '../../protocols/consensus/index.js';
import { LeaseArbiter } from '../../protocols/leases/index.js';
import {
  localAttempts,
  ResultGroups,
  type TransactionAttempt,
  TransactionRunner,
  type TransactionShards,
} from '../../protocols/transaction/index.js';
import type { KeyRange } from '../../runtime/base/index.js';
import {
  codeOf,
  inLanes,
  isThemisError,
  must,
  type ThemisError,
} from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { type EventQuery, selectEvents, type ThemisEvent } from '../../runtime/events/index.js';
import { whyNoThreads } from '../../runtime/io/index.js';
import { lacksLevelDb } from '../../runtime/kernel/index.js';
import type { CallMeter, Measurements, SloQuestion } from '../../runtime/slo/index.js';
import type { Scrape } from '../../runtime/telemetry/index.js';
import { type ByteRange, chunksOfKey, namingKey } from '../../storage/blob/index.js';
import {
  BlobReference,
  type HasExpired,
  type LiveSnapshots,
  type PendingIndex,
  type StoreCursor,
  type StoredValue,
  type ValueOrPromise,
  versionFloorKey,
} from '../../storage/state/index.js';
import { spaceLevels } from '../../storage/wal/index.js';
import type {
  ArchiveBinding,
  BlobSource,
  EncodedValue,
  Health,
  StoreSpace,
  StoreStatus,
  ValueStat,
} from '../contract/index.js';
import { caveatsOf, inMemoryOnly, judge, neverSurveyed } from '../health/index.js';
import { HoldingCursor, type SnapshotPins, WaitingCursor } from '../scans/index.js';
import type { ValueWriter } from '../values/index.js';
import { type ChangeFeed, logsOfOne, Watches } from '../watch/index.js';
import {
  notFound,
  type OrderedWrites,
  type StreamExpiry,
  type StreamSource,
  type WriteHooks,
  type WriteOperation,
} from '../writes/index.js';
import type { Backend } from './backend/backend.js';
import type { EngineMetrics } from './backend/metric-catalog.js';
import type { Metrics } from './backend/metrics.js';
import type { StateClient } from './backend/state-client.js';
import type { StateReader } from './backend/state-reader.js';
import type { Checkpoint } from './checkpoint.js';
import { clearEntries, deleteOlder, recordedClear } from './clear-entries.js';
import type { Committer } from './committer.js';
import type { ExpirySweeper } from './expiry-sweeper.js';
import type { Observation } from './observation.js';
import { ReadHorizon } from './read-horizon.js';
import type { StateAudit } from './state-audit.js';
import { type ReadChanges, StoreChanges } from './store-changes.js';
import { StoreShard } from './store-shard.js';
import type { OperationsAt } from './write-queues.js';

/** The parts of a store; open-store.ts and replicas build them. */
interface StoreDeps {
  /** The id of the store or cluster, in hexadecimal. */
  readonly storeId: string;
  /** The holders of leases may outlive this process. */
  readonly isShared?: boolean;
  readonly log: ReplicatedLog;
  readonly pending: PendingIndex;
  readonly reader: StateReader;
  readonly state: StateClient;
  readonly liveSnapshots: LiveSnapshots;
  readonly pins: SnapshotPins;
  readonly committer: Committer;
  readonly writer: ValueWriter;
  readonly checkpoint: Checkpoint;
  readonly audit: StateAudit;
  readonly expiries: ExpirySweeper;
  readonly space: StoreSpace;
  readonly observation: Pick<Observation, 'archive' | 'status' | 'spaceLevel'>;
  /** Null in a replica, which is measured with its node. */
  readonly measured: Metrics | null;
  readonly metrics: EngineMetrics;
  readonly backend: Pick<
    Backend,
    'timers' | 'endOfTurn' | 'hold' | 'clock' | 'events' | 'callTiming' | 'isVolatile'
  >;
  /** Resolves when this replica has confirmed its leadership. */
  readonly confirm: () => Promise<unknown>;
  readonly readChanges: ReadChanges;
  readonly blobs: BlobSource;
  /** Deletes the truncated part of the log that is kept for watches. */
  readonly dropHistory: () => Promise<void>;
  /** Writes the proposed records, as far as there is space, and closes the log. */
  readonly endLog: () => Promise<void>;
  /** Ends threads and releases files and locks, in order. */
  readonly shutDown: () => Promise<void>;
}

export class Store {
  readonly #deps: StoreDeps;
  readonly #committer: Committer;
  readonly #count: EngineMetrics['operations'];
  readonly feed: StoreChanges;
  readonly watches: Watches;
  readonly horizon: ReadHorizon;
  readonly #versions: VersionReads;
  /** The store as transactions read and write it. */
  transactionShard: StoreShard;
  /** Runs transactions on this store alone. */
  readonly transactions: TransactionRunner<TransactionAttempt>;
  readonly arbitration: LeaseArbiter;
  readonly sagaMeter: EngineMetrics['sagas'];
  readonly pins: SnapshotPins;
  #failure: ThemisError | null = null;

  constructor(deps: StoreDeps) {
    this.#deps = deps;
    this.#committer = deps.committer;
    this.#count = deps.metrics.operations;
    this.sagaMeter = deps.metrics.sagas;
    this.pins = deps.pins;
    this.horizon = new ReadHorizon(deps);
    this.#versions = new VersionReads(deps, this.horizon);
    this.feed = new StoreChanges(deps);
    this.watches = new Watches(
      logsOfOne({
        storeId: deps.storeId,
        timers: deps.backend.timers,
        hold: () => deps.backend.hold(),
        feed: async () => this.feed,
        records: {
          get: async (key) => {
            const record = await deps.reader.get(key, this.committedIndex);
            return record instanceof Uint8Array ? record : undefined;
          },
          put: async (key, value) => deps.writer.write([{ type: 'put', key, value }]),
        },
        versionAt: (snapshot) => snapshot ?? this.committedIndex,
      }),
    );
    this.transactionShard = new StoreShard(this, deps);
    const shards: TransactionShards = {
      shardOf: () => 0,
      shardOfRange: () => 0,
      open: () => this.transactionShard,
      write: (_, shard, operations, check) => shard.writeChecked(operations, check),
    };
    const { conflicted } = deps.metrics.transactions.percolator;
    const attempts = localAttempts(shards);
    const groups = new ResultGroups(deps.backend.endOfTurn);
    const { clock, timers } = deps.backend.callTiming ?? deps.backend;
    const runner = { ...deps.backend, clock, timers };
    this.transactions = new TransactionRunner({ ...runner, attempts, conflicted, groups });
    const { transactions } = this;
    const floorRecordOf = () => this.get(versionFloorKey);
    this.arbitration = new LeaseArbiter({
      transactions,
      clock,
      timers,
      termOf: deps.isShared === true ? () => this.transactionShard.term() : null,
      floorRecordOf,
    });
    deps.log.listener = {
      committed: (index, position) => {
        this.feed.committed(index, position);
        deps.state.commit(position, index);
        this.#committer.committed(index);
        deps.checkpoint.committed();
      },
      failed: (error) => this.#fail(error),
    };
    deps.state.onStalled = () => this.#committer.roomFreed();
    deps.state.listener = {
      applied: (index, position) => {
        deps.reader.applied(index);
        deps.pending.release(index);
        deps.log.release(position);
        this.#committer.roomFreed();
      },
      unreferenced: (blobs) => deps.blobs.unreferenced(blobs),
      failed: (error) => this.#fail(error),
    };
  }

  get order(): OrderedWrites {
    return this.#deps.writer.order;
  }

  put(key: Uint8Array, value: Uint8Array, hooks?: WriteHooks): Promise<void> {
    this.#count.put.inc();
    try {
      return this.#deps.writer.put(key, value, hooks);
    } catch (error) {
      throw this.#counted(error);
    }
  }

  delete(key: Uint8Array, hooks?: WriteHooks): Promise<void> {
    this.#count.delete.inc();
    try {
      return this.#deps.writer.delete(key, hooks);
    } catch (error) {
      throw this.#counted(error);
    }
  }

  write(operations: readonly WriteOperation[], hooks?: WriteHooks): Promise<void> {
    this.#count.batch.inc();
    try {
      return this.#deps.writer.write(operations, hooks);
    } catch (error) {
      throw this.#counted(error);
    }
  }

  /**
   * Writes an atomic batch that is built for its log index. An error of `operationsAt` is thrown or
   * rejects the promise. All values stay inline.
   */
  writeAt(operationsAt: OperationsAt): Promise<void> {
    this.#count.batch.inc();
    try {
      return this.#committer.writeAt(operationsAt);
    } catch (error) {
      throw this.#counted(error);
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

  /**
   * Deletes up to `limit` keys that a range has at the call, in bounded batches. Each batch is
   * atomic, the whole is not. Later writes are kept.
   */
  clear(range: KeyRange, limit: number, version?: number, beforeSend?: () => void): Promise<void> {
    this.#count.clear.inc();
    return this.order.clear({ range, limit, snapshot: version, beforeSend }, (marked) => {
      const clear = async (): Promise<number> => {
        const marking = this.mark();
        // The committer keeps later writes after the mark. A limit must not count their keys.
        if (limit === Number.POSITIVE_INFINITY) marked();
        const markedAt = await marking;
        const cursor = this.#versions.cursor(range, version ?? this.committedIndex);
        if (limit !== Number.POSITIVE_INFINITY) marked();
        return clearEntries(this.#deps, cursor, markedAt, limit);
      };
      const cleared = recordedClear(this.#deps.backend, { shard: null, what: range }, clear);
      return cleared.then(() => undefined);
    });
  }

  /** Writes an empty command; its index separates earlier writes from later ones. */
  async mark(): Promise<number> {
    let markedAt = 0;
    let written: Promise<void>;
    try {
      written = this.#committer.writeAt((index) => {
        markedAt = index;
        return [];
      });
    } catch (error) {
      throw this.#counted(error);
    }
    await written;
    return markedAt;
  }

  /** Deletes keys that were not written after version `upTo`; resolves with their number. */
  clearUpTo(what: KeyRange | readonly Uint8Array[], upTo: number): Promise<number> {
    if (isList(what)) return deleteOlder(this.#deps, what, upTo);
    const cursor = this.#versions.cursor(what, this.#deps.log.committedIndex);
    return clearEntries(this.#deps, cursor, upTo, Number.POSITIVE_INFINITY);
  }

  getSync(key: Uint8Array, version = this.#deps.log.committedIndex): Buffer | undefined {
    this.#count.get.inc();
    const value = this.#deps.reader.getSync(key, version);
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
    const found = this.#deps.reader.get(key, version, hasExpired);
    const value = found instanceof Promise ? await found : found;
    return value instanceof BlobReference ? this.#versions.readLarge(key, version, value) : value;
  }

  getString(key: Uint8Array): EncodedValue | Promise<EncodedValue> {
    if (this.#mayWait(undefined)) return this.get(new Uint8Array(key));
    const version = this.committedIndex;
    this.#count.get.inc();
    const found = this.#deps.reader.getString(key, version);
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
    return value instanceof BlobReference ? this.#versions.readLarge(key, version, value) : value;
  }

  /** Reads a small internal record, without counting the read in the metrics. */
  async getRecord(key: Uint8Array): Promise<Buffer | undefined> {
    const value = await this.#deps.reader.get(key, this.#deps.log.committedIndex);
    return isInline(value) ? value : undefined;
  }

  putStream(key: Uint8Array, source: StreamSource, expiresMs?: StreamExpiry): Promise<void> {
    this.#count.put.inc();
    return this.#deps.writer.putStream(key, source, expiresMs, this);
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
    yield* this.#versions.stream(key, range, version ?? this.horizon.version);
  }

  /** The size and layout of a value; undefined if the key has none. */
  async stat(key: Uint8Array): Promise<ValueStat | undefined> {
    const value = await this.#stored(key);
    if (value === undefined) return undefined;
    if (value instanceof BlobReference) return this.#deps.blobs.stat(value);
    return { bytes: value.length, large: null };
  }

  get space(): StoreSpace {
    return this.#deps.space;
  }

  /** The devices of large values. */
  get blobs(): BlobSource {
    return this.#deps.blobs;
  }

  /** Does not read a large value from its devices. */
  async has(key: Uint8Array, at?: number): Promise<boolean> {
    return (await this.#stored(key, at)) !== undefined;
  }

  #stored(key: Uint8Array, at?: number, hasExpired?: HasExpired): ValueOrPromise {
    if (this.#mayWait(at))
      return this.horizon.read([key], async (...when) => this.#stored(key, ...when));
    this.#count.get.inc();
    return this.#deps.reader.get(key, at ?? this.committedIndex, hasExpired);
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
    const values = await this.#deps.reader.getMany(keys, version, hasExpired);
    if (values.every(isInline)) return values;
    const whole = values.map((value) => (isInline(value) ? value : undefined));
    await inLanes(keys.length, limits.getManyBlobsAtOnce, async (place) => {
      const value = values[place];
      const key = must(keys[place], 'a value for each key');
      if (value instanceof BlobReference)
        whole[place] = await this.#versions.readLarge(key, version, value);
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
    const values = await this.#deps.reader.getMany(keys, at ?? this.committedIndex, hasExpired);
    return values.map((value) => value !== undefined);
  }

  /** Reads a large value that a cursor has returned by reference. */
  async whole(reference: BlobReference): Promise<Buffer> {
    try {
      return await this.#deps.blobs.read(reference);
    } catch (error) {
      throw this.#counted(error);
    }
  }

  /**
   * A cursor at the horizon, or at a snapshot's version. It waits until the state has applied that
   * version, and pins it meanwhile.
   */
  iterate(
    range: KeyRange,
    at?: number,
    hasExpired?: HasExpired,
    unchangedSince?: number,
  ): StoreCursor {
    const version = at ?? this.horizon.version;
    if (at === undefined && version > this.committedIndex) {
      const release = this.#versions.hold(version);
      const readable = this.horizon.whenReadable(version);
      const opened = readable.then((committed) => this.iterate(range, committed, hasExpired));
      return new WaitingCursor(opened.finally(release));
    }
    this.#count.scan.inc();
    return this.#versions.iterate(range, version, hasExpired, unchangedSince);
  }

  /** Pins a version until it is released. The default is committed, as `getSync` cannot wait. */
  acquireSnapshot(version = this.#deps.log.committedIndex): number {
    this.#count.snapshot.inc();
    this.#versions.hold(version);
    return version;
  }

  releaseSnapshot(version: number): void {
    this.#deps.liveSnapshots.release(version);
  }

  async takeSnapshot(): Promise<void> {
    const { state, checkpoint, dropHistory } = this.#deps;
    await state.unlessStalled(checkpoint.take().then(dropHistory)).catch((error: unknown) => {
      // Counted as an error, but not against the service level objectives.
      this.#deps.metrics.countError(codeOf(error) ?? 'other');
      throw error;
    });
  }

  get archive(): ArchiveBinding {
    return this.#deps.observation.archive;
  }

  status(): StoreStatus {
    return this.#deps.observation.status();
  }

  metrics(): Promise<string> {
    return this.#measured.metricsText();
  }

  scrape(): Promise<Scrape> {
    return this.#measured.scrape();
  }

  observe(question: SloQuestion): Promise<Measurements> {
    return this.#measured.monitor.observe(question);
  }

  get calls(): CallMeter | undefined {
    return this.#deps.measured?.monitor.calls;
  }

  get #measured(): Metrics {
    return must(this.#deps.measured, 'a replica is measured with its node');
  }

  async events(query: EventQuery): Promise<ThemisEvent[]> {
    return selectEvents(this.#deps.backend.events.all, query);
  }

  health(): Health {
    return healthOf(this.#deps, this.#failure);
  }

  /** Settles proposed writes and releases the folder. Unapplied records stay in the log. */
  async close(): Promise<void> {
    const { writer, blobs, checkpoint, expiries, state, endLog, shutDown } = this.#deps;
    if (this.archive.running !== null) await this.archive.running.close();
    expiries.stop();
    this.#deps.audit.close();
    this.watches.close();
    this.feed.close();
    this.arbitration.close();
    this.transactions.close();
    await state.stopWaiting();
    await writer.close();
    await blobs.close();
    this.#committer.close();
    await checkpoint.close();
    try {
      await endLog();
      await this.#committer.answered();
    } finally {
      await shutDown();
    }
  }

  /** Counts an error in the metrics and returns it. */
  #counted(error: unknown): unknown {
    this.#deps.metrics.countFailure(error);
    return error;
  }

  #fail(error: unknown): void {
    this.#failure ??= this.#committer.fail(error);
  }
}

function isInline(value: StoredValue | undefined): value is Buffer | undefined {
  return !(value instanceof BlobReference);
}

function isList(what: object): what is readonly Uint8Array[] {
  return Array.isArray(what);
}

/** `failure`: the error that ended the log or the state, or null. */
function healthOf(deps: StoreDeps, failure: ThemisError | null): Health {
  const findings: string[] = [];
  if (failure !== null) findings.push(failure.message);
  const { isVolatile = false } = deps.backend;
  const threads = isVolatile ? null : whyNoThreads();
  if (threads !== null) findings.push(threads);
  const { interruption } = deps.state;
  if (interruption !== null) findings.push(interruption.message);
  const checkpoint = deps.checkpoint.failure;
  if (checkpoint !== null) findings.push(`The last snapshot failed: ${checkpoint.message}`);
  const isFull = deps.observation.spaceLevel > spaceLevels.ok;
  if (isFull)
    findings.push('The drive is full, and puts are refused. Delete entries, or free space.');
  const { lastRebuild, recovery, kernel } = deps.observation.status();
  if (lastRebuild) findings.push(`The state was rebuilt: ${lastRebuild.why.replace(/\.?$/, '.')}`);
  findings.push(...deps.audit.findings, ...recovery.damages, ...deps.observation.archive.findings);
  const { devices, reports: values, garbageFailure } = deps.blobs;
  if (garbageFailure !== null) {
    findings.push(`Deleted values still take space on the devices: ${garbageFailure.message}`);
  }
  const caveats = isVolatile
    ? [inMemoryOnly]
    : caveatsOf(kernel.name, 'This store', lacksLevelDb(kernel.name));
  if (deps.blobs.isReadOnly === true && values.length > 0) caveats.push(neverSurveyed);
  const isFailed =
    failure !== null || isFull || deps.checkpoint.conditions.plan.verdict === 'failed';
  return judge({
    kind: 'single',
    isFailed,
    findings,
    caveats,
    devices,
    values,
    audit: deps.audit.progress,
  });
}

/**
 * Reads that outlast the version at which they began: cursors, streams and large values. Each pins
 * its version, or retries at a newer one.
 */
class VersionReads {
  readonly #deps: StoreDeps;
  readonly #horizon: ReadHorizon;

  constructor(deps: StoreDeps, horizon: ReadHorizon) {
    this.#deps = deps;
    this.#horizon = horizon;
  }

  /**
   * A cursor whose large values stay readable until it is closed. If the range has no write after
   * `unchangedSince`, the state need not have applied more than that.
   */
  iterate(
    range: KeyRange,
    version: number,
    hasExpired?: HasExpired,
    unchangedSince = version,
  ): StoreCursor {
    if (!this.#deps.blobs.inUse) return this.cursor(range, version, hasExpired, unchangedSince);
    // A large value is read when the cursor returns it, and must not be deleted before.
    const release = this.hold(version);
    try {
      return new HoldingCursor(this.cursor(range, version, hasExpired, unchangedSince), release);
    } catch (error) {
      release();
      throw error;
    }
  }

  /** Throws THEMIS_KEY_NOT_FOUND. */
  async *stream(
    key: Uint8Array,
    range: ByteRange,
    version: number,
  ): AsyncGenerator<Buffer, void, undefined> {
    const { reader, blobs } = this.#deps;
    const release = this.hold(version);
    try {
      const value = await reader.get(key, await this.#horizon.whenReadable(version));
      if (value === undefined) throw notFound(key);
      if (value instanceof BlobReference) yield* chunksOfKey(key, blobs.readStream(value, range));
      else yield value.subarray(range.start, range.end);
    } catch (error) {
      throw this.#counted(error);
    } finally {
      release();
    }
  }

  /**
   * Reads a large value. If it was replaced and deleted before its bytes were read, returns the
   * key's current value.
   */
  async readLarge(
    key: Uint8Array,
    version: number,
    reference: BlobReference,
  ): Promise<Buffer | undefined> {
    const { blobs, reader, liveSnapshots, log } = this.#deps;
    let value: StoredValue | undefined = reference;
    while (value instanceof BlobReference) {
      try {
        return await blobs.read(value);
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_BLOB_LOST')) throw this.#counted(error);
        const now = liveSnapshots.holds(version) ? version : log.committedIndex;
        const { blob } = value;
        value = await reader.get(key, now);
        if (value instanceof BlobReference && value.blob === blob) {
          throw this.#counted(namingKey(key, error));
        }
      }
    }
    return value;
  }

  /** Pins a version; the returned function releases it and is idempotent. */
  hold(version: number): () => void {
    try {
      this.#deps.liveSnapshots.acquire(version);
    } catch (error) {
      throw this.#counted(error);
    }
    let isHeld = true;
    return () => {
      if (isHeld) this.#deps.liveSnapshots.release(version);
      isHeld = false;
    };
  }

  cursor(range: KeyRange, version: number, hasExpired?: HasExpired, needed = version): StoreCursor {
    const { state, reader, liveSnapshots, metrics } = this.#deps;
    try {
      if (state.appliedIndex >= needed) return reader.iterate(range, version, hasExpired);
      liveSnapshots.acquire(version);
    } catch (error) {
      throw this.#counted(error);
    }
    const opened = state.tryToApply(needed).then((isApplied) => {
      if (isApplied) return reader.iterate(range, version, hasExpired);
      return reader.iteratePending(range, version, hasExpired);
    });
    const released = opened.finally(() => liveSnapshots.release(version));
    return new WaitingCursor(released, metrics.countFailure);
  }

  #counted(error: unknown): unknown {
    this.#deps.metrics.countFailure(error);
    return error;
  }
}
