/**
 * The driver of one node: performs the effects of its replicas over one log, one transport and one
 * timer. Everything is injected, so that the same code runs in production and in the simulator.
 *
 * Invariants: records of a group reach the log in the order in which its replica wrote them, and
 * are confirmed to it only when durable; the ballot ceiling is raised before a promise passes it;
 * nothing is sent after a failure or `stop`.
 */

import {
  areConnected,
  type Ballot,
  type ConnectivityTiming,
  type ConsensusTiming,
  decodePacket,
  type EntryDraft,
  type EntryName,
  type Envelope,
  encodePacket,
  entryKinds,
  type GroupEvent,
  type GroupMessage,
  type GroupObserver,
  type GroupRole,
  type JournalRecord,
  type MemberName,
  type MembershipChange,
  type NodeEffect,
  type NodeEvent,
  type NodeGroupEffect,
  PaxosGroup,
  PaxosNode,
  quorumOf,
  type RecoveredGroup,
} from '../../../protocols/consensus/index.ts';
import { assert, isThemisError, messageOf, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  queueMicrotask,
  type Runtime,
  type TimerHandle,
  type Transport,
} from '../../../runtime/io/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import { type Log, spaceLevels } from '../../../storage/wal/index.ts';
import { firstRecord } from '../../../store/core/index.ts';
import type { DiskRoom } from './disk-room.ts';
import { DrivenGroup, diverged, type GroupListener, stopped } from './driven-group.ts';
import { Fitness, type FitnessBounds, fitnessBounds } from './fitness.ts';
import { JournalQueue, type JournalQueueOptions } from './journal-queue.ts';
import { LeaderLosses } from './leader-losses.ts';
import { type SegmentLimits, watchPinnedSegments } from './pinned-segments.ts';
import { ProposalRounds } from './proposal-rounds.ts';

export interface NodeDriverOptions extends Omit<Runtime, 'keepAlive'>, SegmentLimits {
  readonly self: MemberName;
  readonly clusterId: Uint8Array;
  /** Higher at every start of this node. */
  readonly boot: number;
  /** Ballots below it may be promised; the log raises it. */
  readonly ballotCeiling: Ballot;
  readonly hasShortCommand?: JournalQueueOptions['hasShortCommand'];
  readonly log: Log;
  readonly kernel: Kernel;
  readonly transport: Transport;
  readonly connectivity?: ConnectivityTiming;
  readonly leadsLast?: ((node: number) => boolean) | undefined;
  readonly timing?: ConsensusTiming | undefined;
  readonly fitness?: FitnessBounds;
  /** Absent: the node stores nothing on a full disk. */
  readonly room?: DiskRoom;
  /** Bytes of entries that a group keeps for members that lag behind. */
  readonly keptBytesMax?: number;
  /** Bytes of entries in one message and one record, unless a single entry is longer. */
  readonly blockBytesMax?: number;
  /** Runs a task at the end of this tick. Default: a microtask. */
  readonly endOfTurn?: (task: () => void) => void;
  /** Counts the events of the groups. */
  readonly observer?: GroupObserver;
  /** Called when the node has stopped after an error, after the listeners of its groups. */
  readonly failed?: (error: ThemisError) => void;
}

interface HostedGroup {
  readonly group: number;
  readonly recovered: RecoveredGroup;
  readonly listener: GroupListener;
  /** Records to append to the journal first, after the recovered ones. */
  readonly records?: readonly JournalRecord[];
}

export class NodeDriver {
  /** The node has stopped because a leader lacks entries that are committed here. */
  hasDiverged = false;
  readonly self: MemberName;
  readonly boot: number;
  readonly room: DiskRoom | undefined;
  readonly #options: NodeDriverOptions;
  readonly #node: PaxosNode<PaxosGroup>;
  readonly #journal: JournalQueue;
  readonly #outbox: Outbox;
  readonly #pinnedCheck: TimerHandle;
  readonly fitness: Fitness;
  readonly losses = new LeaderLosses();
  readonly rounds: ProposalRounds;
  readonly #groups = new Map<number, DrivenGroup>();
  /**
   * Durable records by group. Kept here because a replacement replica assumes that its first
   * records are durable already.
   */
  readonly #durableRecords = new Map<number, number>();
  readonly #afterOverload = new Set<() => void>();
  #events: NodeEvent[] = [];
  #stepping = false;
  #timer: { readonly atMs: number; readonly handle: TimerHandle } | null = null;
  #retry: TimerHandle | null = null;
  #state: 'running' | 'stopped' = 'running';
  #readIds = 0;
  /** Announced writes that have no answer yet. */
  #longWrites = 0;
  /** Rises whenever records become durable. */
  syncs = 0;
  /** Packets that were damaged, or of another cluster or version. */
  rejectedPackets = 0;

