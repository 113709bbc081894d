/**
 * Hosts one group on one node: owns its folder and its current replica, and replaces the replica
 * when a snapshot is installed or the state fails. It is the group's listener at the node's driver.
 *
 * Where the group has no replica, the host is *dormant*: it has the journal and its promises, and
 * no open state and no data. The first entries or snapshot from a leader open one.
 *
 * The replica keeps voting while a failed state is restored (restore-sources.ts).
 */

import {
  type EntryBlock,
  type GroupRole,
  type JournalRecord,
  journalBaseOf,
  type MemberName,
  type Membership,
  memberOf,
  type PaxosGroup,
  type RangeMessage,
  type RecoveredGroup,
  type SnapshotPart,
  type SnapshotProgress,
  WriteSessionTable,
} from '../../../protocols/consensus/index.ts';
import {
  assert,
  harmless,
  isThemisError,
  messageOf,
  must,
  probe,
  SerialQueue,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import { isStateBroken, stateDamage } from '../../../storage/tables/index.ts';
import type { CopyReport, RestoreStep } from '../../../store/contract/index.ts';
import {
  type Backend,
  firstRecord,
  stateDirectory,
  stateListenerOf,
} from '../../../store/core/index.ts';
import { groupName } from '../../../store/health/index.ts';
import type { RangeDigests } from '../apply/range-digests.ts';
import {
  openReplicaState,
  type PreparedReplica,
  prepareOrSalvage,
  prepareReplicaState,
} from '../apply/replica-state.ts';
import type { GroupListener } from '../driver/driven-group.ts';
import { LaggingMembers, type LogOnDisk } from '../driver/lagging-members.ts';
import type { NodeDriver } from '../driver/node-driver.ts';
import { AsideExpiry } from '../repair/aside-expiry.ts';
import { LogFeed } from '../repair/log-feed.ts';
import { RangeExchange } from '../repair/range-exchange.ts';
import { RangeRepair } from '../repair/range-repair.ts';
import { afterClose, type RestorePhase, reportOf, settled } from '../repair/restore-phase.ts';
import { RestoreSources, type RestoreSourcesDeps } from '../repair/restore-sources.ts';
import { type InstalledSnapshot, SnapshotReceiver } from '../repair/snapshot-receiver.ts';
import { SnapshotSender, type SnapshotSenderOptions } from '../repair/snapshot-sender.ts';
import { endsBeforeLog, lostKeys, StateFailure } from '../repair/state-failure.ts';
import { type HostedDeps, OpenReplica } from '../shard/open-replica.ts';
import type { ClusterValues } from '../values/cluster-values.ts';
import { stoppedError } from './open-errors.ts';

export interface ShardHostOptions
  extends HostedDeps,
    Pick<RestoreSourcesDeps, 'floorRecord'>,
    Pick<SnapshotSenderOptions, 'copyRate'> {
  /** Whether to discard the ranges that the first open finds in doubt, if no peer has them. */
  readonly acceptsLoss: boolean;
  readonly logOnDisk: LogOnDisk;
  /** The most log that a group may pin, however large its state is. */
  readonly pinnableBytesMax: number;
  /** Called when the membership, the role or the serving status has changed. */
  readonly changed: (group: number) => void;
  /** Size of the ring, which holds the entries that the state has not applied. */
  readonly ringBytes: number;
  /** Open snapshots and iterators of the state. */
  readonly snapshotsMax: number;
  /** Frees a part of the log's reserve for a state that found no space to open; never throws. */
  readonly spendReserve?: () => void;
}

/** With little free space, `#awaitSpace` ends only after this many further checks in a row. */
const scarceChecksMin = 2;

/**
 * Invariants: at most one replica is open; `#changes` serializes every opening and replacement of
 * it; a failed state does not lead, unless it is only stalled; no state leads while it is fed.
 */
export class ShardHost implements GroupListener {
  readonly group: number;
  readonly backend: Backend;
  readonly values: ClusterValues;
  readonly #options: ShardHostOptions;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  readonly lagging: LaggingMembers;
  readonly #exchange: RangeExchange;
  readonly #sources: RestoreSources;
  readonly #aside: AsideExpiry;
  #phase: RestorePhase = settled;
  /** No state has been without ranges in doubt since the node started. */
  #hasOldDoubts = true;
  /** The applied index of the replica that was closed last. */
  #closedIndex = 0;
  /** Null until the group has a folder here. */
  #prepared: PreparedReplica | null;
  #dormancy: 'dormant' | 'waking' | null = null;
  #driver: NodeDriver | null = null;
  #replica: OpenReplica | null = null;
  /** Serializes installs, restores and retirements. */
  readonly #changes = new SerialQueue();
  readonly #failure: StateFailure;
  /** The last commit that the driver has delivered. */
  #committedIndex = 0;
  /** The sessions of all entries up to `#committedIndex`, at least. */
  #sessions = new WriteSessionTable();
  #lastCopyFailure = '';
  #isClosed = false;

  constructor(options: ShardHostOptions, prepared: PreparedReplica | null) {
    this.#options = options;
    this.group = options.group;
    this.backend = options.backend;
    this.values = options.values;
    this.#prepared = prepared;
    this.#failure = new StateFailure(options.backend.timers);
    this.#aside = new AsideExpiry(options, () => this.#wholeReplica);
    this.#noteDamage();
    const deps = { ...options, driver: () => this.driver };
    this.lagging = new LaggingMembers({
      ...deps,
      stateBytes: () => this.#replica?.checkpoint.newest?.bytes ?? 0,
      canCopy: () => this.#replica?.isWhole === true,
      isSending: (to) => this.#sender.isSending(to),
      released: (to) => {
        const removed = options.backend.compute('remove-outgoing', { ...options.setting, to });
        removed.catch(options.metrics.countFailure);
      },
    });
    const failed = (node: number, error: unknown): void => this.#copyFailed(node, error);
    this.#sender = new SnapshotSender({
      ...deps,
      failed,
      lagging: this.lagging,
      replica: () =>
        this.#failure.damage === null && this.#replica?.isWhole ? this.#replica : null,
      hasWrongRecord: () => this.#failure.hasWrongRecord,
      newest: (from) => this.#newestSnapshot(from),
      sessions: (index) => this.#encodedSessions(index),
    });
    this.#exchange = new RangeExchange({
      ...deps,
      replica: () =>
        this.#failure.isActive || this.#phase.kind === 'feeding' ? null : this.#replica,
      awaitsCopy: () => this.#failure.awaitsCopy,
    });
    const sources = { ...deps, lagging: this.lagging, exchange: this.#exchange };
    this.#sources = new RestoreSources({ ...sources, closedIndex: () => this.#closedIndex });
    this.#receiver = new SnapshotReceiver({
      ...deps,
      failed,
      heldIndex: () => this.#heldIndex,
      install: (snapshot, adopt) => this.#change(() => this.#install(snapshot, adopt)),
    });
  }

  get driver(): NodeDriver {
    return must(this.#driver, 'the slot is hosted');
  }

  /** Null while it is dormant or a snapshot is installed, and before the node runs. */
  get replica(): OpenReplica | null {
    return this.#replica;
  }

  /** Null while the state cannot be read. */
  get digests(): RangeDigests | null {
    return this.#wholeReplica?.digests ?? null;
  }

  get #wholeReplica(): OpenReplica | null {
    return this.isRestoring ? null : this.#replica;
  }

  get hasLostKeys(): boolean {
    return this.#replica?.hasLostKeys === true;
  }

  /** Undefined while the state is whole, and while it only lacks space. */
  get restore(): RestoreStep | undefined {
    if (!this.isRestoring || this.isDormant || this.#failure.lacksSpace) return undefined;
    return reportOf(this.#phase, this.#failure, this.#replica !== null);
  }

  get isDormant(): boolean {
    return this.#dormancy !== null;
  }

  /** The last known leader. */
  get leader(): number | null {
    return this.#driver?.runningReplica(this.group)?.leader ?? null;
  }

  get appliedIndex(): number {
    return this.#replica?.appliedIndex ?? this.openedEnd.index;
  }

  /**
   * The last entry that both the state and the log have. After a crash during an install the state
   * is ahead of the log. A failed state can use any snapshot that the log continues.
   */
  get #heldIndex(): number {
    const { firstIndex = 0, journalBase = 0 } = this.#paxos ?? {};
    if (this.#failure.isActive) return Math.max(0, Math.min(firstIndex - 1, journalBase) - 1);
    return Math.min(this.appliedIndex, this.driver.replica(this.group)?.wholeCommit ?? 0);
  }

  /** The last entry that the state had when it was opened. */
  get openedEnd(): { readonly index: number; readonly ballot: number } {
    const meta = this.#prepared?.prepared.meta;
    return { index: meta?.appliedIndex ?? 0, ballot: meta?.appliedBallot ?? 0 };
  }

  get isServing(): boolean {
    return this.#replica?.isServing === true;
  }

  get isRestoring(): boolean {
    return (
      this.#failure.isActive || this.#phase.kind === 'feeding' || this.#replica?.isWhole !== true
    );
  }

  get isBusy(): boolean {
    const { isActive, lacksSpace } = this.#failure;
    // The state gets its entries from the log once it is restored.
    if ((isActive && !lacksSpace) || this.#phase.kind === 'feeding') return false;
    if (this.#replica !== null) return this.#replica.log.isFlooded;
    // In a group without a quorum with room, a new leader serves no read until a quorum accepts
    // its first entry.
    if (lacksSpace) return this.driver.room?.needsFullDisks(this.group) !== true;
    return this.#phase.kind !== 'repairing';
  }

  /** The copies that this replica sends, and its own copy once that has lost its sender. */
  get copies(): CopyReport[] {
    const { reports } = this.lagging;
    const own = this.#receiver.continued?.progress.report;
    if (own === undefined) return reports;
    return [...reports, { shard: this.group, node: this.driver.self.node, attempt: 1, ...own }];
  }

  /** A learner's log may be complete while its state still lacks the rest of a copy. */
  async hasWholeState(member: number): Promise<boolean> {
    return this.#exchange.isWhole(member);
  }

  /** Problems of this replica, in sentences. */
  get findings(): readonly string[] {
    const { node } = this.driver.self;
    const where = `Node ${node}, ${groupName(this.group)}`;
    const findings = this.#failure.findings(node, where);
    const { kind } = this.#phase;
    const isRepairing = kind === 'feeding' || (kind === 'repairing' && this.#replica === null);
    if (isRepairing) findings.push(`${where}: the state cannot serve and is being restored.`);
    findings.push(...this.lagging.findings);
    const snapshot = this.#replica?.checkpoint.failure ?? null;
    if (snapshot !== null) findings.push(`${where}: the last snapshot failed. ${snapshot.message}`);
    return [...findings, ...(this.#replica?.audit.problems ?? []).map((one) => `${where}: ${one}`)];
  }

  /**
   * Opens the state; the returned function joins the group. Both throw THEMIS_CLOSED if the node is
   * stopped meanwhile.
   */
  async open(
    driver: NodeDriver,
    recovered: RecoveredGroup,
    records: readonly JournalRecord[] = [],
  ): Promise<() => void> {
    this.#driver = driver;
    this.#committedIndex = recovered.baseIndex;
    this.#sessions = WriteSessionTable.decode(recovered.sessions, this.#kernel);
    const hasEntries = recovered.baseIndex > 0 || recovered.blocks.length > 0;
    const isEmpty = !hasEntries && records.length === 0 && this.appliedIndex === 0;
    const isMember = memberOf(recovered.membership, driver.self.node) !== undefined;
    if (isEmpty && !isMember && !this.#receiver.hasFiles) this.#dormancy = 'dormant';
    await this.#changes.take(async () => {
      if (this.#isClosed || this.isDormant) return;
      if (this.openedEnd.index < recovered.baseIndex) {
        return this.#failure.restoreFailed(endsBeforeLog());
      }
      const prepared = this.#prepared ?? (await this.#prepare(recovered.baseIndex));
      this.#replica = await this.#open(prepared, journalBaseOf(recovered));
    });
    const requireRunning = (): void => {
      if (this.#isClosed || !driver.isRunning) throw stoppedError();
    };
    requireRunning();
    return () => {
      requireRunning();
      driver.addGroup({ group: this.group, recovered, listener: this, records });
      this.#sender.resume();
      if (this.#failure.isActive) this.#stopServing();
      else if (this.#replica?.doubts.ranges.length) this.#resumeRepair(this.#replica);
      else this.#hasOldDoubts = false;
    };
  }

  committed(blocks: readonly EntryBlock[], index: number): void {
    this.#committedIndex = index;
    this.#sessions.committed(blocks);
    if (this.#phase.kind !== 'feeding' && this.#failure.damage === null)
      this.#replica?.committed(blocks, index);
  }

  stateDiverged(index: number): void {
    if (this.#replica === null || this.#failure.isActive || this.#isClosed) return;
    this.#options.metrics.stateDivergences.inc();
    this.#failure.diverged(index);
    this.#stopServing();
  }

  role(role: GroupRole): void {
    const paxos = this.#paxos;
    if (paxos !== undefined && paxos.leader !== null) this.#options.runs?.metLeader(paxos.promised);
    this.#replica?.roleChanged(role);
    this.#options.changed(this.group);
  }

  proposalsLost(): void {
    this.#replica?.leadershipLost();
  }

  membership(_membership: Membership, _isCommitted: boolean): void {
    this.#options.changed(this.group);
  }

  entriesDropped(): void {
    this.#wake();
  }

  readEntries(to: number, first: number): Promise<EntryBlock | null> {
    return this.lagging.read(to, first);
  }

  sendSnapshot(to: number, first: number): void {
    this.#sender.send(to, first);
  }

  snapshotPart(from: MemberName, message: SnapshotPart & { readonly ballot: number }): void {
    // The leader repeats a part that gets no answer.
    if (this.isDormant) this.#wake();
    else this.#receiver.part(from, message);
  }

  snapshotProgress(from: MemberName, message: SnapshotProgress): void {
    this.#sender.progress(from, message);
  }

  range({ node }: MemberName, message: RangeMessage): void {
    void this.#exchange.received(node, message);
  }

  /** A snapshot links every table, so a large state takes one less often, as in a plain store. */
  get pinnableBytes(): number {
    const worthBytes = this.#replica?.checkpoint.linkedIntervalMin ?? 0;
    return Math.min(worthBytes, this.#options.pinnableBytesMax);
  }

  compactionWanted(): void {
    this.#replica?.checkpoint.want();
    this.#replica?.checkpoint.committed();
  }

  linksWanted(): void {
    this.#replica?.snapshots.link();
  }

  /** Truncates the journal without a snapshot, because deletes on a full disk need its space. */
  shedJournal(): void {
    const replica = this.#replica;
    const isSound = () => replica === this.#replica && !this.#failure.isActive;
    if (isSound()) replica?.snapshots.shed(isSound);
  }

  /** The driver reports the error itself to the node's owner. */
  failed(): void {
    this.#replica?.leadershipLost();
    this.#options.changed(this.group);
  }

  /** Closes the state, after the node was stopped. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#failure.cancelRetry();
    this.#sender.close();
    this.#receiver.close();
    this.lagging.close();
    if (this.#phase.kind === 'repairing') this.#phase.repair.close();
    this.#exchange.close();
    this.#aside.close();
    await this.#changes.ended();
    await this.#replica?.close();
    this.#replica = null;
    // No check of the next open would find a divergence again.
    if (this.#failure.areSnapshotsWrong) await this.#markDamage();
  }

  /**
   * Deletes a replica that the membership of this epoch lacks, also one that has applied nothing:
   * a replaced founder opens such replicas, and so does a copy that is never finished. A crash
   * leaves at most a state that is ahead of its log, which the next call deletes.
   */
  retire(epoch: number): Promise<void> {
    return this.#change(() => this.#retire(epoch));
  }

  async #retire(epoch: number): Promise<void> {
    const replica = this.#paxos;
    if (replica === undefined || this.#isClosed || this.isDormant) return;
    // The group has added this node again since that epoch.
    const { membership } = replica;
    if (membership.epoch >= epoch && memberOf(membership, this.driver.self.node)) return;
    const { backend, setting } = this.#options;
    const emptied = replica.emptied(epoch);
    const records = [firstRecord(emptied)];
    this.driver.addGroup({ group: this.group, recovered: emptied, listener: this, records });
    // A leader that was cut off may still have had its role, and a replaced group reports no loss.
    this.#replica?.leadershipLost();
    this.#committedIndex = 0;
    this.#sessions = new WriteSessionTable();
    await this.driver.whenJournalled(this.group);
    await this.#closeReplica();
    const damage = stateDamage('The replica moved to another node.');
    await backend.compute('mark-corrupt', { ...setting, damage, areSnapshotsWrong: true });
    const prepared = await this.#prepare(0, { isEmptied: true });
    // The group may have added this node again during the awaits above.
    if (this.#paxos?.nextIndex !== 1) return this.#serve(await this.#open(prepared));
    this.#dormancy = 'dormant';
    this.#receiver.continued = null;
    this.#phase = settled;
    this.#failure.end();
    this.#options.changed(this.group);
  }

  #wake(): void {
    if (this.#dormancy !== 'dormant') return;
    this.#dormancy = 'waking';
    const open = async (): Promise<void> => {
      try {
        if (!this.#isClosed && this.isDormant) await this.#serve(await this.#reopen(0));
      } finally {
        this.#dormancy = null;
      }
    };
    this.#changes.take(open).catch((error: unknown) => this.#restoreLater(error));
  }

  async #open(
    prepared: PreparedReplica,
    journalBase = this.#paxos?.journalBase ?? this.#committedIndex,
  ): Promise<OpenReplica> {
    const { backend } = this.#options;
    let opened: OpenReplica | undefined;
    const state = await openReplicaState(backend, prepared, this.#options, {
      ...stateListenerOf(() => opened?.store),
      hasLostKeys: () => opened?.hasLostKeys === true,
    });
    opened = new OpenReplica({
      ...this.#options,
      driver: this.driver,
      state,
      opened: prepared.prepared.checked ?? {},
      found: prepared.survey.snapshots,
      journalBase,
      encodedSessions: () => this.#encodedSessions(),
      lagging: this.lagging,
      sessions: this.#sessions,
      serves: () => this.#options.changed(this.group),
      stateFailed: (replica, error) => this.#stateFailed(replica, error),
    });
    return opened;
  }

  /** Returns undefined once the node has stopped. */
  get #paxos(): PaxosGroup | undefined {
    return this.driver.runningReplica(this.group);
  }

  get #kernel(): Kernel {
    return this.#options.backend.kernel.kernel;
  }

  /** As of the entry `index` at least: after a crash the state may be ahead of the commit index. */
  #encodedSessions(index = 0): Uint8Array {
    const encoded = this.#sessions.encode(this.#kernel);
    if (index <= this.#committedIndex) return encoded;
    const later = WriteSessionTable.decode(encoded, this.#kernel);
    later.committed(this.#paxos?.blocksBetween(this.#committedIndex + 1, index) ?? []);
    return later.encode(this.#kernel);
  }

  async #newestSnapshot(from: number): Promise<number> {
    const replica = this.#replica;
    if (replica === null) return 0;
    const { checkpoint } = replica;
    const isUsable = checkpoint.newest?.kind === 'copy' && checkpoint.index >= Math.max(from, 1);
    if (!isUsable) await checkpoint.take('copy');
    return checkpoint.index;
  }

  #copyFailed(node: number, error: unknown): void {
    const shard = this.group;
    const message = `The copy of ${groupName(shard)} to node ${node} failed: ${messageOf(error)}`;
    if (message === this.#lastCopyFailure) return;
    this.#lastCopyFailure = message;
    this.backend.events.record('warn', 'copy failed', message, { node, shard });
  }

  /**
   * Replaces the state, one change at a time. A change that fails leaves no state, so a restore
   * follows: the group may need this replica again.
   */
  async #change(replace: () => Promise<void>): Promise<void> {
    try {
      await this.#changes.take(replace);
    } catch (error) {
      this.#restoreLater(error);
      throw error;
    }
  }

  /** Rebuilds the state from the snapshot; the group then continues after it. */
  async #install(snapshot: InstalledSnapshot, adopt?: () => Promise<void>): Promise<void> {
    const { index, sessions, ...rest } = snapshot;
    if (this.#isClosed || !this.driver.isRunning || index <= this.#heldIndex) return;
    // The rebuild would prefer the wrong snapshots; the leader offers this one again.
    if (this.#failure.areSnapshotsWrong) {
      const message = 'Snapshots of a state that differs are removed first; send this one again.';
      throw new ThemisError('THEMIS_UNAVAILABLE', message);
    }
    this.driver.stateUsable(this.group, false);
    // A log that extends past the snapshot has newer sessions.
    if (index > this.#committedIndex)
      this.#sessions = WriteSessionTable.decode(sessions, this.#kernel);
    await this.#closeReplica();
    await adopt?.();
    this.#failure.hasWrongRecord = false;
    const replica = await this.#reopen(index);
    if (!this.#isClosed && this.driver.isRunning) {
      const event = { type: 'snapshotInstalled', index, ...rest } as const;
      this.#committedIndex = Math.max(this.#committedIndex, index);
      const counted = this.#encodedSessions();
      probe('copy installed');
      this.driver.snapshotInstalled(this.group, { ...event, sessions: counted });
    }
    await this.#serve(replica);
  }

  /** The other replicas keep serving while this state is restored. */
  #stateFailed(replica: OpenReplica, error: ThemisError): void {
    if (replica !== this.#replica || this.#isClosed) return;
    if (this.#failure.isActive && (replica.isStalled || this.#failure.damage !== null)) return;
    this.#failure.begin(error);
    if (replica.isStalled) this.#awaitSpace(replica);
    else this.#stopServing();
  }

  /**
   * A state that is closed on a full disk may not open again, so a stalled state stays open until
   * space has been free for a while. Meanwhile it may lead, if its group has no quorum with room.
   */
  #awaitSpace(replica: OpenReplica, scarceChecks = 0): void {
    const { backend, setting } = this.#options;
    const { driver, group, log } = replica;
    const isCurrent = () => replica === this.#replica && !this.#isClosed;
    const isWaiting = () => isCurrent() && driver.isRunning && this.#failure.damage === null;
    const check = async (): Promise<void> => {
      const unflushedBytes = replica.state.store.tables?.unflushedBytes() ?? 0;
      const query = { ...setting, statePath: stateDirectory(setting.directory), unflushedBytes };
      const space = await backend
        .compute('reopen-space', query)
        .catch(harmless('the restore reports it'));
      if (!isWaiting()) return;
      const isTooEarly = space === 'scarce' && scarceChecks < scarceChecksMin;
      if (space === 'none') this.#awaitSpace(replica);
      else if (isTooEarly) this.#awaitSpace(replica, scarceChecks + 1);
      else this.#stopServing();
    };
    const isNeeded = driver.room?.needsFullDisks(group) === true;
    const hasAllEntries = !log.isBusy && this.#phase.kind !== 'feeding' && replica.isWhole;
    driver.stateUsable(group, replica.isStalled && hasAllEntries && isNeeded);
    this.#failure.retryLater(() => {
      if (isWaiting()) void check();
    }, limits.fullDiskCheckMs);
  }

  #stopServing(): void {
    this.driver.stateUsable(this.group, false);
    this.#options.changed(this.group);
    this.#restoreSoon();
  }

  #restoreLater(error: unknown): void {
    if (this.#isClosed || !this.driver.isRunning) return;
    this.#failure.restoreFailed(error);
    if (this.#failure.lacksSpace) this.#options.spendReserve?.();
    this.#restoreSoon();
  }

  #restoreSoon(): void {
    this.#failure.retryLater(() => {
      this.#changes
        .take(() => this.#restore())
        .catch((error: unknown) => {
          if (isThemisError(error, 'THEMIS_SNAPSHOT_CORRUPT')) this.#receiver.request();
          this.#restoreLater(error);
        });
    });
  }

  /** Reopens or rebuilds the state. */
  async #restore(): Promise<void> {
    const group = this.#paxos;
    if (!this.#failure.isActive || this.#isClosed || group === undefined) return;
    // First, because the replica may be writing a snapshot.
    await this.#closeReplica();
    await this.#markDamage();
    this.#failure.requireSoundSnapshot(![null, this.driver.self.node].includes(group.leader));
    // A salvage reads every table, so it is not repeated while the copy is on its way.
    const isAlone = group.membership.members.length === 1;
    const maySalvage = isAlone || !this.#receiver.isReceiving;
    const prepare = (logStart: number) => this.#prepare(logStart, { maySalvage });
    await this.#serve(await this.#open(await this.#sources.restore(group, maySalvage, prepare)));
  }

  /** At a start, the local files get another try: the error of a device may have passed. */
  #resumeRepair(replica: OpenReplica): void {
    this.driver.stateUsable(this.group, false);
    const resume = async (): Promise<void> => {
      const group = this.#paxos;
      if (group === undefined || replica !== this.#replica) return;
      if (await this.#sources.hasSoundSnapshot(group)) replica.stateFailed(lostKeys());
      else this.#caughtUp(replica);
    };
    this.#change(resume).catch(harmless('a restore follows'));
  }

  /** The replica has received every commit. */
  #caughtUp(replica: OpenReplica): void {
    const { acceptsLoss, changed } = this.#options;
    if (this.#isClosed || this.#failure.isActive) return;
    if (replica.doubts.ranges.length === 0) {
      this.#hasOldDoubts = false;
      this.#receiver.continued = null;
      this.driver.stateUsable(this.group, true);
    } else {
      const repair = new RangeRepair({
        ...this.#options,
        replica,
        exchange: this.#exchange,
        lagging: this.lagging,
        sources: this.#sources,
        acceptsLoss: acceptsLoss && this.#hasOldDoubts && this.#receiver.continued === null,
        surveyed: (mayLead) => {
          if (!this.#failure.isActive) this.driver.stateUsable(this.group, mayLead);
        },
        whileClosed: (work) => this.#whileClosed(replica, work),
        fetched: (to) => this.#receiver.continued?.fetched(to),
      });
      this.#phase = { kind: 'repairing', repair };
    }
    changed(this.group);
  }

  /** See RangeRepairDeps. */
  #whileClosed(replica: OpenReplica, work: () => Promise<void>): void {
    const change = async (): Promise<void> => {
      if (replica !== this.#replica || this.#isClosed || this.#failure.isActive) return;
      this.driver.stateUsable(this.group, false);
      this.#options.changed(this.group);
      await this.#closeReplica();
      await work().catch((error: unknown) => {
        if (isStateBroken(error)) this.#failure.begin(error);
        throw error;
      });
      this.#aside.repaired();
      await this.#serve(await this.#reopen(this.#closedIndex));
    };
    this.#change(change).catch(harmless('a restore follows'));
  }

  /** Makes the next open of the state rebuild it, if it is damaged. */
  async #markDamage(): Promise<void> {
    const { backend, setting } = this.#options;
    const { damage, areSnapshotsWrong } = this.#failure;
    if (damage !== null)
      await backend.compute('mark-corrupt', { ...setting, damage, areSnapshotsWrong });
    this.#failure.snapshotsRemoved();
  }

  async #reopen(logStart: number): Promise<OpenReplica> {
    await this.#closeReplica();
    return this.#open(await this.#prepare(logStart));
  }

  async #prepare(
    logStart: number,
    { isEmptied = false, maySalvage = false } = {},
  ): Promise<PreparedReplica> {
    const { backend, setting } = this.#options;
    const prepare = maySalvage ? prepareOrSalvage : prepareReplicaState;
    this.#prepared = await prepare(backend, setting, logStart);
    if (!isEmptied) this.#noteDamage();
    return this.#prepared;
  }

  /** Counts a rebuild after damage. Installing a snapshot over a sound state is no such rebuild. */
  #noteDamage(): void {
    const { rebuilt, damage = this.#failure.damage } = this.#prepared?.prepared ?? {};
    if (!rebuilt || damage === null) return;
    this.#options.metrics.stateRebuilds.inc();
    this.#aside.repaired();
    this.#failure.foundDamaged(damage);
  }

  async #closeReplica(): Promise<void> {
    const before = this.#replica;
    this.#replica = null;
    this.#phase = afterClose(this.#phase);
    this.#closedIndex = before?.appliedIndex ?? this.#closedIndex;
    await before?.close().catch(harmless('`findings` reports the failed state'));
  }

  /**
   * Applies the entries that were committed meanwhile, and serves again. Throws if the log lacks
   * some.
   */
  async #serve(replica: OpenReplica): Promise<void> {
    const group = this.#isClosed ? undefined : this.#paxos;
    const feed = group && new LogFeed(this.lagging, group, replica);
    try {
      if (feed?.needsDisk) await feed.fromDisk();
      if (feed?.needsDisk === false) feed.fromMemory(this.#committedIndex);
      if (!replica.isReadable) throw new ThemisError('THEMIS_UNAVAILABLE', 'It has failed again.');
    } catch (error) {
      await replica.close();
      throw error;
    }
    assert(this.#replica === null, 'the previous replica is closed before the next one serves');
    this.#replica = replica;
    this.#dormancy = null;
    this.#phase = settled;
    if (feed === undefined) return;
    if (this.#failure.damage !== null) {
      const path = stateDirectory(this.#options.setting.directory);
      const how = replica.isWhole ? 'it was replaced' : 'its sound blocks were kept';
      const what = `${how}: ${this.#failure.damage.why}`;
      this.backend.events.repaired({ kind: 'state', path, what });
    }
    this.#failure.end();
    if (feed.needsDisk) void this.#catchUp(replica, feed);
    else this.#caughtUp(replica);
  }

  /** Runs outside `#changes`, so that a close or a copy need not wait for it. Never rejects. */
  async #catchUp(replica: OpenReplica, feed: LogFeed): Promise<void> {
    const phase: RestorePhase = { kind: 'feeding' };
    this.#phase = phase;
    const isCurrent = () => this.#phase === phase && !this.#isClosed && !this.#failure.isActive;
    try {
      while (isCurrent() && feed.needsDisk) await feed.fromDisk();
      if (!isCurrent()) return;
      feed.fromMemory(this.#committedIndex);
      this.#phase = settled;
      this.#caughtUp(replica);
    } catch (error) {
      if (isCurrent()) this.#restoreLater(error);
    }
  }
}
