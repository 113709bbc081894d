/**
 * One replica of one shard, for the lifetime of its state: the shard's log in a ring, the state,
 * and the store over both, which serves while this replica leads.
 */

import {
  type EntryBlock,
  entryKinds,
  type GroupRole,
  type WriteSessionTable,
} from '../../../protocols/consensus/index.ts';
import { groupOf, type SlotMap } from '../../../protocols/metadata/index.ts';
import {
  blobsOfCommand,
  blobsOfRecord,
  type Participant,
  recordKeys,
  type TransactionPeer,
} from '../../../protocols/transaction/index.ts';
import type { RateLimit } from '../../../runtime/background/index.ts';
import { assert, type KeyRange, type ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { pause } from '../../../runtime/io/index.ts';
import {
  blobOf,
  commandHeaderBytes,
  commandOperations,
  indexLapsed,
  isExpiryCommand,
  isUpkeepKey,
  nextOperation,
  type PendingIndex,
  pagesOf,
  ReadCache,
  recordIn,
  restoreGates,
  type StateDoubts,
  type StoreCursor,
  usingMemory,
  wholeFrom,
} from '../../../storage/state/index.ts';
import { isStateBroken } from '../../../storage/tables/index.ts';
import {
  type CommandSession,
  notLeader,
  type SessionWrite,
  type WriteSessionPosition,
} from '../../../store/contract/index.ts';
import {
  BlobCatalog,
  type Checkpoint,
  type OperationKind,
  StateAudit,
  Store,
  type StoreReplica,
} from '../../../store/core/index.ts';
import type { WriteOperation } from '../../../store/writes/index.ts';
import { GroupChanges, type ReadJournalChanges } from '../apply/group-changes.ts';
import { type GroupMemory, groupBuffers, type NodeMemory } from '../apply/node-memory.ts';
import { PreparedWrites, type ShorteningRules } from '../apply/prepared-writes.ts';
import { RangeDigests } from '../apply/range-digests.ts';
import { ReplicaSnapshots, type ReplicaSnapshotsDeps } from '../apply/replica-snapshots.ts';
import type { ReplicaState } from '../apply/replica-state.ts';
import { ShardLog } from '../apply/shard-log.ts';
import type { NodeDriver } from '../driver/node-driver.ts';
import type { ClusterValues } from '../values/cluster-values.ts';
import { ShardValues } from '../values/shard-values.ts';
import type { ValueRepair } from '../values/value-repair.ts';
import { LeaderCommands } from './leader-commands.ts';
import type { LeaderRuns } from './leader-runs.ts';
import { ReadBarriers } from './read-barriers.ts';
import { ShardTerritory } from './shard-territory.ts';
import { WriteSessions } from './write-sessions.ts';

/** The part of a replica's dependencies that outlives its state. */
export interface HostedDeps
  extends Pick<ReplicaSnapshotsDeps, 'backend' | 'group' | 'setting' | 'metrics'> {
  readonly readJournalChanges: ReadJournalChanges;
  /** Shared by all replicas of the node. */
  readonly values: ClusterValues;
  readonly memory: NodeMemory;
  readonly auditRate: RateLimit | null;
  readonly commandBytesMax: number;
  readonly blockBytesMax: number;
  readonly snapshotLogBytes: number;
  readonly shortening: ShorteningRules;
  /** Other shards, for cross-shard transactions. */
  readonly peerOf: (shard: number) => TransactionPeer;
  /** The newest slot map that the node knows. */
  readonly slots: () => SlotMap | null;
  /** Whether all nodes of the cluster have this release. */
  readonly isUpgraded: () => boolean;
  /** Set for a read-only copy: expired values are hidden, but not deleted. */
  readonly isReadOnly?: boolean;
  /** Absent where the open of the whole store begins the runs. */
  readonly runs?: LeaderRuns | undefined;
}

export interface OpenReplicaDeps
  extends HostedDeps,
    Pick<ReplicaSnapshotsDeps, 'driver' | 'found' | 'journalBase' | 'encodedSessions' | 'lagging'> {
  readonly state: ReplicaState;
  /** See StateAuditDeps. */
  readonly opened: { readonly repairs?: number; readonly unreadBytes?: number };
  /** The session table as of the group's committed entries. */
  readonly sessions: WriteSessionTable;
  /** Called when the replica begins to serve. */
  readonly serves: () => void;
  /** Called when its state cannot be read or written any more. */
  readonly stateFailed: (replica: OpenReplica, error: ThemisError) => void;
}

/**
 * Invariants: it serves only under the ballot at which it has restored its transactions and its
 * slots; its cache, expiry sweeper and repair run only while it leads, also during a handover.
 */
export class OpenReplica implements StoreReplica {
  readonly group: number;
  readonly driver: NodeDriver;
  readonly state: ReplicaState;
  readonly log: ShardLog;
  readonly store: Store;
  readonly snapshots: ReplicaSnapshots;
  readonly checkpoint: Checkpoint;
  readonly digests: RangeDigests;
  readonly audit: StateAudit;
  readonly territory: ShardTerritory;
  readonly barriers: ReadBarriers;
  readonly #deps: OpenReplicaDeps;
  /** Used only while this replica serves: entries of other leaders bypass the pending index. */
  readonly #cache: ReadCache;
  readonly #memory: GroupMemory;
  readonly #prepared: PreparedWrites;
  readonly #sessions: WriteSessions;
  readonly commands: LeaderCommands;
  readonly #values: ShardValues;
  /** The bytes of log that `#memory` has been told of. */
  #reportedBytes = 0;
  #confirming: Promise<number> | null = null;
  #hasStateFailed = false;
  /** Present once the state has stopped for lack of disk space; it can still be read. */
  #unapplied: UnappliedEntries | null = null;
  /** The applied index at which the doubts end; 0 once they have. */
  #wholeFrom: number;
  #isClosed = false;
  #wasInSlotMap = false;
  /** The last ballot under which it has begun to serve. */
  #servedBallot = 0;

  constructor(deps: OpenReplicaDeps) {
    const { backend, driver, group, metrics, state, opened, blockBytesMax } = deps;
    this.#deps = deps;
    this.group = group;
    this.driver = driver;
    this.state = state;
    this.#wholeFrom = wholeFrom(state.doubts);
    this.#prepared = this.#createPrepared();
    this.log = new ShardLog({
      driver,
      group,
      blockBytesMax,
      memory: state.ring,
      appliedIndex: state.openedIndex,
      committed: (index, position) => this.store.logCommitted(index, position),
      roomFreed: () => this.store.committer.roomFreed(),
      prepared: this.#prepared,
    });
    const meter = usingMemory(metrics.cachedReads, () => this.#memory);
    this.#cache = new ReadCache(0, meter, backend.cacheCalls);
    this.#cache.pause();
    this.log.ring.discard = backend.discard;
    const changes = new GroupChanges({
      replica: () => driver.runningReplica(group),
      readJournalChanges: deps.readJournalChanges,
      clock: backend.clock,
    });
    const isTakingSnapshot = (): boolean => this.checkpoint.isRunning;
    this.#memory = deps.memory.join(
      groupBuffers(
        { ...deps, changes, isTakingSnapshot },
        { ring: this.log.ring, cache: this.#cache },
      ),
    );
    this.#sessions = new WriteSessions(deps.sessions);
    this.commands = new LeaderCommands(this.log, deps.sessions, backend.timers);
    this.#values = this.#createValues();
    const stateFailed = (error: ThemisError): void => this.stateFailed(error);
    const snapshotDeps = { ...deps, log: this.log, state: state.client, stateFailed };
    this.snapshots = new ReplicaSnapshots(snapshotDeps);
    this.checkpoint = this.snapshots.checkpoint;
    if (!this.isWhole) this.#noteDoubts();
    this.digests = new RangeDigests(snapshotDeps, this.checkpoint);
    this.audit = new StateAudit({
      backend,
      state,
      opened,
      rate: deps.auditRate,
      checkpoint: this.checkpoint,
      stateDamaged: stateFailed,
    });
    this.store = this.#createStore(changes);
    const { log, store } = this;
    store.committer.locks.expectStalls = (graceMs) => driver.expectStalls(graceMs);
    this.territory = new ShardTerritory({ ...deps, log, store, confirm: () => this.confirm() });
    this.barriers = new ReadBarriers(log, store, backend.timers);
  }

  /** While the state counts as damaged, no snapshot is taken of it, and the log is kept. */
  #noteDoubts(): void {
    const { conditions } = this.checkpoint;
    conditions.stateIs('damaged', 'the state has damaged keys, and asks the other replicas.');
    conditions.sourceIs('snapshot', 'missing');
    conditions.peersAre('busy');
  }

  #createStore(changes: GroupChanges): Store {
    const { backend, state, metrics, values, commandBytesMax } = this.#deps;
    return new Store({
      backend,
      metrics,
      log: this.log,
      state,
      checkpoint: this.checkpoint,
      cache: this.#cache,
      blobs: this.#values,
      commandBytesMax,
      inlineBytesMax: values.inlineBytesMax,
      readChanges: ({ after }, range, upTo) => changes.read(after, range, upTo),
      readFailed: (error) => this.#readFailed(error),
      replica: this,
      manyReads: this.#deps.memory.manyReads,
    });
  }

  writesRefused(session?: number): void {
    this.#sessions.refused(session);
  }

  recordsClears(): boolean {
    return this.#deps.isUpgraded();
  }

  applied(): void {
    const { takenBytes } = this.log;
    this.#deps.metrics.appliedBatches.inc();
    this.#memory.applied(takenBytes - this.#reportedBytes);
    this.#reportedBytes = takenBytes;
    if (this.#wholeFrom === 0 || !this.isWhole) return;
    this.#wholeFrom = 0;
    this.checkpoint.conditions.stateIs('sound');
  }

  get pendingOperations(): number {
    return this.store.committer.pending.size;
  }

  get cacheBytes(): number {
    return this.#cache.bytes;
  }

  get appliedIndex(): number {
    return this.state.client.appliedIndex;
  }

  whenApplied(index: number): Promise<void> {
    return this.state.client.whenApplied(index);
  }

  get doubts(): StateDoubts {
    return this.state.doubts;
  }

  /** Whether the keys outside the ranges in doubt are all as of the applied index. */
  get isExact(): boolean {
    return this.appliedIndex >= this.doubts.aheadUntil;
  }

  get isWhole(): boolean {
    return this.appliedIndex >= this.#wholeFrom;
  }

  /** Whether the state has ranges in doubt that no repair can give back. */
  get hasLostKeys(): boolean {
    return this.checkpoint.conditions.plan.action === 'salvage';
  }

  /** The number of pinned versions, also at a follower. */
  get liveSnapshots(): number {
    return this.state.liveSnapshots.count;
  }

  get openWriters(): number {
    return this.store.committer.openWriters;
  }

  /** Whether it leads, and has applied the entries of earlier leaders. */
  get isServing(): boolean {
    const { ballot } = this.log;
    return ballot !== 0 && ballot === this.#servedBallot && this.driver.isRunning;
  }

  /** Whether the state can be read, also at a follower. */
  get isReadable(): boolean {
    return !this.#hasStateFailed && !this.#isClosed && this.#unapplied?.areIndexed !== false;
  }

  /** Whether the state has stopped applying for lack of disk space, but can still be read. */
  get isStalled(): boolean {
    return this.#unapplied !== null && this.isReadable;
  }

  /** Whether reads here see all writes up to this version, also at a follower. */
  has(version: number): boolean {
    const seen = this.isServing ? this.log.committedIndex : this.appliedIndex;
    return this.isReadable && seen >= version && (this.isWhole || this.isServing);
  }

  /**
   * Resolves when all writes acknowledged before the call are committed here. One round per tick.
   */
  confirm(): Promise<number> {
    const { backend, driver, group } = this.#deps;
    this.#confirming ??= new Promise((resolve, reject) => {
      backend.endOfTurn(() => {
        this.#confirming = null;
        driver.readIndex(group).then(resolve, reject);
      });
    });
    return this.#confirming;
  }

  /** See ShardService. */
  async attachSession(client: number | null): Promise<WriteSessionPosition> {
    const decided = () => this.store.committer.whenCommitted(this.log.proposedIndex);
    const id = client ?? (await this.#openSession());
    this.commands.close(id);
    return { client: id, newest: await this.#sessions.attach(id, decided) };
  }

  /** See ShardService. */
  async openCommands(): Promise<CommandSession> {
    const session = await this.commands.open(() => this.#openSession());
    return { session, committed: this.log.committedIndex };
  }

  /** Repairs the large values while this replica serves; null while there are none. */
  get valueRepair(): ValueRepair | null {
    return this.isServing && this.#values.inUse ? this.#values.upkeep : null;
  }

  /** See ShardService. */
  async unnamedValues(values: readonly number[]): Promise<number[]> {
    // A lost record may name any of them.
    if (!this.isWhole) return [];
    const candidates = values.filter((value) => !this.#deps.values.isNeeded(value));
    await this.state.client.whenApplied(await this.confirm());
    return this.#values.unnamed(candidates);
  }

  /** See ShardValues. */
  spareRecorded(version: number): () => void {
    return this.#values.spareRecorded(version);
  }

  /** The key that has this manifest in the applied state, at a leader or a follower. */
  async keyOfValue(manifest: Uint8Array): Promise<Uint8Array | undefined> {
    return this.isReadable ? this.#values.keyOf(manifest) : undefined;
  }

  /** See ShardService. */
  async namedValues(values: readonly number[]): Promise<number[]> {
    await this.state.client.whenApplied(await this.confirm());
    this.#deps.values.replaced.clear();
    return this.#values.namedAmong(values);
  }

  /** See ShardService. */
  write(write: SessionWrite): Promise<void> {
    try {
      return this.#sessions.write(write, () => this.#propose(write));
    } catch (error) {
      this.#deps.metrics.countFailure(error);
      throw error;
    }
  }

  #propose(write: SessionWrite): Promise<void> {
    const { operations } = write;
    this.territory.checkOwned(operations);
    if (!isUpkeepKey(operations[0]?.key)) this.#deps.metrics.operations[kindOf(operations)].inc();
    if (!operations.some(({ type }) => type === 'blob')) {
      return this.store.committer.write(operations, write);
    }
    this.#values.checkKept(operations);
    const values = operations.flatMap((one) => (one.type === 'blob' ? [blobOf(one.value)] : []));
    const written = this.store.committer.write(operations, write);
    return written.then(() => this.#values.named(values));
  }

  committed(blocks: readonly EntryBlock[], index: number): void {
    const { backend, driver } = this.#deps;
    // A follower serves no calls, but those of its leader wait for its log.
    if (!this.isServing && this.#hasSlots) {
      const entries = index + 1 - (blocks[0]?.firstIndex ?? index);
      backend.background.load.observe(driver.fitness.lastWaitMs, entries);
    }
    this.digests.committed(blocks, index);
  }

  /** False for the metadata shard, and for the new shard of a split while it is being filled. */
  get #hasSlots(): boolean {
    const { slots, group } = this.#deps;
    this.#wasInSlotMap ||= slots()?.shards.some((shard) => groupOf(shard) === group) === true;
    return this.#wasInSlotMap;
  }

  checkInvariants(): void {
    this.log.checkInvariants();
    this.store.checkInvariants();
    this.#deps.values.pins.checkInvariants();
    const { repair } = this.#values.upkeep;
    repair?.checkInvariants();
    const isIdle = this.#cache.values.isPaused && repair === null;
    const { driver, group } = this.#deps;
    const isLeader = driver.runningReplica(group)?.role.kind === 'leader';
    assert(isIdle || isLeader, 'only a leader caches and repairs values');
  }

  roleChanged(role: GroupRole): void {
    if (role.kind === 'leader' && role.ready) this.#serveWhenApplied(role.ballot);
    else if (role.kind !== 'leader') this.leadershipLost();
  }

  /** A stopping node reaches no fragments, which its repair would take for a loss. */
  stopValueRepair(): void {
    this.#values.upkeep.stop();
  }

  /** Removes uncommitted commands from the ring; their callers retry at the next leader. */
  leadershipLost(): void {
    if (this.#isClosed) return;
    this.log.resumeAll();
    this.store.expiries.stop();
    this.store.clears.stop();
    this.#values.upkeep.stop();
    this.#cache.pause();
    this.#sessions.refused();
    const firstUnproposed = this.log.leadershipLost();
    this.store.committer.pending.dropAbove(this.log.committedIndex);
    this.store.committer.leadershipLost(firstUnproposed);
    this.store.feed.wakeAll();
    // Last, because it drops locks and claims: no waiting write may be proposed then.
    this.store.transactionShard.participant.stop();
    this.store.transactionShard.recorded.stop();
  }

  /** The host closes and restores the state, while the other replicas serve. */
  stateFailed(error: ThemisError): void {
    if (error.code === 'THEMIS_DISK_FULL' && this.state.client.isStalled) {
      this.#unapplied ??= new UnappliedEntries(
        this.log,
        this.store.committer.pending,
        this.appliedIndex,
      );
    } else this.#hasStateFailed = true;
    if (error.code === 'THEMIS_DISK_FULL') this.driver.room?.disk.stateFull();
    this.#deps.stateFailed(this, error);
  }

  async close(): Promise<void> {
    this.snapshots.close();
    await this.digests.close();
    this.leadershipLost();
    this.#isClosed = true;
    this.#memory.leave();
    this.audit.close();
    await this.store.stop();
    await this.store.committer.answered();
    await this.state.close();
  }

  /** The index of a session's first entry is its id. */
  async #openSession(): Promise<number> {
    const { driver, group, backend } = this.#deps;
    // Wait for the end of the tick: a replica accepts no proposal within a step of consensus.
    await new Promise<void>((resolve) => backend.endOfTurn(resolve));
    this.log.flush();
    if (this.log.ballot === 0) throw notLeader(null);
    // Refuse a session whose writes would all be refused: its entry would use the space kept for
    // elections.
    this.log.checkDeletes();
    const draft = { payload: new Uint8Array(0), client: 0, clientSequence: 0 };
    const index = driver.propose(group, [{ ...draft, kind: entryKinds.sessionStart }]);
    await this.store.committer.whenCommitted(index);
    return index;
  }

  async #prepareValues(highestRecorded: number): Promise<void> {
    try {
      await this.#values.prepare(Math.max(highestRecorded, this.#unapplied?.highestBlob ?? 0));
    } catch (error) {
      this.#deps.metrics.countFailure(error);
      this.#readFailed(error);
      throw error;
    }
  }

  #readFailed(error: unknown): void {
    if (isStateBroken(error)) this.stateFailed(error);
  }

  #serveWhenApplied(ballot: number): void {
    this.#serveApplied(ballot).catch((error: unknown) => {
      const { backend, group } = this.#deps;
      backend.events.workFailed(`The start of the leader of shard ${group}`, error);
      // The group elects no other leader meanwhile. The host replaces a replica whose state failed.
      backend.timers.after(limits.repairRetryMsMin, () => {
        const isWaiting = this.log.ballot !== ballot && !this.#hasStateFailed;
        if (isWaiting && this.#leadsUnder(ballot)) this.#serveWhenApplied(ballot);
      });
    });
  }

  async #serveApplied(ballot: number): Promise<void> {
    const { state, serves, peerOf, runs } = this.#deps;
    while (this.#prepared.reading !== null) await this.#prepared.reading;
    const { committedIndex } = this.log;
    const isApplied = await state.client.tryToApply(committedIndex);
    // This state cannot serve; the host hands leadership to another replica.
    if (!isApplied && (!this.isStalled || this.log.isBusy)) return;
    const { participant } = this.store.transactionShard;
    const iterate = (range: KeyRange) =>
      this.store.reader[isApplied ? 'iterate' : 'iteratePending'](range, committedIndex);
    const [records, gates] = [iterate(recordKeys), iterate(restoreGates)];
    const [highestRecorded] = await Promise.all([
      restoreTransactions(participant, records, () => this.#leadsUnder(ballot)),
      this.territory.load(gates),
    ]);
    await this.#prepareValues(highestRecorded);
    const runsRecord = (await runs?.nextRecord(this.store, state.openedIndex === 0)) ?? null;
    if (!this.#leadsUnder(ballot)) return;
    if (this.log.isBusy || this.log.committedIndex !== committedIndex) {
      this.#serveWhenApplied(ballot);
      return;
    }
    this.log.serve(ballot);
    this.store.transactionShard.beginTerm();
    const logged = runs?.begin(this.store, ballot, runsRecord);
    if (runsRecord !== null) await logged;
    if (!this.#leadsUnder(ballot)) return;
    this.#servedBallot = ballot;
    this.#cache.resume();
    if (this.#deps.isReadOnly !== true) this.store.expiries.start();
    this.store.clears.start();
    this.#values.upkeep.start(this.#values.inUse);
    participant.start(peerOf);
    serves();
  }

  #leadsUnder(ballot: number): boolean {
    const { driver, group } = this.#deps;
    const role = driver.runningReplica(group)?.role;
    return role?.kind === 'leader' && role.ballot === ballot && !this.#isClosed;
  }

  #createPrepared(): PreparedWrites {
    const { group, driver, shortening } = this.#deps;
    return new PreparedWrites({
      rules: shortening,
      entryAt: (index) => {
        const [entry] = driver.replica(group)?.blocksBetween(index, index)[0]?.entries() ?? [];
        return entry?.payload;
      },
      readRecord: (key, index) => this.#readPrepared(key, index),
      read: () => {
        if (this.isReadable && driver.isRunning) this.log.copyBacklog();
      },
    });
  }

  /** See PreparedWritesDeps.readRecord. It pauses after a failure, because the log asks again. */
  async #readPrepared(key: Uint8Array, index: number): Promise<Uint8Array | null> {
    const { backend, group, driver, state, lagging } = this.#deps;
    const fromLog = async (): Promise<Uint8Array | undefined> => {
      const [entry] = (await lagging.readFrom(index, null))?.block.entries() ?? [];
      return entry && recordIn(entry.payload, key);
    };
    try {
      // A state with doubts may have lost the record, or have a later one.
      const logged = this.isWhole ? undefined : await fromLog();
      if (logged !== undefined) return logged;
      // A stalled state has the record in the pending index.
      if ((await state.client.tryToApply(index)) || this.isStalled) {
        const [version] = await this.store.reader.newestVersions([key]);
        const value = await this.store.getRecord(key);
        if (version === index && value !== undefined) return value;
        // `accept-loss` may have discarded the record before its commit was applied.
        const discarded = value === undefined ? await fromLog() : undefined;
        if (discarded !== undefined) return discarded;
        if (this.isReadable) driver.stateDiverged(group, index);
      }
    } catch (error) {
      if (this.isReadable) backend.events.workFailed(`A commit in shard ${group}`, error);
    }
    if (this.isReadable) await pause(backend.timers, limits.acceptRetryMs);
    return null;
  }

  /** See ShardValuesDeps. */
  async #recordedValues(held?: number): Promise<number[]> {
    if (held !== undefined) {
      await this.barriers.whenCommitted(held);
      if (!this.state.liveSnapshots.holds(held)) return [];
    }
    const values: number[][] = [];
    const cursor = this.store.iterate(recordKeys, held ?? this.log.committedIndex);
    for await (const entries of pagesOf(cursor, recordsAtOnce)) {
      for (const [, value] of entries)
        if (value instanceof Buffer) values.push(blobsOfRecord(value));
    }
    return values.flat();
  }

  #createValues(): ShardValues {
    const { backend, group, state, metrics, values, isUpgraded } = this.#deps;
    return new ShardValues({
      values,
      isUpgraded,
      recorded: (version) => this.#recordedValues(version),
      catalog: new BlobCatalog(state.store, backend.kernel.kernel),
      applied: () => state.client.whenApplied(this.log.committedIndex),
      kernel: backend.kernel.kernel,
      fence: () => ({ group, ballot: this.log.ballot }),
      clock: backend.clock,
      timers: backend.timers,
      background: backend.background,
      events: backend.events,
      metrics: metrics.repair,
      isWhole: () => this.territory.isWhole,
      ownership: () => this.territory.ownership,
      owns: (key) => this.territory.owns(key),
    });
  }
}

