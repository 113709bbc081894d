/**
 * A store over the shards of a cluster, wherever their nodes are: keys are spread over shards by
 * their slots, and the leader of a shard answers for it. Writes of several shards are transactions,
 * and scans and snapshots read cuts.
 */

import type { SlotMap } from '../../protocols/metadata/index.ts';
import { KeyShards, slotOf } from '../../protocols/metadata/index.ts';
import { type SagaMeter, silentSagaMeter } from '../../protocols/saga/index.ts';
import type {
  TransactionPeer,
  TransactionRunner,
  Transactions,
  UnfinishedTransactions,
} from '../../protocols/transaction/index.ts';
import type { KeyRange } from '../../runtime/base/index.ts';
import {
  harmless,
  isLeaderLost,
  isThemisError,
  must,
  ThemisError,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import type { CallMeter } from '../../runtime/slo/index.ts';
import { type ByteRange, namingKey, type UploadDeps } from '../../storage/blob/index.ts';
import {
  BlobReference,
  type EntryVisitor,
  isJoinQuery,
  type StateQuery,
  type StoreCursor,
  versionFloorKey,
} from '../../storage/state/index.ts';
import type {
  BlobSource,
  DataStore,
  KeyEntry,
  NodeCoordinator,
  RemoteClock,
  ServedLeaders,
  ShardMarks,
  ShardService,
  SnapshotUse,
  StoreRouter,
  StoreSpace,
  ValueLayout,
} from '../../store/contract/index.ts';
import { SnapshotPins } from '../../store/scans/index.ts';
import { noDevices, ValueWriter } from '../../store/values/index.ts';
import { type ChangeFeed, Watches } from '../../store/watch/index.ts';
import {
  CommandRunner,
  type Commands,
  copyOf,
  keysOf,
  notFound,
  type OrderedWrites,
  type SendSteps,
  type StreamSource,
  type StreamTerms,
  someVersion,
  stepBytes,
  type WriteHooks,
  type WriteLimits,
  type WriteOperation,
} from '../../store/writes/index.ts';
import type { RouterForm } from './cuts/cut-taker.ts';
import { RoutedCuts } from './cuts/routed-cuts.ts';
import { readByShard } from './cuts/shards-cut.ts';
import { ReadDeadlines } from './reads/read-deadlines.ts';
import { RoutedJoins } from './reads/routed-joins.ts';
import { SilentShards } from './reads/silent-shards.ts';
import { WitnessedReads } from './reads/witnessed-reads.ts';
import { type ClearedShards, clearOverShards, commitClearRecords } from './routed-clear.ts';
import { RoutedLeases } from './routed-leases.ts';
import { type ReadNear, RoutedReads } from './routed-reads.ts';
import { unfinishedAt } from './routes/routed-commits.ts';
import type { ShardLeader } from './routes/shard-leader.ts';
import { type Route, type RouteDeps, type RoutedShards, routeOf } from './routes/shard-route.ts';
import { FollowedSlots, type SlotSource } from './slots/followed-slots.ts';
import { coordinate, ownReplica, timedCommit } from './transactions/coordinated-commit.ts';
import { MergedCommands } from './transactions/merged-commands.ts';
import { RecentCommits } from './transactions/recent-commits.ts';
import {
  embeddedLeaders,
  routedTransactions,
  writeBlind,
} from './transactions/routed-transactions.ts';
import { WaitingBatches } from './transactions/waiting-batches.ts';
import { RoutedRepair } from './values/routed-repair.ts';
import { RoutedValues, unnamedAt, wholeOf } from './values/routed-values.ts';
import { RoutedChanges } from './watch/routed-changes.ts';

export interface RoutedStoreDeps extends RouteDeps, UploadDeps {
  readonly kernel: Kernel;
  readonly clock: Clock;
  /** In a client: the clock of the nodes. */
  readonly expiryClock?: RemoteClock;
  /** Hexadecimal. */
  readonly clusterId: string;
  readonly source: SlotSource;
  readonly form: RouterForm;
  /** Reads that need not see the newest writes. Null: the leader of a shard answers all. */
  readonly readNear?: ReadNear | null;
  /** Absent where remote nodes grant them. */
  readonly pins?: SnapshotPins;
  /** Absent where no sagas run. */
  readonly sagaMeter?: SagaMeter;
  /** Times the commits that a node coordinates. */
  readonly commitCalls?: CallMeter;
  /** At a node with an archive. */
  readonly writeLimits?: WriteLimits | undefined;
  readonly inlineBytesMax?: number | undefined;
  readonly conflicted?: () => void;
  /** In a node: false while a leader may run the previous release. */
  readonly isUpgraded?: () => boolean;
}

/**
 * Invariants: a shard number has one route, and so one session, until the store closes; all calls
 * of one tick use the same slot map; every write of a caller passes through `order`.
 */
export class RoutedStore implements DataStore {
  readonly router: StoreRouter = this;
  readonly order: OrderedWrites;
  readonly #deps: RoutedStoreDeps;
  readonly #routes = new Map<number, Route>();
  readonly #shards: RoutedShards = {
    keyShards: () => this.#keyShards(),
    shardOf: (key) => this.shardOf(key),
    routeTo: (shard) => this.routeTo(shard),
    leaderOf: (shard) => this.routeTo(shard).leader,
  };
  readonly #values: RoutedValues;
  readonly #repair: RoutedRepair;
  readonly #writer: ValueWriter;
  readonly #batches = new WaitingBatches();
  readonly #cuts: RoutedCuts;
  readonly #recentCommits: RecentCommits;
  readonly #reads: RoutedReads;
  readonly #joins: RoutedJoins;
  readonly #followed: FollowedSlots;
  readonly #changes: RoutedChanges;
  readonly watches: Watches;
  /** Unlike `transactions`, it neither follows a split nor waits for earlier reads. */
  readonly #runner: TransactionRunner;
  #cachedKeyShards: KeyShards | null = null;
  readonly transactions: Transactions;
  readonly commands: Commands;
  readonly arbitration: RoutedLeases;
  /** A node's service to its clients. */
  readonly coordinator: NodeCoordinator = {
    cut: (range) => this.#cuts.take(range),
    commit: async (transaction) => {
      const { timers, writeLimits } = this.#deps;
      const commit = () =>
        coordinate(transaction, { routeTo: this.#shards.routeTo, timers }, writeLimits);
      const timed = () => timedCommit(this.#deps.commitCalls, transaction, commit);
      return this.#recentCommits.once(transaction.name, timed);
    },
    outcomeOf: (name) => this.#recentCommits.outcomeOf(name),
    recordClear: async (marks, range) => {
      const home = ownReplica(must(marks[0], 'a clear has a shard').shard, this.#shards.routeTo);
      return this.#recordClear(home, marks, range);
    },
    arbiterOf: (shard) => this.arbitration.arbiterOf(shard),
    shardOf: (key) => this.#deps.source.slots.ownerOf(slotOf(key, this.#deps.kernel)),
    shards: () => this.#deps.source.slots.shards,
  };
  readonly unfinished: UnfinishedTransactions;
  readonly sagaMeter: SagaMeter;
  readonly pins: SnapshotPins;
  readonly getEntry?: (key: Uint8Array) => Promise<KeyEntry | null>;

  constructor(deps: RoutedStoreDeps) {
    this.#deps = deps;
    this.pins = deps.pins ?? new SnapshotPins({ ...deps, secondsMax: 0 });
    this.sagaMeter = deps.sagaMeter ?? silentSagaMeter;
    const { form, clock, timers, leaderWaitMs = limits.leaderWaitMs } = deps;
    const common = { ...deps, ...this.#shards, leaderWaitMs };
    this.unfinished = unfinishedAt(async () => {
      return (await this.#followed.newestShards()).map((shard) => this.routeTo(shard).leader);
    }, timers);
    this.#recentCommits = new RecentCommits(clock);
    const leaderOf = (key: Uint8Array) => this.routeTo(this.shardOf(key)).leader;
    this.#values = new RoutedValues(leaderOf, (value) => this.#cuts.mover?.copyOf(value), deps);
    this.#writer = this.#createWriter();
    this.order = this.#writer.order;
    const readDeadlines = new ReadDeadlines({
      timers,
      silent: new SilentShards(this.#shards, timers),
      order: this.order,
      latchesReads: form !== 'node',
    });
    const witnessed = new WitnessedReads(deps);
    this.#cuts = new RoutedCuts({
      ...common,
      witnessed,
      readDeadlines,
      expiryClock: deps.expiryClock ?? { wallMs: () => clock.wallMs(), whenSet: () => null },
      readValue: (reference) => this.#readValue(reference, {}),
      memory: this.pins.memory,
      moved: ({ slots }) => this.#followed.follow(slots),
      pick: Math.floor(clock.monotonicMs()),
    });
    this.#runner = routedTransactions({
      ...common,
      own: form === 'node' ? this.coordinator : null,
    });
    this.transactions = this.#createTransactions();
    this.commands = this.#createCommands();
    this.#followed = new FollowedSlots({
      ...deps,
      found: (shard) => this.routeTo(shard).leader.whenFound(),
      writerOf: (shard) => this.#routes.get(shard)?.writer,
      write: (operations) => this.#writeMoved(operations),
    });
    this.#changes = new RoutedChanges({
      ...common,
      followed: this.#followed,
      order: this.order,
      cuts: this.#cuts,
      isRemote: form !== 'embedded',
    });
    this.watches = new Watches(this.#changes, this);
    this.#reads = new RoutedReads({
      ...this.#shards,
      readDeadlines,
      cuts: this.#cuts,
      followed: this.#followed,
      whole: (reference) => this.whole(reference),
      readNear: deps.readNear ?? null,
      witnessed: form === 'client' ? witnessed : null,
    });
    if (form === 'client') this.getEntry = (key) => this.#reads.getEntry(key);
    const getEach = (keys: readonly Uint8Array[]) => this.getEach(keys);
    this.#joins = new RoutedJoins({ ...this.#shards, scans: this.#cuts.scans, getEach });
    this.#repair = new RoutedRepair({ clock: deps.clock, leaders: () => this.leaders, leaderOf });
    const { transactions } = this;
    this.arbitration = new RoutedLeases({ ...common, transactions, followed: this.#followed });
  }

  /** Only for an embedded cluster, whose slot map is constant. */
  protected serveEmbedded(): ServedLeaders {
    const leaders = embeddedLeaders({ ...this.#deps, ...this.#shards, own: null });
    return { ...leaders, queues: this.#runner.queues, slots: this.#slots() };
  }

  /** Resolves when every shard has a leader. */
  async whenServed(): Promise<void> {
    await Promise.all(this.leaders.map((leader) => leader.whenFound()));
  }

  put(key: Uint8Array, value: Uint8Array, hooks?: WriteHooks): Promise<void> {
    return this.#writer.put(key, value, hooks);
  }

  delete(key: Uint8Array, hooks?: WriteHooks): Promise<void> {
    return this.#writer.write([{ type: 'del', key }], hooks);
  }

  write(operations: readonly WriteOperation[], hooks?: WriteHooks): Promise<void> {
    if (operations.length === 0) return Promise.resolve();
    if (this.#shardsOf(operations).size < 2) return this.#writer.write(operations, hooks);
    const number = this.#batches.called();
    return this.order.queue({ operations, hooks }, 'write', async (queued) => {
      await this.#writeAcross(await queued.ready(operations.map(copyOf)), number);
    });
  }

  putStream(key: Uint8Array, source: StreamSource, terms?: StreamTerms): Promise<void> {
    return this.#writer.putStream(key, source, terms, this);
  }

  /**
   * Fails if slots move after its marks: a repetition would delete later writes of other clients.
   */
  clear(range: KeyRange, limit: number, snapshot?: number, beforeSend?: () => void): Promise<void> {
    return this.order.clear({ range, limit, snapshot, beforeSend }, (release) => {
      let isMarked = false;
      const marked = (): void => {
        isMarked = true;
        release();
      };
      const shards: ClearedShards = {
        ...this.#shards,
        marked,
        iterate: (scanned) => this.iterate(scanned, snapshot),
        snapshot: snapshot === undefined ? null : async () => this.#cuts.of(snapshot).shardCuts(),
        record: this.#deps.isUpgraded?.() === false ? null : this.#recordClear,
      };
      const clear = () => clearOverShards(shards, range, limit);
      return this.#followed.call(clear, () => !isMarked);
    });
  }

  readonly #recordClear = (home: ShardService, marks: ShardMarks, range: KeyRange) => {
    if (home.coordinator !== null) return home.coordinator.recordClear(marks, range);
    const { timers, clock } = this.#deps;
    const deps = { routeTo: this.#shards.routeTo, timers };
    return commitClearRecords(home, deps, { marks, range, beganMs: clock.wallMs() });
  };

  /** Reads at the last known leader, without confirming its leadership. */
  getSync(key: Uint8Array, snapshot?: number): Buffer | undefined {
    if (snapshot !== undefined) return this.#cuts.of(snapshot).getSync(key);
    const { leader } = this.routeTo(this.shardOf(key));
    return this.#followed.callNow(() => leader.callNow((service) => service.getSync(key, null)));
  }

  get(key: Uint8Array, snapshot?: number): Promise<Buffer | undefined> {
    return this.#reads.get(key, snapshot);
  }

  async has(key: Uint8Array, snapshot?: number): Promise<boolean> {
    return (await this.hasMany([key], snapshot))[0] === true;
  }

  getMany(keys: readonly Uint8Array[], snapshot?: number): Promise<(Buffer | undefined)[]> {
    return this.#reads.getMany(keys, snapshot);
  }

  getEach(keys: readonly Uint8Array[]): Promise<(Buffer | undefined)[]> {
    return readByShard(keys, this.#keyShards(), (_, own) => this.getMany(own));
  }

  async hasMany(keys: readonly Uint8Array[], snapshot?: number): Promise<boolean[]> {
    return (await this.#reads.getMany(keys, snapshot, true)).map((value) => value !== undefined);
  }

  async *getStream(
    key: Uint8Array,
    range: ByteRange,
    snapshot?: number,
  ): AsyncGenerator<Buffer, void, undefined> {
    const { leader } = this.routeTo(this.shardOf(key));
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
      throw namingKey(key, error);
    } finally {
      await cursor.close();
    }
  }

  stat(key: Uint8Array): Promise<ValueLayout | undefined> {
    return this.#followed.call(() => {
      return this.routeTo(this.shardOf(key)).leader.read((service) => service.stat(key));
    });
  }

  /** Sums of the shards' figures, from their leaders. */
  get space(): StoreSpace {
    return spaceOf(() => this.#followed.withNewest(async () => this.leaders));
  }

  get leaders(): ShardLeader[] {
    return this.#slots().shards.map(this.#shards.leaderOf);
  }

  get blobs(): BlobSource {
    return {
      ...noDevices,
      inUse: true,
      readStream: (reference, range) => this.#readValue(reference, range),
      repair: (...job) => this.#followed.withNewest(() => this.#repair.run(...job)),
    };
  }

  whole(reference: BlobReference): Promise<Buffer> {
    return wholeOf(this.#readValue(reference, {}));
  }

  /** Any node reads any value. */
  #readValue({ manifest }: BlobReference, range: ByteRange): AsyncGenerator<Buffer> {
    return this.#values.read(must(this.leaders[0], 'a cluster has shards'), manifest, range);
  }

  iterate(range: KeyRange, snapshot?: number): StoreCursor {
    return snapshot === undefined ? this.#cuts.scan(range) : this.#cuts.iterate(range, snapshot);
  }

  /**
   * After the loss of a leader the caller reads again, and may then see its own later writes. The
   * two reads that replace a join can see them anyway. A scan cannot, so only joins are answered.
   */
  query(query: StateQuery, visitor: EntryVisitor): boolean | Promise<boolean> {
    if (!isJoinQuery(query)) return false;
    if (this.#deps.form === 'client') return this.#joins.query(query, visitor);
    const { only } = this.#slots();
    if (only === null) return false;
    const confirmed = this.routeTo(only).leader.current?.query?.(query, visitor);
    return (
      confirmed?.then(
        () => true,
        (error) => (isLeaderLost(error) ? false : Promise.reject(error)),
      ) ?? false
    );
  }

  /** Returns a number that stands for one version of each shard. */
  acquireSnapshot(use?: SnapshotUse): number {
    return this.#cuts.acquire(use === 'archive');
  }

  releaseSnapshot(snapshot: number): void {
    this.#cuts.release(snapshot);
  }

  async writeFloor(value: Uint8Array, writeAt?: (shard: number) => Promise<void>): Promise<void> {
    const slots = this.#slots();
    const operations = [{ type: 'put', key: versionFloorKey, value }] as const;
    await Promise.all(
      slots.shards.map(writeAt ?? ((at) => this.routeTo(at).writer.write(operations))),
    );
    // After a split, a shard's write may have gone to the other shard: repeat them all.
    if (this.#slots() !== slots) await this.writeFloor(value, writeAt);
  }

  /** Returns the large values that no shard references. */
  unnamed(values: readonly number[]): Promise<readonly number[]> {
    return this.#followed.call(() => unnamedAt(this.leaders, values));
  }

  changes(range: KeyRange): Promise<ChangeFeed> {
    return this.#changes.onlyFeed(range);
  }

  /** A shard as a peer in transactions. */
  peerOf(shard: number): TransactionPeer {
    return this.routeTo(shard).calls;
  }

  /** Waits for the outcome of all writes. Unlike `close`, it lets each write wait for a leader. */
  async drain(): Promise<void> {
    const slots = this.#slots();
    await this.#writer.close();
    await Promise.all(Array.from(this.#routes.values(), ({ writer }) => writer.whenEnded()));
    if (this.#slots() !== slots) await this.drain();
  }

  /** Waits for the answers to pending writes at shards that have a leader; rejects the others. */
  async close(): Promise<void> {
    this.watches.close();
    this.#changes.starts.close();
    this.arbitration.close();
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

  #createWriter(): ValueWriter {
    return new ValueWriter({
      committer: {
        put: (key, value) => this.#write([{ type: 'put', key, value }]),
        write: (operations) => this.#write(operations),
        flush: (keys) => this.#flush(keys),
        openWriters: 0,
        allProposed: async () => undefined,
      },
      writeIfSplit: (all) =>
        this.#fitsSession(all) ? null : this.#writeAcross(all, this.#batches.called()),
      blobs: this.#values,
      spool: this.#deps.spool,
      timers: this.#deps.timers,
      expiryClock: this.#deps.expiryClock ?? this.#deps.clock,
      inlineBytesMax: this.#inlineBytesMax(),
      rejected: () => undefined,
    });
  }

  #createTransactions(): Transactions {
    return {
      run: (work, budget) => {
        const ordered = this.order.afterReads(work);
        // A shard that has given slots away begins no transaction, and prepares none.
        return this.#followed.call(() => this.#runner.run(ordered, budget));
      },
      close: () => this.#runner.close(),
    };
  }

  #createCommands(): Commands {
    const { timers, clock, expiryClock = clock } = this.#deps;
    const { transactions } = this;
    const merged = new MergedCommands({
      ...this.#shards,
      transactions,
      timers,
      clock: expiryClock,
    });
    return new CommandRunner({
      order: this.order,
      send: this.#sendSteps,
      transact: (command, steps) => merged.run(command, steps),
    });
  }

  readonly #sendSteps: SendSteps = (steps, { wantsVersion = false, sending }) => {
    const isLong =
      steps.length > limits.commandStepsMax || stepBytes(steps) > this.#inlineBytesMax();
    if (isLong) return null;
    // A node of 0.6.0 would take `someVersion` for an exact version.
    const checksPresence = steps.some((one) => one.type === 'check' && one.version === someVersion);
    if (checksPresence && this.#deps.isUpgraded?.() === false) return null;
    return this.#followed.call(async () => {
      const [shard, other] = this.#shardsOf(steps);
      if (shard === undefined || other !== undefined) return null;
      return this.routeTo(shard).commands.send({ steps, wantsVersion }, sending);
    });
  };

  #shardsOf(operations: readonly { readonly key: Uint8Array }[]): ReadonlySet<number> {
    const { only } = this.#slots();
    if (only !== null) return new Set([only]);
    return new Set(operations.map(({ key }) => this.shardOf(key)));
  }

  #write(operations: readonly WriteOperation[]): Promise<void> {
    const [first, ...others] = operations;
    const shard = this.shardOf(must(first, 'a write has an operation').key);
    if (others.some(({ key }) => this.shardOf(key) !== shard)) throw movedApart();
    return this.routeTo(shard).writer.write(operations);
  }

  /** False if the keys lie in several shards, or a moved write of one of them must come first. */
  #fitsSession(operations: readonly WriteOperation[]): boolean {
    const isFirst = !this.order.hasMovedWrites(keysOf(operations));
    return isFirst && this.#shardsOf(operations).size < 2;
  }

  /** Writes a batch as a transaction. `number` is from `WaitingBatches.called`. */
  #writeAcross(operations: readonly WriteOperation[], number: number, isMoved = false) {
    return this.#batches.run({ number, shards: this.#shardsOf(operations) }, async () => {
      await this.#flush(keysOf(operations), isMoved);
      await this.#followed.call(() => writeBlind(this.#runner, operations));
    });
  }

  /** Waits for the outcome of the sent writes of these keys, because a commit bypasses sessions. */
  async #flush(keys: readonly Uint8Array[], isMoved = false): Promise<void> {
    // A new slot map hands the writes of a session over to other shards.
    for (let slots: SlotMap | null = null; slots !== this.#slots();) {
      slots = this.#slots();
      const shards = new Set(keys.map((key) => this.shardOf(key)));
      await Promise.all(Array.from(shards, (shard) => this.routeTo(shard).writer.whenEnded(keys)));
      // A moved write would wait for its own latch.
      if (!isMoved) await this.order.whenMovedSent(keys);
    }
  }

  /** Repeats a write that its shard refused, because it does not own the keys any more. */
  #writeMoved(operations: readonly WriteOperation[]): Promise<void> {
    if (this.#fitsSession(operations)) return this.#write(operations);
    const number = this.#batches.called();
    return this.order.queue({ operations }, 'moved', async (queued) => {
      await queued.ready(operations);
      // Staged fragments are kept for one leader only, so `#write` refuses them across shards.
      const hasValues = operations.some(({ type }) => type === 'blob');
      const isAcross = !hasValues && this.#shardsOf(operations).size > 1;
      if (isAcross) return this.#writeAcross(operations, number, true);
      const written = this.#write(operations);
      queued.release();
      return written;
    });
  }

  /** The route to a shard, whether or not the slot map names it. */
  routeTo(shard: number): Route {
    let route = this.#routes.get(shard);
    if (route === undefined) {
      const deps = { ...this.#deps, isClient: this.#deps.form === 'client' };
      route = routeOf(shard, deps, {
        moved: () => void this.#followed.moved(shard).catch(harmless('the writers get the error')),
        writeAlone: (operations) => writeBlind(this.#runner, operations),
      });
      this.#routes.set(shard, route);
    }
    return route;
  }

  #inlineBytesMax(): number {
    return this.#deps.inlineBytesMax ?? limits.clusterInlineBytesMax;
  }

  #slots(): SlotMap {
    return this.#followed.current;
  }

  #keyShards(): KeyShards {
    const slots = this.#slots();
    if (this.#cachedKeyShards?.slots !== slots) {
      this.#cachedKeyShards = new KeyShards(slots, this.#deps.kernel);
    }
    return this.#cachedKeyShards;
  }

  shardOf(key: Uint8Array): number {
    return this.#keyShards().shardOf(key);
  }
}

