/**
 * A store over the shards of a cluster, wherever their nodes are: keys are spread over shards by
 * their slots, and the leader of a shard answers for it. Reads are linearizable key by key; a scan
 * merges the shards, each at one version; a batch is atomic within one shard.
 */
import { groupBy, isThemisError, must, ThemisError } from '../base/index.js';
import type { ByteRange } from '../blob/index.js';
import { limits } from '../config/index.js';
import type { Clock } from '../io/index.js';
import type { Kernel } from '../kernel/index.js';
import { type SlotMap, slotOf } from '../metadata/index.js';
import { type SagaMeter, silentSagaMeter } from '../saga/index.js';
import {
  type BlobSource,
  type ChangeFeed,
  noDevices,
  notFound,
  type PublicStore,
  SnapshotLeases,
  type StoreSpace,
  type StreamSource,
  type ValueStat,
  ValueWriter,
  Watches,
  type WriteOperation,
} from '../shard/index.js';
import { BlobReference, type KeyRange, readBy, type StoreCursor } from '../state/index.js';
import { MergedCursor, type TransactionPeer, type Transactions } from '../transaction/index.js';
import { FollowedSlots, type SlotSource } from './followed-slots.js';
import { RoutedChanges } from './routed-changes.js';
import { type ClearedShards, clearRange, clearScanned } from './routed-clear.js';
import { routedCommits, unfinishedAt } from './routed-commits.js';
import { RoutedRepair } from './routed-repair.js';
import { RoutedSnapshots } from './routed-snapshots.js';
import { spaceOf } from './routed-space.js';
import { type Connected, routedTransactions, writeOver } from './routed-transactions.js';
import { RoutedValues, unnamedAt, wholeOf } from './routed-values.js';
import type { ShardLeader } from './shard-leader.js';
import { type Route, type RouteDeps, routeOf } from './shard-route.js';
import { type ScannedShards, ShardsCursor } from './shards-cursor.js';
import { slotOfRange } from './slot-of-range.js';
import { WaitingBatches } from './waiting-batches.js';

export interface RoutedStoreDeps extends RouteDeps {
  readonly kernel: Kernel;
  readonly clock: Clock;
  /** Hexadecimal. */
  readonly clusterId: string;
  readonly source: SlotSource;
  /** Set when transactions must call leaders over connections; absent when all nodes are local. */
  readonly connected?: Connected;
  /** Reads that need not see the newest writes. Null: the leader of a shard answers all. */
  readonly readNear?: ReadNear | null;
  /** Absent where remote nodes grant them. */
  readonly leases?: SnapshotLeases;
  /** Absent where no sagas run. */
  readonly sagaMeter?: SagaMeter;
  /** See TransactionRunnerDeps. */
  readonly conflicted?: () => void;
}

type ReadNear = (
  leader: ShardLeader,
  keys: readonly Uint8Array[],
) => Promise<(Buffer | undefined)[]>;

const newest = { kind: 'newest' } as const;

/** The stores built on this one get the remaining methods from their nodes. */
type Routed = Omit<PublicStore, 'status' | 'health' | 'metrics' | 'takeSnapshot'>;

export class RoutedStore implements Routed {
  readonly #deps: RoutedStoreDeps;
  readonly #routes = new Map<number, Route>();
  readonly #values: RoutedValues;
  readonly #repair: RoutedRepair;
  readonly #writer: ValueWriter;
  readonly #batches = new WaitingBatches();
  readonly #snapshots = new RoutedSnapshots();
  readonly #followed: FollowedSlots;
  readonly #changes: RoutedChanges;
  readonly watches: Watches;
  /** Runs transactions, each within one shard. */
  readonly transactions: Transactions;
  readonly unfinished = unfinishedAt(() => this.leaders);
  readonly sagaMeter: SagaMeter;
  readonly leases: SnapshotLeases;