  constructor(options: NodeDriverOptions) {
    this.#options = options;
    const { self, boot, connectivity: timing, observer, log, kernel, ballotCeiling } = options;
    const { leadsLast } = options;
    this.self = self;
    this.boot = boot;
    this.room = options.room;
    this.#node = new PaxosNode<PaxosGroup>({ self, boot, timing, leadsLast, observer });
    this.fitness = new Fitness(
      options.fitness ?? fitnessBounds,
      () => options.room !== undefined && options.room.disk.level > spaceLevels.ok,
    );
    this.#journal = new JournalQueue({
      log,
      kernel,
      ballotCeiling,
      hasShortCommand: options.hasShortCommand,
      full: () => this.#logIsFull(),
      countsAsDeletes: () => options.room?.isNeededWhileFull === true,
      failed: (error) => this.#fail(error),
    });
    const { transport, clusterId, hasShortCommand, endOfTurn = queueMicrotask } = options;
    this.#outbox = new Outbox({ transport, clusterId, kernel, hasShortCommand, endOfTurn });
    this.rounds = new ProposalRounds(options.timers);
    log.listener = {
      durable: (stream, index, position) => this.#durable(stream, index, position),
      failed: (error) => this.#fail(error),
    };
    transport.receiver = (packets) => {
      if (this.isRunning) log.poll();
      for (const packet of packets) {
        for (const envelope of this.#decoded(packet)) this.#receive(envelope);
      }
    };
    transport.disconnected = (node) => this.#step({ type: 'disconnected', node });
    this.#pinnedCheck = watchPinnedSegments(options, {
      driven: (group) => (this.isRunning ? this.#groups.get(group) : undefined),
      rebase: (group, bytesMax) => this.rebase(group, bytesMax),
    });
  }

  get isRunning(): boolean {
    return this.#state === 'running';
  }

  hears(node: number): boolean {
    return this.#node.view.hears(node);
  }

  /** The boot number in the last heartbeat of another node; 0 without one. */
  bootOf(node: number): number {
    return this.#node.view.bootOf(node);
  }

  /** Whether heartbeats pass both ways. Each node sends them over its own connections. */
  isLinked(node: number): boolean {
    return areConnected(this.#node.view, this.#options.self.node, node);
  }

  /** Whether `relay` is linked to this node, and reports that it receives heartbeats of `node`. */
  hearsThrough(relay: number, node: number): boolean {
    return this.isLinked(relay) && this.#node.view.heardBy(relay).has(node);
  }

  /** Whether another node is reachable and reports that it is fit to lead. */
  canLead(node: number): boolean {
    return this.hears(node) && this.#node.view.isFit(node);
  }

  /** Whether a node should lead only while no other can. */
  leadsLast(node: number): boolean {
    return this.#node.view.leadsLast(node);
  }

  /**
   * Rises whenever any peer reports that a node appeared, vanished, restarted or changed its
   * fitness.
   */
  get viewVersion(): number {
    return this.#node.view.version;
  }

  replica(group: number): PaxosGroup | undefined {
    return this.#node.group(group);
  }

  /** `replica`, but undefined once the node has stopped. */
  runningReplica(group: number): PaxosGroup | undefined {
    return this.isRunning ? this.replica(group) : undefined;
  }

  /** Number of durable records in a group's journal; undefined until the group is added. */
  durableRecords(group: number): number | undefined {
    return this.#durableRecords.get(group);
  }

  /** Hosts a replica, replacing an existing one. A new journal begins with its membership. */
  addGroup({ group, recovered, listener, records = [] }: HostedGroup): void {
    assert(this.isRunning, 'a node that runs hosts groups');
    const { self, random, kernel, timing, keptBytesMax, blockBytesMax } = this.#options;
    this.#node.removeGroup(group);
    this.#groups.get(group)?.fail(stopped());
    if (!this.#durableRecords.has(group)) this.#durableRecords.set(group, recovered.sequence);
    const first = recovered.sequence === 0 ? [firstRecord(recovered), ...records] : records;
    let { sequence } = recovered;
    for (const record of first) this.#append(group, ++sequence, record);
    const replica = this.#node.addGroup(
      group,
      (view) =>
        new PaxosGroup({
          group,
          self,
          priority: 0,
          view,
          random: random.stream(`election ${self.node} ${group}`),
          recovered: { ...recovered, sequence },
          kernel,
          timing,
          keptBytesMax,
          blockBytesMax,
        }),
    );
    const awaited = first.length === 0 ? null : sequence;
    const driven = new DrivenGroup({ group, replica, listener }, recovered, awaited);
    this.#groups.set(group, driven);
    this.#stepGroup(group, { type: 'tick' });
  }

  /** Resolves when the first records of the group's journal are durable. */
  whenJournalled(group: number): Promise<void> {
    return this.#drivenGroup(group).whenJournalled();
  }

  /** Resolves when the group's whole journal is durable. */
  whenSynced(group: number): Promise<void> {
    return this.#drivenGroup(group).whenSynced(this.#durableRecords.get(group) ?? 0);
  }

  /**
   * Proposes drafts in order; returns the index of the first. The caller has checked `canPropose`.
   */
  propose(group: number, drafts: readonly EntryDraft[]): number {
    const { replica } = this.#drivenGroup(group);
    const first = replica.nextIndex;
    this.#stepGroup(group, { type: 'propose', drafts });
    return first;
  }

  /** Whether too many records wait for the log to accept proposals. */
  get isOverloaded(): boolean {
    return this.#journal.isOverloaded;
  }

  /** Calls back once, when `isOverloaded` has ended. */
  afterOverload(callback: () => void): void {
    this.#afterOverload.add(callback);
  }

  /**
   * The index that a linearizable read must see applied. Rejects with THEMIS_NOT_LEADER unless this
   * replica can confirm its leadership.
   */
  readIndex(group: number): Promise<number> {
    const driven = this.#groups.get(group);
    if (driven === undefined || !this.isRunning) return Promise.reject(stopped());
    const id = ++this.#readIds;
    return new Promise((resolve, reject) => {
      driven.reads.set(id, { resolve, reject });
      this.#stepGroup(group, { type: 'read', id });
    });
  }

  /**
   * A long write follows. Neither this node nor its peers take its stalls for a failure, until a
   * little after the returned function is called. `graceMs` extends the limit of that time.
   */
  expectStalls(graceMs = 0): () => void {
    const { clock } = this.#options;
    const untilMs = clock.monotonicMs() + limits.adaptiveTimeoutMsMax + graceMs;
    this.#longWrites++;
    this.#setBusy(Math.max(untilMs, this.fitness.busyUntilMs));
    return () => {
      if (--this.#longWrites === 0) this.#setBusy(clock.monotonicMs() + limits.heartbeatTimeoutMs);
    };
  }

  #setBusy(untilMs: number): void {
    this.fitness.busyUntilMs = untilMs;
    this.#step({ type: 'busy', untilMs });
  }

  /** Transfers leadership; resolves with whether that succeeded. */
  async transfer(group: number, to: number): Promise<boolean> {
    // A leader accepts no proposal during a transfer.
    while (!this.rounds.isEmpty) await this.rounds.next();
    const driven = this.#drivenGroup(group);
    return new Promise((resolve) => {
      driven.transfers.push(resolve);
      this.#stepGroup(group, { type: 'transfer', to });
    });
  }

  /** Resolves when the change is committed; rejects with THEMIS_UNAVAILABLE when it is refused. */
  async changeMembership(group: number, change: MembershipChange): Promise<void> {
    // The change takes the next index, which a waiting command may have been encoded for.
    while (!this.rounds.isEmpty) await this.rounds.next();
    const driven = this.#drivenGroup(group);
    return new Promise((resolve, reject) => {
      driven.changes.push({ resolve, reject });
      this.#stepGroup(group, { type: 'changeMembership', change });
    });
  }

  /** The state, or its snapshot, is durable: the log may be truncated. */
  compact(group: number, snapshot: EntryName, sessions: Uint8Array): void {
    const { index, ballot: entryBallot, chain } = snapshot;
    this.#groups.get(group)?.released(index);
    this.#stepGroup(group, { type: 'compact', index, entryBallot, chain, sessions });
  }

  /** Rewrites a journal at the log's end. False if it is too long, and needs a snapshot first. */
  rebase(group: number, bytesMax?: number): boolean {
    const driven = this.#drivenGroup(group);
    const { appendedSequence } = driven;
    this.#stepGroup(group, { type: 'rebase', bytesMax });
    return driven.appendedSequence !== appendedSequence;
  }

  snapshotInstalled(
    group: number,
    event: Extract<GroupEvent, { type: 'snapshotInstalled' }>,
  ): void {
    const driven = this.#drivenGroup(group);
    driven.skipTo(event.index);
    this.#stepGroup(group, event);
  }

  snapshotEnded(group: number, to: number, installed: boolean): void {
    this.#stepGroup(group, { type: 'snapshotEnded', to, installed });
  }

  /** A replica leads only while its state is usable. */
  stateUsable(group: number, isUsable: boolean): void {
    this.#stepGroup(group, { type: 'stateUsable', isUsable });
  }

  /** A comparison has found this replica's state wrong. If that recurs, the node fails. */
  stateDiverged(group: number, index: number): void {
    const { listener } = this.#drivenGroup(group);
    try {
      listener.stateDiverged(index);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Sends a message outside the protocol's steps: about a snapshot, or a range of a state. */
  send(to: number, message: GroupMessage): void {
    const { replica } = this.#drivenGroup(message.group);
    const toIncarnation = this.#node.incarnationOf(to, replica);
    this.#outbox.add(to, [{ from: this.#options.self, to, toIncarnation, message }]);
  }

  /** The owner closes the log and the transport. */
  stop(): void {
    this.#end(stopped());
  }

  #drivenGroup(group: number): DrivenGroup {
    const driven = this.#groups.get(group);
    if (driven === undefined || !this.isRunning) throw stopped();
    return driven;
  }

  #stepGroup(group: number, event: GroupEvent): void {
    this.#step({ type: 'group', group, event });
  }

  /** Steps the core. Events that its effects cause are queued and stepped in order. */
  #step(event: NodeEvent): void {
    if (!this.isRunning) return;
    if (this.#stepping) {
      this.#events.push(event);
      return;
    }
    this.#stepping = true;
    try {
      this.#stepAll(event);
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#stepping = false;
    }
    this.#setTimer();
  }

  #stepAll(first: NodeEvent): void {
    this.#stepOne(first);
    while (this.#events.length > 0) {
      const events = this.#events;
      this.#events = [];
      for (const event of events) this.#stepOne(event);
    }
  }

  #stepOne(event: NodeEvent): void {
    if (!this.isRunning) return;
    const effects: NodeEffect[] = [];
    this.#node.step(event, this.#options.clock.monotonicMs(), effects);
    for (const effect of effects) this.#perform(effect);
  }

  #perform(effect: NodeEffect): void {
    if (effect.type === 'send') this.#outbox.add(effect.to, effect.envelopes);
    else this.#performOf(this.#drivenGroup(effect.group), effect.effect);
  }

  #performOf(driven: DrivenGroup, effect: NodeGroupEffect): void {
    const { group } = driven;
    switch (effect.type) {
      case 'append':
        driven.appendedSequence = effect.sequence;
        this.#append(group, effect.sequence, effect.record);
        if (effect.record.type === 'accept') this.#pollAtAnswer(driven);
        break;
      case 'truncateJournal':
        assert(driven.continuesSnapshot, 'the log continues the snapshot that a replica keeps');
        this.#truncate(group, effect.sequence);
        break;
      case 'diverged':
        this.hasDiverged = true;
        this.#fail(diverged(group, effect.why));
        break;
      case 'readEntries':
        void this.#readEntries(driven, effect.to, effect.first);
        break;
      case 'role':
        this.#noteRole(driven, effect.role);
        driven.deliver(effect);
        break;
      default:
        driven.deliver(effect);
    }
  }

  async #readEntries({ group, listener }: DrivenGroup, to: number, first: number): Promise<void> {
    const block = (await listener.readEntries?.(to, first)) ?? null;
    this.#stepGroup(group, { type: 'entriesRead', to, first, block });
  }

  #noteRole({ group, replica }: DrivenGroup, role: GroupRole): void {
    const nowMs = this.#options.clock.monotonicMs();
    const trouble = this.fitness.trouble(nowMs, nowMs - (this.#timer?.atMs ?? nowMs));
    this.losses.changed({ group, role, loss: replica.loss }, trouble, nowMs);
  }

  #append(...record: Parameters<JournalQueue['append']>): void {
    this.fitness.appended(this.#options.clock.monotonicMs());
    this.#journal.append(...record);
  }

  /**
   * A leader commits nothing before a follower answers, so it polls its log then, or at its next
   * timer. That delay counts as a wait for the log, so after a long wait the log reports at once.
   */
  #pollAtAnswer({ replica }: DrivenGroup): void {
    if (!replica.canPropose || this.#journal.isWaiting) return;
    const isQuick = this.fitness.lastWaitMs < limits.polledWaitMsMax;
    if (isQuick && quorumOf(replica.membership) > 1) this.#options.log.reportAfterPoll();
  }

  #truncate(group: number, sequence: number): void {
    const done = this.#options.log.truncate(group, sequence);
    // A closed log needs no truncation; any other error fails the node.
    done.catch((error: unknown) => {
      if (!isThemisError(error, 'THEMIS_CLOSED')) this.#fail(error);
    });
  }

  #durable(group: number, sequence: number, position: number): void {
    const { log, clock } = this.#options;
    log.release(position);
    this.syncs++;
    this.#durableRecords.set(group, sequence);
    if (!this.isRunning) return;
    this.#journal.flush();
    this.fitness.durable(clock.monotonicMs(), log.inFlight > 0 || this.#journal.isWaiting);
    if (this.#afterOverload.size > 0) this.#endOverload();
    const driven = this.#groups.get(group);
    if (driven === undefined) return;
    driven.journalled(sequence);
    this.#stepGroup(group, { type: 'durable', sequence });
  }

  #endOverload(): void {
    for (const callback of this.#afterOverload) {
      // The writes of one shard may overload the log again.
      if (this.isOverloaded) return;
      this.#afterOverload.delete(callback);
      callback();
    }
  }

  #logIsFull(): void {
    this.fitness.full();
    if (this.#retry !== null) return;
    this.#retry = this.#options.timers.after(limits.heartbeatMs, () => {
      this.#retry = null;
      if (this.isRunning) this.#journal.flush();
    });
    this.#updateFitness();
  }

  /** Drops a packet that is invalid. */
  #decoded(packet: Uint8Array): Envelope[] {
    if (!this.isRunning) return [];
    const { clusterId, kernel } = this.#options;
    try {
      return decodePacket(packet, clusterId, kernel);
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_MESSAGE_INVALID')) throw error;
      this.rejectedPackets++;
      return [];
    }
  }

  #receive(envelope: Envelope): void {
    const { message } = envelope;
    if (bringsLongWrite(message)) {
      // The entry may stall this follower again when it is committed, and so may the next wave.
      const untilMs = this.#options.clock.monotonicMs() + limits.commitWaveMsMax;
      this.#setBusy(Math.max(untilMs, this.fitness.busyUntilMs));
    }
    if (this.#hasRoomFor(envelope)) this.#step({ type: 'receive', envelope });
    else if (message.type === 'accept' && this.#isNewLeader(message)) {
      // A replica without a state drops entries, but must learn the leader to ask it for a
      // snapshot.
      const announcement = { ...envelope, message: { ...message, block: null } };
      this.#step({ type: 'receive', envelope: announcement });
    }
  }

  #isNewLeader({ group, ballot }: { readonly group: number; readonly ballot: number }): boolean {
    const replica = this.replica(group);
    return replica !== undefined && (replica.leader === null || replica.followedBallot < ballot);
  }

  /** Drops entries for which there is no room; the leader sends them again. */
  #hasRoomFor({ message }: Envelope): boolean {
    if (message.type !== 'accept' || message.block === null) return true;
    const listener = this.#groups.get(message.group)?.listener;
    const isBusy = listener?.isBusy === true;
    if (isBusy) listener.entriesDropped?.();
    return !isBusy && !this.#journal.isOverloaded && this.room?.declines(message.group) !== true;
  }

  /** Sets the timer for the next deadline. A timer that fires too early is set again. */
  #setTimer(): void {
    if (!this.isRunning) return;
    const atMs = Math.min(this.#node.wakeAtMs, this.fitness.checkAtMs);
    if (atMs === Number.POSITIVE_INFINITY || (this.#timer !== null && this.#timer.atMs <= atMs))
      return;
    this.#timer?.handle.cancel();
    const nowMs = this.#options.clock.monotonicMs();
    const delayMs = Math.max(0, Math.ceil(atMs - nowMs));
    const handle = this.#options.timers.after(delayMs, () => this.#wake());
    this.#timer = { atMs: Math.max(atMs, nowMs), handle };
  }

  #wake(): void {
    const timer = this.#timer;
    this.#timer = null;
    if (timer === null || !this.isRunning) return;
    const nowMs = this.#options.clock.monotonicMs();
    this.fitness.late(nowMs - timer.atMs, nowMs);
    this.#options.log.poll();
    this.#updateFitness();
    this.#step({ type: 'tick' });
  }

  #updateFitness(): void {
    const nowMs = this.#options.clock.monotonicMs();
    // Without a quorum with room, stay fit: another leader would do no better, and none might be
    // elected.
    const fit = this.fitness.isFit(nowMs, this.room?.isNeededWhileFull);
    this.fitness.checked(nowMs);
    if (fit !== this.#node.view.fit) this.#step({ type: 'fitness', fit });
  }

  #fail(error: unknown): void {
    if (!this.isRunning) return;
    const failure = isThemisError(error)
      ? error
      : new ThemisError('THEMIS_LOG_FAILED', `The node failed (${messageOf(error)}).`, error);
    this.#end(failure);
    for (const { listener } of this.#groups.values()) listener.failed(failure);
    this.#options.failed?.(failure);
  }

  #end(why: ThemisError): void {
    if (!this.isRunning) return;
    this.#state = 'stopped';
    this.#events = [];
    this.#timer?.handle.cancel();
    this.#retry?.cancel();
    this.#pinnedCheck.cancel();
    this.#journal.end();
    this.#outbox.close();
    this.rounds.close();
    for (const driven of this.#groups.values()) driven.fail(why);
  }
}

