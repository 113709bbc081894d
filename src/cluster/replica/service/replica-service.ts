/** The ShardService of a replica in this process. */
import { shardNumber, shownVersion } from '../../../protocols/metadata/index.ts';
import type { ShardCommits, TransactionShard } from '../../../protocols/transaction/index.ts';
import type { BackgroundPass, BackgroundScheduler } from '../../../runtime/background/index.ts';
import {
  harmless,
  isThemisError,
  type KeyRange,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { SlicePace } from '../../../runtime/io/index.ts';
import { kinds } from '../../../runtime/slo/index.ts';
import {
  type EntryVisitor,
  isProbeKey,
  isUserRead,
  isUserWrite,
  readThrough,
  type StateQuery,
  type StoreCursor,
  transactionKeysStart,
} from '../../../storage/state/index.ts';
import {
  type CommandAnswer,
  type CommandNumber,
  type CommandSession,
  committing,
  type KeyRead,
  type KeyRequest,
  type LeaderClaim,
  nothingRepaired,
  notLeader,
  type OpenedRange,
  type PausedShard,
  type PendingVersion,
  type QueriedRange,
  type RangeRequest,
  type ReadPoint,
  type RepairPosition,
  type RepairStep,
  type RepairStepReport,
  type ScanPoint,
  type SessionWrite,
  type ShardCommand,
  type ShardService,
  type SlotMoves,
  type StaleValue,
  type StoreSpace,
  type ValueLayout,
  type ValueService,
  type ValuesRead,
  type ValuesRequest,
  type WitnessAnswer,
  type WriteSessionPosition,
} from '../../../store/contract/index.ts';
import { recordedClear, type Store } from '../../../store/core/index.ts';
import { HoldingCursor } from '../../../store/scans/index.ts';
import {
  type ChangeFeed,
  type ChangePage,
  ChangePageBuilder,
  type HistoryKeeper,
} from '../../../store/watch/index.ts';
import {
  commandKind,
  throttledBytes,
  type WriteThrottle,
  writesOf,
} from '../../../store/writes/index.ts';
import type { ShardHost } from '../host/shard-host.ts';
import type { OpenReplica } from '../shard/open-replica.ts';
import {
  claimOf,
  type LeaderValues,
  readEntry,
  readStale,
  readValues,
  valuesInSlices,
  valuesOf,
} from './key-reads.ts';
import { isUnchanged, openRange, queryRange } from './range-reads.ts';
import { replicaCommits } from './replica-commits.ts';
import { ServedCallMeter, type ServedCallMeterDeps } from './served-call-meter.ts';

interface ReplicaServiceDeps extends ServedCallMeterDeps {
  readonly throttle?: WriteThrottle | undefined;
  /** A watch or a split marks it, before it gets a position in the log. */
  readonly history?: HistoryKeeper | undefined;
}

/**
 * Invariants: a linearizable read returns only after leadership was confirmed, or names the voters
 * that must confirm it; a pinned version is read from, and released at, a replica that pinned it.
 */
export class ReplicaService implements ShardService {
  readonly node: number;
  readonly isRemote = false;
  readonly coordinator = null;
  readonly #host: ShardHost;
  readonly #generation: number;
  readonly commits: ShardCommits;
  /** The replicas that pin each version; a rebuild of the state replaces the replica. */
  readonly #held = new Map<number, OpenReplica[]>();
  readonly #calls: ServedCallMeter;
  readonly #isOfNode: boolean;
  readonly #history: HistoryKeeper | undefined;
  readonly #throttle: WriteThrottle | undefined;

  /** `generation` is the shard's generation in the callers' slot map. */
  constructor(host: ShardHost, node: number, generation = 0, deps?: ReplicaServiceDeps) {
    this.#calls = new ServedCallMeter(host.group, deps);
    // The metadata shard is not archived.
    this.#throttle = host.group === 0 ? undefined : deps?.throttle;
    this.#isOfNode = deps?.timedAt === 'replicas';
    this.#history = deps?.history;
    this.#host = host;
    this.node = node;
    this.#generation = generation;
    this.commits = replicaCommits({
      shard: () => this.#serving().store.transactionShard,
      ownShard: () => this.transactionShard(),
      atLeader: (work) => this.#atLeader(({ store }) => work(store.transactionShard)),
      scanned: (range, read) => this.#scanned(range, read),
      counted: (keys, read) => this.#calls.tracked(keys, read),
    });
  }

  get group(): number {
    return shardNumber(this.#host.group, this.#generation);
  }

  get version(): number | null {
    return this.#host.isServing ? (this.#host.replica?.store.committedIndex ?? null) : null;
  }

  attachSession(client: number | null): Promise<WriteSessionPosition> {
    return this.#atLeader((replica) => replica.attachSession(client));
  }

  write(write: SessionWrite): Promise<void> {
    const isCall = isUserWrite(write.operations);
    try {
      const replica = this.#owning();
      if (!isCall) return replica.write(write);
      const beganMs = this.#calls.begin(kinds.write);
      const written = replica.write(write);
      const answer = this.#throttle?.delayAnswer(throttledBytes(write.operations), written);
      return this.#calls.end(kinds.write, beganMs, answer ?? written, write.operations);
    } catch (error) {
      if (isCall) this.#calls.refused(kinds.write, error);
      return Promise.reject(error);
    }
  }

  openCommands(): Promise<CommandSession> {
    return this.#atLeader(() => this.#owning().openCommands());
  }

  command(number: CommandNumber, command: ShardCommand): Promise<CommandAnswer> {
    const kind = commandKind(command.steps);
    const written = writesOf(command.steps);
    const { replica, isServing } = this.#host;
    const isCall = isServing && replica?.commands.isOpen(number.session) && isUserWrite(written);
    if (!isCall) return this.#command(number, command);
    const beganMs = this.#calls.begin(kind);
    const answer = this.#command(number, command);
    const delayed = this.#throttle?.delayAnswer(throttledBytes(written), answer);
    return this.#calls.end(kind, beganMs, delayed ?? answer, written);
  }

  async #command(number: CommandNumber, command: ShardCommand): Promise<CommandAnswer> {
    const replica = this.#owning();
    const shardNow = () => {
      if (this.#owning() !== replica) throw notLeader(null);
      return replica.store.transactionShard;
    };
    try {
      const outcome = await replica.commands.run({ shard: this.group, shardNow, number, command });
      return { outcome, committed: replica.log.committedIndex };
    } catch (error) {
      throw isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN')
        ? error
        : this.#leaderError(replica, error);
    }
  }

  getMany(
    keys: readonly Uint8Array[],
    at: ReadPoint,
    keysOnly = false,
    pace?: SlicePace,
  ): Promise<(Buffer | undefined)[]> {
    const isRedirected = at.kind === 'newest' && !this.#host.isServing;
    if (isRedirected || !isUserRead(keys)) return this.#getMany(keys, at, keysOnly, pace);
    const beganMs = this.#calls.begin(kinds.read);
    return this.#calls.end(kinds.read, beganMs, this.#getMany(keys, at, keysOnly, pace), keys);
  }

  #getMany(keys: readonly Uint8Array[], at: ReadPoint, keysOnly: boolean, pace?: SlicePace) {
    if (at.kind !== 'held') {
      const read = (store: Store, version?: number) => valuesOf(store, keys, keysOnly, version);
      if (at.kind !== 'newest') return this.#readApplied(at.from, read);
      // A read without keys probes for the leader.
      if (keys.length === 0) return this.#read(read);
      return keys.length === 1 ? this.#readOwned(read, keys) : this.#readTogether(read, keys);
    }
    const holder = this.#holderOf(at.version);
    if (pace === undefined || keys.length <= limits.sliceKeys) {
      return this.#ofHolder(holder, () => valuesOf(holder.store, keys, keysOnly, at.version));
    }
    return this.#ofHolder(holder, () =>
      valuesInSlices(holder.store, keys, keysOnly, at.version, pace),
    );
  }

  readKey({ isEntry, confirms }: KeyRequest, key: Uint8Array): Promise<KeyRead> {
    const keys = [key];
    if (!isEntry) {
      const read = (replica: OpenReplica) => this.#readValues(replica, keys, false);
      return this.#witnessable(
        keys,
        confirms,
        read,
        ({ values }, { isConfirmed, ballot, voters }) => {
          return { isConfirmed, ballot, voters, value: values[0], version: 0, expiresMs: 0 };
        },
      );
    }
    const read = () => readEntry(() => this.#owning().store.transactionShard, key);
    return this.#witnessable(keys, confirms, read, (entry, { isConfirmed, ballot, voters }) => {
      const { value, expiresMs } = entry;
      const version = shownVersion(this.group, entry.version);
      return { isConfirmed, ballot, voters, value, version, expiresMs };
    });
  }

  readKeys(
    { keysOnly, confirms }: ValuesRequest,
    keys: readonly Uint8Array[],
  ): Promise<ValuesRead> {
    const read = (replica: OpenReplica) => this.#readValues(replica, keys, keysOnly);
    return this.#witnessable(keys, confirms, read, ({ values }, claim) => {
      return { ...claim, values };
    });
  }

  /** See "Witnessed reads" in docs/internals/CONSENSUS.md. */
  #witnessable<Found extends Pick<LeaderValues, 'proof'>, Answer>(
    keys: readonly Uint8Array[],
    confirms: boolean,
    read: (replica: OpenReplica) => Promise<Found>,
    answer: (found: Found, claim: LeaderClaim) => Answer,
  ): Promise<Answer> {
    const run = async (): Promise<Answer> => {
      const replica = this.#owning();
      const { ballot } = replica.log;
      try {
        const found = await read(replica);
        const isConfirmed = confirms || found.proof !== 'witnesses';
        if (isConfirmed && found.proof !== 'confirmed') await replica.confirm();
        if (this.#owning() !== replica || replica.log.ballot !== ballot) throw notLeader(null);
        return answer(found, claimOf(replica, isConfirmed));
      } catch (error) {
        throw this.#leaderError(replica, error);
      }
    };
    if (!this.#host.isServing || !isUserRead(keys)) return run();
    return this.#calls.end(kinds.read, this.#calls.begin(kinds.read), run(), keys);
  }

  #readValues(
    { store, barriers }: OpenReplica,
    keys: readonly Uint8Array[],
    keysOnly: boolean,
  ): Promise<LeaderValues> {
    if (!barriers.isCommitting(keys) && !keys.some(isProbeKey)) {
      return readValues(store, keys, keysOnly);
    }
    const confirmed = this.#getMany(keys, { kind: 'newest' }, keysOnly);
    return confirmed.then((values) => ({ values, proof: 'confirmed' }));
  }

  confirm(): Promise<number> {
    return this.#atLeader(async (replica) => {
      if (replica.barriers.hasLocks) await replica.barriers.allUnlocked();
      return replica.confirm();
    });
  }

  getSync(key: Uint8Array, held: number | null): Buffer | undefined {
    if (held === null) {
      const { store, barriers } = this.#owning();
      return store.getSync(key, barriers.decidedVersion(key));
    }
    const holder = this.#holderOf(held);
    try {
      return holder.store.getSync(key, held);
    } catch (error) {
      throw this.#failureOf(holder, error);
    }
  }

  iterate(range: KeyRange & { readonly isInternal?: boolean }, at: ScanPoint): StoreCursor {
    const cursor = this.#iterate(range, at);
    // An embedded store paces its whole backup, and a scan of keys alone belongs to a user's clear.
    if (this.#isOfNode && range.isInternal === true && range.keysOnly !== true) {
      return backgroundScan(cursor, this.#host.backend.background);
    }
    return this.#calls.scanned(range, cursor);
  }

  #iterate(range: KeyRange, at: ScanPoint): StoreCursor {
    if (at.kind === 'settled' && this.#owning().barriers.isCommittingIn(range)) throw committing();
    if (at.kind !== 'held') return this.#iterateNewest(this.#owning(), range);
    const holder = this.#holderOf(at.version);
    try {
      const { store } = holder;
      const { version, wallMs } = at;
      const shard = store.transactionShard;
      // A value that only another node's clock has expired could still be read here afterwards.
      const hasExpired =
        wallMs === undefined ? undefined : shard.expiredBy(Math.min(wallMs, shard.wallMs));
      const cursor = store.iterate(range, version, hasExpired);
      return readThrough(cursor, (read) => this.#ofHolder(holder, read));
    } catch (error) {
      throw this.#failureOf(holder, error);
    }
  }

  query(query: StateQuery, visitor: EntryVisitor): Promise<void> | null {
    const replica = this.#host.isServing ? this.#host.replica : null;
    if (replica?.territory.generation !== this.#generation) return null;
    const { barriers, store } = replica;
    if (barriers.hasLocks || !barriers.settle()) return null;
    const beganMs = this.#calls.begin(kinds.scan);
    const answered = store.query(query, visitor);
    if (answered === false) return null;
    const confirmed = this.#atLeader(async () => {
      await replica.confirm();
      await answered;
    });
    return this.#calls.end(kinds.scan, beganMs, confirmed, query.gte);
  }

  getStale(key: Uint8Array): StaleValue {
    const { replica } = this.#host;
    return replica?.isReadable === true ? readStale(replica.store, key) : undefined;
  }

  openRange(request: RangeRequest): Promise<OpenedRange> {
    return this.#scanned(request.range, () => {
      return this.#atLeader(() => openRange(this.#owning(), request));
    });
  }

  /** Meters the pages of the cursor that `open` returns, and maps their errors. */
  async #scanned<Opened extends { readonly cursor?: StoreCursor | null }>(
    range: KeyRange,
    open: () => Promise<Opened>,
  ): Promise<Opened> {
    const { client } = this.#calls;
    const replica = this.#serving();
    const opened = await open();
    if (!opened.cursor) return opened;
    const own = readThrough(opened.cursor, (read) => this.#ofHolder(replica, read));
    return { ...opened, cursor: this.#calls.scanned(range, own, client) };
  }

  isUnchanged(request: RangeRequest): boolean {
    return isUnchanged(this.#owning(), request);
  }

  queryRange(request: RangeRequest): QueriedRange | null {
    const replica = this.#owning();
    const queried = queryRange(replica, request);
    if (queried === null) return null;
    // Only a round can fail because the replica has stopped leading.
    const read = request.confirms ? () => this.#atLeader(queried.answer) : queried.answer;
    return { ...queried, answer: () => this.#calls.paged(request.range, read) };
  }

  promiseNow(): WitnessAnswer | null {
    const driver = this.#host.replica?.driver;
    const replica = driver?.runningReplica(this.#host.group);
    if (driver === undefined || replica === undefined) return null;
    return { incarnation: driver.self.incarnation, boot: driver.boot, ballot: replica.promised };
  }

  hold(): number | PendingVersion {
    const replica = this.#owning();
    const { version, committed } = replica.barriers.readVersion();
    this.#hold(replica, version);
    if (committed === null) return version;
    const held = committed.then(
      () => version,
      (error: unknown) => {
        this.release(version);
        throw this.#leaderError(replica, error);
      },
    );
    return Object.assign(held, { proposed: version });
  }

  release(version: number): void {
    const holders = this.#held.get(version) ?? [];
    holders.shift()?.store.releaseSnapshot(version);
    if (holders.length === 0) this.#held.delete(version);
  }

  async pause(limitMs: number, range?: KeyRange): Promise<PausedShard> {
    const replica = this.#owning();
    const { barriers } = replica;
    const hasTransactions =
      range === undefined ? barriers.hasTransactions : barriers.isCommittingIn(range);
    const { version, end } = barriers.pause(Math.min(limitMs, limits.shardPauseMsMax));
    try {
      this.#hold(replica, version);
    } catch (error) {
      end();
      throw error;
    }
    const resume = async (): Promise<void> => {
      try {
        if (!end()) throw pauseOver(limitMs);
        // The confirmation proves that no other leader has acknowledged a write meanwhile.
        await Promise.all([barriers.whenCommitted(version), replica.confirm()]);
      } catch (error) {
        throw this.#leaderError(replica, error);
      }
    };
    const stopSparing = hasTransactions ? replica.spareRecorded(version) : undefined;
    const close = (): void => {
      end();
      stopSparing?.();
      this.release(version);
    };
    return { version, hasTransactions, resume, close };
  }

  mark(): Promise<number> {
    return this.#atLeader(async (replica) => {
      // The mark of a clear must follow all transactions that other shards have committed.
      if (replica.barriers.hasLocks) await replica.barriers.allUnlocked();
      this.#check(replica.territory.generation);
      replica.barriers.readVersion();
      replica.store.transactionShard.recorded.keep(limits.clearFollowsMarkMs);
      return replica.store.mark();
    });
  }

  clear(upTo: number, what: KeyRange | readonly Uint8Array[], client?: string): Promise<number> {
    const { backend, group: shard } = this.#host;
    return this.#read((store) => {
      // A split waits for the clears that have begun, so the generation is checked only here.
      this.#owning();
      const clear = () => store.clearUpTo(what, upTo);
      return this.#calls.cleared(recordedClear(backend, { shard, what, client }, clear));
    });
  }

  stat(key: Uint8Array): Promise<ValueLayout | undefined> {
    const read = () => this.#readOwned((store) => store.stat(key), [key]);
    if (!this.#host.isServing) return read();
    return this.#calls.end(kinds.read, this.#calls.begin(kinds.read), read(), key);
  }

  get values(): ValueService {
    return this.#host.values;
  }

  unnamedValues(values: readonly number[]): Promise<number[]> {
    return this.#atLeader(async (replica) => {
      const unnamed = await replica.unnamedValues(values);
      this.#check(replica.territory.generation);
      return unnamed;
    });
  }

  namedValues(values: readonly number[]): Promise<number[]> {
    return this.#atLeader(async (replica) => {
      const named = await replica.namedValues(values);
      this.#check(replica.territory.generation);
      return named;
    });
  }

  repairValues(step: RepairStep, at: RepairPosition): Promise<RepairStepReport> {
    return this.#atLeader(async (replica) => {
      return replica.valueRepair?.step(step, at) ?? nothingRepaired;
    });
  }

  /** Sizes come from the leader; `compact` acts on this node's state, whichever replica leads. */
  get space(): StoreSpace {
    return {
      approximateSize: (start, end) => this.#read(({ space }) => space.approximateSize(start, end)),
      compact: async (start, end) => this.#host.replica?.store.space.compact(start, end),
      totals: () => this.#read(({ space }) => space.totals()),
    };
  }

  async changes(): Promise<ChangeFeed> {
    const replica = this.#owning();
    const marking = this.#history?.markWatched();
    // The replica may lose the shard meanwhile.
    if (marking) return this.#atLeader(() => marking).then(() => this.changes());
    const { feed } = replica.store;
    const owned = async <T>(work: () => Promise<T>): Promise<T> => {
      if (this.#owning() !== replica) throw notLeader(this.#host.leader);
      const result = await this.#atLeader(work);
      // A page from after a split must not pass for one of the whole shard.
      this.#check(replica.territory.generation);
      return result;
    };
    return {
      version: feed.version,
      read: (place, range) => owned(() => feed.read(place, range)),
      areGone: (keys) => owned(() => feed.areGone(keys)),
      follow: () => {
        const follower = feed.follow();
        return { ...follower, next: (...asked) => owned(() => follower.next(...asked)) };
      },
    };
  }

  async history(after: number, range: KeyRange): Promise<ChangePage> {
    const { replica } = this.#host;
    if (replica?.isReadable !== true) throw lagging(this.#host.leader);
    return replica.store.feed.read({ after, position: null }, range);
  }

  async origin(): Promise<number | null> {
    return this.#owning().territory.origin;
  }

  transactionShard(): TransactionShard {
    const { transactionShard } = this.#owning().store;
    this.#calls.count();
    return transactionShard;
  }

  get moves(): SlotMoves {
    return {
      end: (generation, slots) => {
        return this.#atLeader(({ territory }) => territory.end(generation, slots));
      },
      entries: (after, slots) => {
        return this.#atLeader(({ territory }) => territory.entries(new Set(slots), after));
      },
      changes: (after) =>
        this.#atLeader(async ({ store }) => {
          const marking = this.#history?.markWatched();
          if (marking) await marking;
          const feed = await store.changes(movedKeys);
          const { version } = feed;
          if (after !== null) return feed.read({ after, position: null }, movedKeys);
          return new ChangePageBuilder(movedKeys, version).build(null);
        }),
      clear: (after) => this.#atLeader(({ territory }) => territory.clear(after)),
    };
  }

  #hold(replica: OpenReplica, version: number): void {
    replica.store.acquireSnapshotAt(version);
    this.#held.getOrInsert(version, []).push(replica);
  }

  #serving(): OpenReplica {
    const { replica, isServing } = this.#host;
    if (replica !== null && isServing) return replica;
    throw notLeader(this.#host.leader);
  }

  /** The serving replica, if the shard still has the slots of this generation. */
  #owning(): OpenReplica {
    const replica = this.#serving();
    this.#check(replica.territory.generation);
    return replica;
  }

  /**
   * Throws THEMIS_SLOT_MOVED if the caller's slot map is older than the shard's generation, and
   * THEMIS_NOT_LEADER if it is newer: this replica is then a stale leader.
   */
  #check(generation: number): void {
    if (generation === this.#generation) return;
    if (generation < this.#generation) throw notLeader(null);
    const message = `Shard ${this.#host.group} has given slots away; read the slot map again.`;
    throw new ThemisError('THEMIS_SLOT_MOVED', message);
  }

  /** Reads, and checks that the shard owned the keys until the read ended. */
  #readOwned<T>(work: (store: Store) => Promise<T>, keys: readonly Uint8Array[] = []): Promise<T> {
    return this.#atLeader(async (replica) => {
      this.#check(replica.territory.generation);
      const result = await this.#read(work, keys);
      this.#check(replica.territory.generation);
      return result;
    });
  }

  /** Reads several keys at one version, concurrently with the confirmation of leadership. */
  #readTogether<T>(work: (store: Store) => Promise<T>, keys: readonly Uint8Array[]): Promise<T> {
    return this.#atLeader(async (replica) => {
      this.#check(replica.territory.generation);
      const read = () => Promise.all([work(replica.store), replica.confirm()]);
      const { barriers } = replica;
      const [result] = await (barriers.hasLocks ? barriers.whileUnlocked(keys, read) : read());
      this.#check(replica.territory.generation);
      return result;
    });
  }

  /** Reads at the store's horizon after the replica has confirmed its leadership. */
  #read<T>(work: (store: Store) => Promise<T>, keys: readonly Uint8Array[] = []): Promise<T> {
    return this.#atLeader(async (replica) => {
      if (replica.barriers.hasLocks) await replica.barriers.unlocked(keys);
      await replica.confirm();
      if (!replica.barriers.isCommitting(keys)) return work(replica.store);
      // The key was locked during the confirmation, perhaps just before its value expired.
      const result = await work(replica.store);
      if ((Array.isArray(result) ? result[0] : result) !== undefined) return result;
      await replica.barriers.unlocked(keys);
      return work(replica.store);
    });
  }

  /** A read that may be stale ignores the horizon, so it never waits for a commit. */
  async #readApplied<T>(
    from: number,
    work: (store: Store, version: number) => Promise<T>,
  ): Promise<T> {
    const { replica } = this.#host;
    if (replica?.has(from) !== true) throw lagging(this.#host.leader);
    try {
      const result = await work(replica.store, replica.store.committedIndex);
      // Checked after the read: keys of slots that moved away may have been deleted.
      this.#check(await replica.territory.appliedGeneration());
      return result;
    } catch (error) {
      throw isThemisError(error) && !replica.isReadable ? lagging(this.#host.leader) : error;
    }
  }

  async #atLeader<T>(work: (replica: OpenReplica) => Promise<T>): Promise<T> {
    const replica = this.#serving();
    try {
      return await work(replica);
    } catch (error) {
      throw this.#leaderError(replica, error);
    }
  }

  /** After a replica has stopped serving, any error becomes a retry at the next leader. */
  #leaderError(replica: OpenReplica, error: unknown): unknown {
    return isThemisError(error) && !replica.isServing ? notLeader(this.#host.leader) : error;
  }

  /**
   * Scans the version that is current at the call. The first page waits until leadership is
   * confirmed.
   */
  #iterateNewest(replica: OpenReplica, range: KeyRange): StoreCursor {
    const { store } = replica;
    const { version, committed } = replica.barriers.readVersion();
    store.acquireSnapshotAt(version);
    const release = (): void => store.releaseSnapshot(version);
    const cursor = new HoldingCursor(store.iterate(range, version), release);
    const confirmed = (committed ?? Promise.resolve()).then(() => replica.confirm());
    confirmed.catch(harmless('the first read awaits it'));
    return readThrough(cursor, async (read) => {
      try {
        await confirmed;
        return await read();
      } catch (error) {
        throw this.#leaderError(replica, error);
      }
    });
  }

  /** A cut that has failed releases its versions, while its reads may still be on their way. */
  #holderOf(version: number): OpenReplica {
    const holder = this.#held.get(version)?.at(-1);
    if (holder !== undefined) return holder;
    const message = `Shard ${this.group} no longer holds version ${version}; read again.`;
    throw new ThemisError('THEMIS_UNAVAILABLE', message);
  }

  async #ofHolder<T>(holder: OpenReplica, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      throw this.#failureOf(holder, error);
    }
  }

  /** Maps an error to THEMIS_UNAVAILABLE if the state that pinned the version was closed. */
  #failureOf(holder: OpenReplica, error: unknown): unknown {
    if (!isThemisError(error) || holder.isReadable) return error;
    const message = `Node ${this.node}, which held this snapshot, had to close its state. Take a new one.`;
    return new ThemisError('THEMIS_UNAVAILABLE', message, error);
  }
}