  constructor(deps: RoutedStoreDeps) {
    this.#deps = deps;
    this.leases = deps.leases ?? new SnapshotLeases({ ...deps, secondsMax: 0 });
    this.sagaMeter = deps.sagaMeter ?? silentSagaMeter;
    const { timers, hold, source, connected } = deps;
    const transactions = routedTransactions({
      timers,
      hold,
      connected,
      conflicted: deps.conflicted,
      shardOf: (key) => this.#shardOf(key),
      shardOfRange: (range) => this.#shardOfRange(range),
      all: () => this.#slots.shards,
      routeTo: (shard) => this.routeTo(shard),
    });
    this.transactions = {
      // A shard that has given slots away begins no transaction, and prepares none.
      run: (work, budget) => {
        const run = () => this.#followed.call(() => transactions.run(work, budget));
        return this.#changes.starts.gate()?.then(run) ?? run();
      },
      close: () => transactions.close(),
    };
    this.#followed = new FollowedSlots({
      source,
      timers,
      policy: deps.policy,
      found: (shard) => this.routeTo(shard).leader.whenFound(),
      writerOf: (shard) => this.#routes.get(shard)?.writer,
      write: (operations) => this.#writeMoved(operations),
    });
    this.#changes = new RoutedChanges({
      ...deps,
      followed: this.#followed,
      snapshots: this.#snapshots,
      leaderOf: (shard) => this.routeTo(shard).leader,
      isRemote: connected !== undefined,
    });
    this.watches = new Watches(this.#changes);
    const leaderOf = (key: Uint8Array) => this.routeTo(this.#shardOf(key)).leader;
    this.#values = new RoutedValues(leaderOf);
    this.#repair = new RoutedRepair({ clock: deps.clock, leaders: () => this.leaders, leaderOf });
    this.#writer = new ValueWriter({
      committer: {
        put: (key, value) => this.#write([{ type: 'put', key, value }]),
        delete: (key) => this.#write([{ type: 'del', key }]),
        write: (operations) => this.#write(operations),
        openWriters: 0,
        allProposed: async () => undefined,
      },
      blobs: this.#values,
      timers,
      inlineBytesMax: limits.clusterInlineBytesMax,
      rejected: () => undefined,
    });
  }

  /** Resolves when every shard has a leader. */
  async whenServed(): Promise<void> {
    await Promise.all(this.leaders.map((leader) => leader.whenFound()));
  }

  put(key: Uint8Array, value: Uint8Array): Promise<void> {
    return this.#writer.put(key, value);
  }

  delete(key: Uint8Array): Promise<void> {
    return this.#writer.delete(key);
  }

  write(operations: readonly WriteOperation[]): Promise<void> {
    if (operations.length === 0) return Promise.resolve();
    const shards = this.#shardsOf(operations);
    if (shards.size < 2) return this.#writer.write(operations);
    const number = this.#batches.called();
    return this.#writer.writeInTurn(operations, (own) => {
      const writers = Array.from(shards, (shard) => this.routeTo(shard).writer);
      const write = () => writeOver(this.transactions, writers, own);
      return this.#batches.run({ number, shards }, write);
    });
  }

  afterWrites(keys: readonly Uint8Array[], write: () => Promise<void>): Promise<void> {
    const slots = this.#slots;
    return this.#writer.afterWrites(keys, async () => {
      const shards = new Set(keys.map((key) => this.#shardOf(key)));
      await Promise.all(Array.from(shards, (shard) => this.routeTo(shard).writer.whenEnded()));
      // A new slot map hands writes over to other shards.
      await (this.#slots === slots ? write() : this.afterWrites(keys, write));
    });
  }

  putStream(key: Uint8Array, source: StreamSource, expiresMs?: number): Promise<void> {
    return this.#writer.putStream(key, source, expiresMs);
  }

  /** Must not delete later writes of others, so the router does not repeat it when slots move. */
  clear(range: KeyRange, limit: number, snapshot?: number): Promise<void> {
    return this.#writer.clear(range, limit, (marked) => {
      const shards: ClearedShards = {
        all: () => this.#all(),
        routeTo: (shard) => this.routeTo(shard),
        shardOf: (key) => this.#shardOf(key),
        iterate: () => this.iterate(range, snapshot),
        marked,
      };
      const isWholeRange = limit === Number.POSITIVE_INFINITY && snapshot === undefined;
      const clear = () => (isWholeRange ? clearRange(shards, range) : clearScanned(shards, limit));
      return this.#followed.call(clear, this.#slots);
    });
  }

  /** Reads at the last known leader, without confirming its leadership. */
  getSync(key: Uint8Array, snapshot?: number): Buffer | undefined {
    const shard = this.#shardOf(key, snapshot);
    if (snapshot !== undefined) return this.#snapshots.shardOf(snapshot, shard).getSync(key);
    const { leader } = this.routeTo(shard);
    return this.#followed.callNow(() => leader.callNow((service) => service.getSync(key, null)));
  }

  async get(key: Uint8Array, snapshot?: number): Promise<Buffer | undefined> {
    const read = () => this.#read(this.#shardOf(key, snapshot), [key], snapshot);
    const [value] = await this.#followed.call(read, this.#slotsAt(snapshot));
    return value;
  }

  async has(key: Uint8Array, snapshot?: number): Promise<boolean> {
    return (await this.get(key, snapshot)) !== undefined;
  }

  getMany(keys: readonly Uint8Array[], snapshot?: number): Promise<(Buffer | undefined)[]> {
    return this.#followed.call(async () => {
      const values: (Buffer | undefined)[] = new Array(keys.length).fill(undefined);
      const reads = [...this.#byShard(keys, snapshot)].map(async ([shard, places]) => {
        const wanted = places.map((at) => keys[at] as Uint8Array);
        const found = await this.#read(shard, wanted, snapshot);
        for (const [i, at] of places.entries()) values[at] = found[i];
      });
      await Promise.all(reads);
      return values;
    }, this.#slotsAt(snapshot));
  }

  async hasMany(keys: readonly Uint8Array[], snapshot?: number): Promise<boolean[]> {
    return (await this.getMany(keys, snapshot)).map((value) => value !== undefined);
  }

  async *getStream(
    key: Uint8Array,
    range: ByteRange,
    snapshot?: number,
  ): AsyncGenerator<Buffer, void, undefined> {
    const { leader } = this.routeTo(this.#shardOf(key));
    // The open cursor keeps its value from being deleted.
    const cursor = this.iterate({ gte: key, lte: key }, snapshot);
    try {
      const [entry] = await cursor.nextv(1);
      if (entry === undefined) throw notFound(key);
      const [, value] = entry;
      if (value instanceof BlobReference) yield* this.#values.read(leader, value.manifest, range);
      else yield value.subarray(range.start, range.end);
    } catch (error) {
      // An expired cursor no longer protects the value: report the expiry instead.
      if (isThemisError(error, 'THEMIS_BLOB_LOST')) await cursor.nextv(1);
      throw error;
    } finally {
      await cursor.close();
    }
  }

  stat(key: Uint8Array): Promise<ValueStat | undefined> {
    return this.#followed.call(() => {
      return this.routeTo(this.#shardOf(key)).leader.read((service) => service.stat(key));
    });
  }

  /** Sums over the shards, as their leaders keep them. */
  get space(): StoreSpace {
    return spaceOf(this.leaders);
  }

  get leaders(): ShardLeader[] {
    return this.#all().map(({ leader }) => leader);
  }

  get blobs(): BlobSource {
    return {
      ...noDevices,
      inUse: true,
      readStream: (reference, range) => this.#readValue(reference, range),
      repair: (request, onChange) => this.#repair.run(request, onChange),
    };
  }

  whole(reference: BlobReference): Promise<Buffer> {
    return wholeOf(this.#readValue(reference, {}));
  }

  /** Any node reads any value. */
  #readValue({ manifest }: BlobReference, range: ByteRange): AsyncGenerator<Buffer> {
    const leader = must(this.leaders[0], 'a cluster has shards');
    return this.#values.read(leader, manifest, range);
  }

  iterate(range: KeyRange, snapshot?: number): StoreCursor {
    if (snapshot === undefined) return new ShardsCursor(() => this.#scanned(range), range);
    // A snapshot that was closed is refused by the iterator itself.
    const held = this.#snapshots.allOf(snapshot);
    if (held.length === 0) return new MergedCursor([], false);
    const only = this.#shardOfRange(range, snapshot);
    const slots = this.#slotsAt(snapshot);
    const cursors = held
      .filter(({ group }) => only === null || group === only)
      .map((shard) => shard.iterate(range));
    const cursor = new MergedCursor(cursors, range.reverse === true);
    return readBy(cursor, (count) => this.#followed.call(() => cursor.nextv(count), slots));
  }

  /** A number that stands for one version of each shard. */
  acquireSnapshot(): number {
    return this.#followed.callNow(() => this.#snapshots.acquire(this.leaders, this.#slots));
  }

  releaseSnapshot(snapshot: number): void {
    this.#snapshots.release(snapshot);
  }

  /** Those of the large values that no shard names. */
  unnamed(values: readonly number[]): Promise<readonly number[]> {
    return this.#followed.call(() => unnamedAt(this.leaders, values));
  }

  changes(range: KeyRange): Promise<ChangeFeed> {
    return this.#changes.onlyFeed(range);
  }

  /** A shard as a peer in transactions. */
  peerOf(shard: number): TransactionPeer {
    return routedCommits(this.routeTo(shard).leader);
  }

  /** Unlike `close`, waits for leaders: as long as each write does. */
  async drain(): Promise<void> {
    const slots = this.#slots;
    await this.#writer.close();
    await Promise.all(Array.from(this.#routes.values(), ({ writer }) => writer.whenEnded()));
    if (this.#slots !== slots) await this.drain();
  }

  /** Waits for the answers to pending writes, as far as there are leaders. */
  async close(): Promise<void> {
    this.watches.close();
    this.transactions.close();
    await this.#writer.close();
    const routes = [...this.#routes.values()];
    await Promise.all(routes.map(({ writer }) => writer.answered()));
    await this.#followed.close();
    for (const { leader, writer } of routes) {
      writer.close();
      leader.close();
    }
  }

  #shardsOf(operations: readonly WriteOperation[]): ReadonlySet<number> {
    const { only } = this.#slots;
    if (only !== null) return new Set([only]);
    return new Set(operations.map(({ key }) => this.#shardOf(key)));
  }

  #write(operations: readonly WriteOperation[]): Promise<void> {
    const [first, ...others] = operations;
    const shard = this.#shardOf(must(first, 'a write has an operation').key);
    if (others.some(({ key }) => this.#shardOf(key) !== shard)) throw movedApart();
    return this.routeTo(shard).writer.write(operations);
  }

  /** A write that its shard refused, because it does not own the keys any more. */
  #writeMoved(operations: readonly WriteOperation[]): Promise<void> {
    if (this.#shardsOf(operations).size < 2) return this.#write(operations);
    // Staged fragments are kept for one leader only, so they cannot span shards.
    if (operations.some(({ type }) => type === 'blob')) throw movedApart();
    return this.write(operations);
  }

  async #read(
    shard: number,
    keys: readonly Uint8Array[],
    snapshot: number | undefined,
  ): Promise<(Buffer | undefined)[]> {
    try {
      return await this.#readAtOnce(shard, keys, snapshot);
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_VALUE_TOO_LARGE')) throw error;
    }
    const values: (Buffer | undefined)[] = [];
    for (const key of keys) values.push(await this.#readLong(key, snapshot));
    return values;
  }

  /** Values that are too long for one answer come in chunks. */
  async #readLong(key: Uint8Array, snapshot: number | undefined): Promise<Buffer | undefined> {
    try {
      return await wholeOf(this.getStream(key, {}, snapshot));
    } catch (error) {
      if (isThemisError(error, 'THEMIS_KEY_NOT_FOUND')) return undefined;
      throw error;
    }
  }

  #readAtOnce(
    shard: number,
    keys: readonly Uint8Array[],
    snapshot: number | undefined,
  ): Promise<(Buffer | undefined)[]> {
    if (snapshot !== undefined) return this.#snapshots.shardOf(snapshot, shard).getMany(keys);
    const { leader } = this.routeTo(shard);
    const { readNear = null } = this.#deps;
    if (readNear !== null) return readNear(leader, keys);
    return leader.read((service) => service.getMany(keys, newest));
  }

  /** The route to a shard, whether or not the slot map names it. */
  routeTo(shard: number): Route {
    let route = this.#routes.get(shard);
    if (route === undefined) {
      route = routeOf(shard, this.#deps, {
        // The caller of the write gets the error.
        moved: () => void this.#followed.moved(shard).catch(() => undefined),
        gate: () => this.#changes.starts.gate(shard),
      });
      this.#routes.set(shard, route);
    }
    return route;
  }

  /** Routes to all shards that own keys. */
  #all(): Route[] {
    return this.#slots.shards.map((shard) => this.routeTo(shard));
  }

  get #slots(): SlotMap {
    return this.#followed.current;
  }

  #slotsAt(snapshot?: number): SlotMap | null {
    return snapshot === undefined ? null : this.#snapshots.slotsOf(snapshot);
  }

  #shardOf(key: Uint8Array, snapshot?: number): number {
    const slots = this.#slotsAt(snapshot) ?? this.#slots;
    return slots.only ?? slots.ownerOf(slotOf(key, this.#deps.kernel));
  }

  /** The one shard of all keys of a range, or null: see `slotOfRange`. */
  #shardOfRange(range: Parameters<typeof slotOfRange>[0], snapshot?: number): number | null {
    const slots = this.#slotsAt(snapshot) ?? this.#slots;
    if (slots.only !== null) return slots.only;
    const slot = slotOfRange(range, this.#deps.kernel);
    return slot === null ? null : slots.ownerOf(slot);
  }

  #scanned(range: KeyRange): ScannedShards {
    const slots = this.#slots;
    const only = this.#shardOfRange(range);
    const all = this.leaders;
    const leaders = only === null ? all : [this.routeTo(only).leader];
    return { leaders, all, moved: () => this.#followed.follow(slots) };
  }

  /** Indexes into `keys`, by shard. */
  #byShard(keys: readonly Uint8Array[], snapshot?: number): Map<number, number[]> {
    return groupBy(keys.keys(), (at) => this.#shardOf(keys[at] as Uint8Array, snapshot));
  }
}

function movedApart(): ThemisError {
  const message =
    'The keys of the batch came to several shards while it was written. Write it again.';
  return new ThemisError('THEMIS_BATCH_ACROSS_SHARDS', message);
}