/** Disk space of a cluster's shards, measured at their leaders. */
function spaceOf(leaders: () => Promise<readonly ShardLeader[]>): StoreSpace {
  const ofEach = async <T>(work: (space: StoreSpace) => Promise<T>): Promise<T[]> => {
    const shards = await leaders();
    return Promise.all(shards.map((shard) => shard.call(({ space }) => work(space))));
  };
  return {
    approximateSize: async (start, end) => {
      const sizes = await ofEach((space) => space.approximateSize(start, end));
      return sizes.reduce((sum, size) => sum + size, 0);
    },
    /** On every node: each has a state of its own. */
    compact: async (start, end) => {
      const services = (await leaders()).flatMap((shard) => shard.services);
      await Promise.all(services.map(({ space }) => space.compact(start, end)));
    },
    totals: async () => {
      const totals = await ofEach((space) => space.totals());
      return totals.reduce((sum, one) => ({
        keys: sum.keys + one.keys,
        isExact: sum.isExact && one.isExact,
        largeValues: sum.largeValues + one.largeValues,
        largeBytes: sum.largeBytes + one.largeBytes,
      }));
    },
  };
}

function movedApart(): ThemisError {
  const message =
    'The keys of the batch came to several shards while it was written. Write it again.';
  return new ThemisError('THEMIS_BATCH_ACROSS_SHARDS', message);
}