/** The keys that move with their slots. Transaction records stay with their shard. */
const movedKeys = { lt: transactionKeysStart };

function pauseOver(limitMs: number): ThemisError {
  const message =
    `It took more than ${limitMs} ms to take a version of every shard, and others do ` +
    'not wait for longer. Take a new snapshot.';
  return new ThemisError('THEMIS_UNAVAILABLE', message);
}

function lagging(leader: number | null): ThemisError {
  const message = 'This replica has not applied what the read asks for; the leader has.';
  return new ThemisError('THEMIS_NOT_LEADER', message, undefined, { leader: leader ?? undefined });
}

/**
 * Makes a scan background work of the node that serves it: that of a backup, export or archive.
 *
 * The first page never waits, because internal lookups of a few keys carry the same flag.
 */
function backgroundScan(cursor: StoreCursor, background: BackgroundScheduler): StoreCursor {
  const passes = new Set<BackgroundPass>();
  let pages = 0;
  const paced = readThrough(cursor, (read) => {
    if (pages++ === 0) return read();
    const pass = background.begin('backup', { passMs: limits.backgroundPageMs });
    passes.add(pass);
    return pass.step(read).finally(() => passes.delete(pass));
  });
  const close = (): Promise<void> => {
    for (const pass of passes) pass.end();
    return cursor.close();
  };
  return { ...paced, close };
}