function bringsLongWrite(message: Envelope['message']): boolean {
  const block = message.type === 'accept' ? message.block : null;
  if (block === null || block.bytes < limits.longWriteBytes) return false;
  return block.hasKind(entryKinds.command, (_memory, _at, bytes) => bytes >= limits.longWriteBytes);
}

interface OutboxOptions
  extends Pick<NodeDriverOptions, 'transport' | 'clusterId' | 'kernel' | 'hasShortCommand'> {
  /** Runs a task at the end of this tick. */
  readonly endOfTurn: (task: () => void) => void;
}

/**
 * Collects a node's messages until the end of the tick, and sends one packet to each receiver.
 * Heartbeats have packets of their own, so that bulk data cannot make a node appear dead.
 *
 * Invariants: messages to one node keep their order, except heartbeats; nothing is sent after
 * `close`.
 */
export class Outbox {
  readonly #options: OutboxOptions;
  #envelopes = new Map<number, Envelope[]>();
  #isClosed = false;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  add(to: number, envelopes: readonly Envelope[]): void {
    if (this.#isClosed || envelopes.length === 0) return;
    if (this.#envelopes.size === 0) this.#options.endOfTurn(() => this.#send());
    const waiting = this.#envelopes.get(to);
    if (waiting === undefined) this.#envelopes.set(to, [...envelopes]);
    else waiting.push(...envelopes);
  }

  /** Drops unsent messages. */
  close(): void {
    this.#isClosed = true;
    this.#envelopes.clear();
  }

  #send(): void {
    const { transport, clusterId, kernel, hasShortCommand } = this.#options;
    const all = this.#envelopes;
    this.#envelopes = new Map();
    for (const [to, envelopes] of all) {
      const heartbeats = envelopes.filter(({ message }) => message.type === 'heartbeat');
      const others = envelopes.filter(({ message }) => message.type !== 'heartbeat');
      if (heartbeats.length > 0) {
        transport.send(to, encodePacket(heartbeats, clusterId, kernel), true);
      }
      if (others.length > 0)
        transport.send(to, encodePacket(others, clusterId, kernel, hasShortCommand));
    }
  }
}