function kindOf([first, second]: readonly WriteOperation[]): OperationKind {
  if (first === undefined || second !== undefined) return 'batch';
  return first.type === 'del' ? 'delete' : 'put';
}

/**
 * Records per tick. All at once could block a leader until it loses its followers; small pages cost
 * more calls to LevelDB's threads while the shard does not serve.
 */
const recordsAtOnce = 2_048;

/**
 * Restores, at a new leader, the cross-shard transactions that earlier leaders left unfinished.
 * `cursor` reads their records, and is closed. Ends early when `isLeading` returns false. Resolves
 * with the highest number of a large value in them, or 0.
 */
async function restoreTransactions(
  participant: Participant,
  cursor: StoreCursor,
  isLeading: () => boolean,
): Promise<number> {
  let highest = 0;
  // Drop the records that an earlier attempt restored.
  if (isLeading()) participant.stop();
  for await (const entries of pagesOf(cursor, recordsAtOnce)) {
    if (!isLeading()) break;
    for (const [key, value] of entries) {
      if (!(value instanceof Buffer)) continue;
      participant.restore(key, value);
      highest = Math.max(highest, ...blobsOfRecord(value));
    }
  }
  return highest;
}

/**
 * The entries in the ring of a replica whose state has no disk space for them. Normally only a
 * leader's own proposals are in the pending index. This class adds all other entries, so that the
 * replica can be read and can lead.
 */
class UnappliedEntries {
  readonly #pending: PendingIndex;
  readonly #memory: Uint8Array;
  /** The highest blob number in these entries; 0 for none. */
  highestBlob = 0;
  /** False once an entry did not fit the pending index. */
  areIndexed = true;

  constructor(log: ShardLog, pending: PendingIndex, appliedIndex: number) {
    this.#pending = pending;
    this.#memory = log.memory;
    pending.dropAbove(appliedIndex);
    log.follow((offset, index) => {
      if (index > appliedIndex) this.#add(offset, index);
    });
  }

  #add(offset: number, index: number): void {
    const memory = this.#memory;
    const count = commandOperations(memory, offset);
    this.areIndexed &&= count <= this.#pending.room;
    if (!this.areIndexed) return;
    if (isExpiryCommand(memory, offset)) {
      indexLapsed(this.#pending, memory, offset, index);
      return;
    }
    for (let i = 0, at = offset + commandHeaderBytes; i < count; i++) {
      this.#pending.add(at, index);
      at = nextOperation(memory, at);
    }
    for (const blob of blobsOfCommand(memory, offset)) {
      this.highestBlob = Math.max(this.highestBlob, blob);
    }
  }
}
