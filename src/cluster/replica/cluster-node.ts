/**
 * The storage of a node: its one log, and a host for each group. It is opened first and started
 * later, because it may vote only after the other nodes have stored its start.
 */

import {
  type ConsensusTiming,
  connectivityTiming,
  entryKinds,
  logStart,
  type MemberName,
  type RecoveredGroup,
} from '../../protocols/consensus/index.ts';
import {
  foundingMembers,
  generationOf,
  generationsMax,
  groupOf,
  type NodeMembership,
  packetIdOf,
  type SlotMap,
} from '../../protocols/metadata/index.ts';
import type { TransactionPeer } from '../../protocols/transaction/index.ts';
import {
  assert,
  inParallel,
  isThemisError,
  must,
  ThemisError,
  type Undo,
} from '../../runtime/base/index.ts';
import { limits, type ValidatedOptions } from '../../runtime/config/index.ts';
import { type Network, pause, systemFailure, type Transport } from '../../runtime/io/index.ts';
import { outcomeOf } from '../../runtime/pool/index.ts';
import type { ShardRepair } from '../../storage/blob/index.ts';
import { isShortCommand } from '../../storage/state/index.ts';
import { giveUpSegments, type Log, spaceLevels } from '../../storage/wal/index.ts';
import {
  type AuditProgress,
  type CopyReport,
  type FragmentNode,
  type ShardService,
  sumOfAudits,
} from '../../store/contract/index.ts';
import {
  type Backend,
  type ComputeTarget,
  DiskWatch,
  firstGroup,
  firstMembership,
  type LogReport,
  logRepair,
  stateDirectory,
  type WatchHistory,
} from '../../store/core/index.ts';
import type { WriteThrottle } from '../../store/writes/index.ts';
import { DiskRoom, type PeerDisks } from './driver/disk-room.ts';
import { fitnessBoundsFor } from './driver/fitness.ts';
import { NodeDriver } from './driver/node-driver.ts';
import type { ShardHost } from './host/shard-host.ts';
import { markDiverged } from './last-copy.ts';
import { endsAfter, type LogEnd, lastOf, unknownEnd, writeLogEnds } from './log-ends.ts';
import { blockBytesMaxOf, keptBytesMaxOf, segmentLimitsOf } from './log-limits.ts';
import { shardFolder } from './node-folder.ts';
import { NodeRest } from './node-rest.ts';
import type { NodeTelemetry } from './node-telemetry.ts';
import { ReplicationMeter } from './replication-meter.ts';
import { portsOf } from './sealed-file.ts';
import { ReplicaService } from './service/replica-service.ts';
import type { ForcedGroup } from './unsafe-recover.ts';
import type { LargeValues } from './values/cluster-values.ts';
import { FragmentUpkeep, type FragmentUpkeepDeps } from './values/fragment-upkeep.ts';

/** How many heartbeats the freeing of space waits for a state that failed to reopen. */
const reopenLooksMax = 50;

export interface ClusterNodeDeps {
  /** Locked by the caller as long as the node runs (node-folder.ts). */
  readonly directory: string;
  /** The membership in the folder; `self.boot` is the last start. */
  readonly membership: NodeMembership;
  readonly network: Network;
  /** Fragments of large values at the other nodes of the cluster. */
  readonly others: () => readonly FragmentNode[];
  /** The node's copy of the directory. Absent: one zone, and the default number of replicas. */
  readonly topology?: (() => NodeMembership) | undefined;
  /** Space that the log holds back for a full disk. Default limits.nodeReserveBytes. */
  readonly reserveBytes?: number | undefined;
  /** Absent: the disks of other nodes count as having room. */
  readonly disks?: PeerDisks | undefined;
  /** Whether a node, this one or another, has the option `leadLast`. Default: none has. */
  readonly leadsLast?: ((node: number) => boolean) | undefined;
  /** Present at a node with an archive. */
  readonly throttle?: WriteThrottle | undefined;
  /** Election timeouts for this network. Default: consensusTiming. */
  readonly timing?: ConsensusTiming | undefined;
  /** The shards of the cluster, for transactions over several. */
  readonly peerOf: (shard: number) => TransactionPeer;
  /** The newest slot map that the node knows. */
  readonly slots: () => SlotMap | null;
  /** Called when a group's members, or this node's role or service in it, have changed. */
  readonly changed: (group: number) => void;
  /** Called when a failure stops the node. */
  readonly failed: (error: ThemisError) => void;
}

export interface ClusterNodeOptions extends ClusterNodeDeps, NodeTelemetry {
  readonly backend: Backend;
  readonly options: ValidatedOptions;
  readonly clusterId: Uint8Array;
}

/** The result of opening a node's folder. */
export interface OpenedNode {
  readonly log: Log;
  readonly undo: Undo;
  readonly report: LogReport;
  readonly largeValues: LargeValues;
  /** The node appends to this list, in which its large values look for snapshots. */
  readonly hosts: ShardHost[];
  /** Opens the host of an additional group. */
  readonly openHost: (group: number) => Promise<ShardHost>;
  readonly recovered: Map<number, RecoveredGroup>;
  /** The groups whose state no file of the node had. */
  readonly lostStates: ReadonlySet<number>;
  readonly openMs: number;
  /** Where the logs ended when the node was closed, or null. */
  readonly ends: readonly LogEnd[] | null;
}

/**
 * Invariants: `hosts[g]` is the host of group g, and hosts are only appended; the node is started
 * at most once, and never again after a stop; after `start`, only the replicas hold entries.
 */
export class ClusterNode {
  readonly backend: Backend;
  readonly self: MemberName;
  readonly largeValues: LargeValues;
  readonly log: Log;
  readonly report: LogReport;
  readonly replication: ReplicationMeter;
  readonly openMs: number;
  /** Every group, by number. */
  readonly hosts: readonly ShardHost[];
  /** By the number of the shard. */
  readonly #services = new Map<number, ShardService>();
  readonly #options: ClusterNodeOptions;
  readonly #opened: OpenedNode;
  readonly #recovered: OpenedNode['recovered'];
  #driver: NodeDriver | null = null;
  readonly #rest: NodeRest;
  #isStarted = false;
  #transport: Transport | null = null;
  #failure: ThemisError | null = null;

  constructor(options: ClusterNodeOptions, opened: OpenedNode) {
    const { node, incarnation } = options.membership.self;
    this.self = { node, incarnation };
    this.#options = options;
    this.backend = options.backend;
    this.#opened = opened;
    this.log = opened.log;
    this.#recovered = opened.recovered;
    this.report = opened.report;
    this.largeValues = opened.largeValues;
    this.hosts = opened.hosts;
    assert(
      this.hosts.every(({ group }, at) => group === at),
      'hosts are ordered by group',
    );
    this.openMs = opened.openMs;
    this.#rest = new NodeRest({ ...options, ...opened });
    const { consensus, calls, timedAt } = options;
    this.replication = new ReplicationMeter({
      node,
      consensus,
      elected: (ms, isWinner) => {
        // The nodes of an embedded cluster share a meter, which counts an election once.
        if (isWinner || timedAt === 'replicas') calls.elected(ms);
      },
    });
  }

  get history(): WatchHistory {
    return this.#rest.history;
  }

  /** The node's folder, as compute tasks take it. */
  get folder(): Pick<ComputeTarget, 'directory' | 'kernel'> {
    return { directory: this.#options.directory, kernel: this.#options.options.kernel };
  }

  /** The service through which routers call a shard; undefined if the node lacks the shard. */
  serviceOf(shard: number): ShardService | undefined {
    const host = this.hosts[groupOf(shard)];
    const generation = generationOf(shard);
    if (host === undefined || generation > generationsMax) return undefined;
    return this.#services.getOrInsertComputed(shard, () => {
      const { options, timedAt } = this.#options;
      // The watches of an embedded store mark its nodes themselves, and those of modules do not.
      const history = timedAt === 'replicas' && !options.readOnly ? this.history : undefined;
      return new ReplicaService(host, this.self.node, generation, { ...this.#options, history });
    });
  }

  /** Joins the next group with these initial members; resolves when that is durable. */
  async addGroup(founders: readonly MemberName[]): Promise<void> {
    assert(this.#isStarted, 'a group is added after `start` has hosted the others');
    const group = this.hosts.length;
    // An earlier process may have exited after creating the journal, before recording the group.
    const recovered = this.#recovered.get(group) ?? firstGroup(firstMembership(founders));
    const host = await this.#opened.openHost(group);
    try {
      const driver = must(this.#driver, 'a node that runs has replicas');
      const join = await host.open(driver, recovered);
      join();
    } catch (error) {
      await host.close();
      throw error;
    }
    this.#opened.hosts.push(host);
    await host.driver.whenJournalled(group);
  }

  /** Committed entries that this node has not applied yet, over all groups. */
  get applyLag(): number {
    return this.hosts.reduce((sum, { group, appliedIndex }) => {
      const committed = this.#driver?.replica(group)?.commitIndex ?? 0;
      return sum + Math.max(0, committed - appliedIndex);
    }, 0);
  }

  /** The repair of large values, for each shard that this node leads and that has any. */
  get redundancies(): ShardRepair[] {
    return this.hosts.flatMap(({ replica }) => replica?.valueRepair?.repair ?? []);
  }

  /**
   * A group as recovered from this node's journal; null when the node never participated. After
   * `start` the result has no blocks, because the replica has taken them.
   */
  recovered(group: number): RecoveredGroup | null {
    return this.#recovered.get(group) ?? null;
  }

  /** Whether the open found no file with the group's state. */
  hasLostState(group: number): boolean {
    return this.#opened.lostStates.has(group);
  }

  /** An upper bound on the entries of the group that this node has ever accepted. */
  logEnd(group: number): LogEnd {
    const replica = this.#driver?.replica(group);
    const recovered = this.#recovered.get(group);
    let last: LogEnd = logStart;
    if (replica !== undefined) last = replica.nameAt(replica.nextIndex - 1) ?? unknownEnd;
    else if (recovered !== undefined) last = lastOf(recovered);
    if (replica?.isEndKnown ?? recovered?.tailKnown ?? true) return last;
    const hidden = this.#opened.ends?.[group] ?? unknownEnd;
    return endsAfter(hidden, last) ? hidden : last;
  }

  /** False when damage may hide entries at the end of a log. */
  get areEndsKnown(): boolean {
    return [...this.#recovered.values()].every(({ tailKnown }) => tailKnown);
  }

  /** Marks the log's missing files as obsolete, in case they reappear. Returns any failure. */
  giveUpMissing(): ThemisError | null {
    const { backend, directory } = this.#options;
    try {
      giveUpSegments(backend.fileSystem, directory, this.report.missing);
      return null;
    } catch (error) {
      const failure = systemFailure(`Writing to the log of ${directory}`, error);
      if (isThemisError(failure)) return failure;
      throw error;
    }
  }

  /** Stores the log ends, for a later open that finds the logs damaged. */
  writeLogEnds(): void {
    const { backend, directory, clusterId } = this.#options;
    const start = { clusterId, ...this.self, boot: this.report.boot };
    const ends = this.hosts.map(({ group }) => this.logEnd(group));
    try {
      writeLogEnds(portsOf(backend), directory, start, ends);
    } catch (error) {
      // Without the file, a damaged log counts as having an unknown end.
      if (!isThemisError(systemFailure('Writing the ends of the logs', error))) throw error;
    }
  }

  /** Starts the upkeep of local fragments. `unnamed` finds the values that no shard refers to. */
  keepFragments(unnamed: FragmentUpkeepDeps['unnamed']): void {
    const { backend, options, metrics } = this.#options;
    const { clock, timers, background } = backend;
    const { scrubBytesPerSecond } = options;
    const deps = { ...this.largeValues, unnamed, clock, timers, background, scrubBytesPerSecond };
    const upkeep = new FragmentUpkeep({ ...deps, metrics: metrics.repair, events: backend.events });
    upkeep.start();
    this.#opened.undo.add(() => upkeep.stop());
  }

  /** Problems of its replicas and its device, in sentences. */
  get findings(): string[] {
    if (!this.#isStarted) return [];
    const parts = [...this.hosts, this.largeValues.fragments];
    return [...new Set(parts.flatMap(({ findings }) => findings))];
  }

  /** For each shard that the node serves, the age of its oldest unfinished commit. */
  get commitAges(): { readonly group: number; readonly ms: number }[] {
    return this.hosts.flatMap(({ group, replica, isServing }) => {
      if (replica === null || !isServing) return [];
      return { group, ms: replica.store.transactionShard.participant.oldestMs };
    });
  }

  get copies(): CopyReport[] {
    return this.hosts.flatMap(({ copies }) => copies);
  }

  get audit(): AuditProgress {
    return sumOfAudits(this.hosts.flatMap(({ replica }) => replica?.audit.progress ?? []));
  }

  get driver(): NodeDriver | null {
    return this.#driver;
  }

  get isRunning(): boolean {
    return this.#driver?.isRunning === true;
  }

  /** The failure that stopped the node, or null. */
  get failure(): ThemisError | null {
    return this.#failure;
  }

  /**
   * Starts participating, and resolves when every group's journal is durable here. `forced` has the
   * state from which the surviving nodes continue (unsafe-recover.ts).
   */
  async start(forced: ReadonlyMap<number, ForcedGroup> = new Map()): Promise<void> {
    const { backend, membership, network, options, timing } = this.#options;
    const { clock, timers, random } = backend;
    assert(this.#driver === null, 'a node is started once');
    // After an unknown end or a forced log, new records may contradict those in the missing files.
    const failure = this.areEndsKnown && forced.size === 0 ? null : this.giveUpMissing();
    if (failure !== null) throw failure;
    for (const damage of this.report.damages) {
      backend.events.repaired(logRepair(damage, 'the replicas replace the entries that they need'));
    }
    const { electionTimeoutMs: minMs = limits.heartbeatTimeoutMs } = options;
    const adaptive = { minMs, maxMs: limits.adaptiveTimeoutMsMax };
    const transport = network.connect(this.self.node);
    this.#transport = transport;
    this.#driver = new NodeDriver({
      self: this.self,
      clusterId: packetIdOf(membership.clusterId),
      boot: this.report.boot,
      ballotCeiling: this.report.ballotCeiling,
      hasShortCommand: (block) => block.hasKind(entryKinds.command, isShortCommand),
      log: this.log,
      kernel: backend.kernel.kernel,
      clock,
      timers,
      random,
      transport,
      timing,
      connectivity: { ...connectivityTiming, adaptive },
      leadsLast: this.#options.leadsLast,
      fitness: fitnessBoundsFor(minMs),
      room: this.#createRoom(),
      keptBytesMax: keptBytesMaxOf(options),
      blockBytesMax: blockBytesMaxOf(this.report),
      ...this.#segmentLimits,
      observer: this.replication,
      endOfTurn: (task) => backend.endOfTurn(task),
      failed: (error) => this.#failed(error),
    });
    const driver = this.#driver;
    const joins: (() => void)[] = [];
    await inParallel(this.hosts.length, limits.statesOpenedAtOnce, async (group) => {
      const host = must(this.hosts[group], 'every group has a host');
      const force = forced.get(group);
      const known = force?.recovered ?? this.#recovered.get(group);
      const recovered = known ?? firstGroup(firstMembership(foundersOf(group, membership)));
      joins[group] = await host.open(driver, recovered, force?.records);
      const own = this.#recovered.get(group);
      if (own !== undefined) this.#recovered.set(group, { ...own, blocks: [] });
    });
    await this.largeValues.fragments.admit();
    // Join only now: opening states keeps the disk so busy that a leader would have to step down.
    if (!options.readOnly && driver.isRunning) this.#rest.start(driver);
    for (const join of joins) join();
    this.#isStarted = true;
    for (const { group } of this.hosts) await driver.whenJournalled(group);
  }

  /** Stops without notice to the other nodes, as a crash would; then releases its resources. */
  async stop(): Promise<void> {
    const hasRun = this.#driver !== null && this.#failure === null;
    this.#driver?.stop();
    for (const { replica } of this.hosts) replica?.stopValueRepair();
    void this.#driver?.room?.disk.close();
    this.#rest.close();
    this.#transport?.close();
    this.#failure ??= new ThemisError('THEMIS_CLOSED', `Node ${this.self.node} was stopped.`);
    try {
      for (const host of this.hosts) await host.close();
      if (hasRun) this.writeLogEnds();
    } finally {
      await this.#opened.undo.run();
    }
  }

  /** See NodeRest.beforeStop. Never rejects, since it only saves work. */
  async shortenLog(): Promise<void> {
    const driver = this.#driver;
    if (driver?.isRunning !== true || this.log.spaceLevel > spaceLevels.ok) return;
    const { linkedSegmentsMax = Number.POSITIVE_INFINITY } = this.#segmentLimits;
    await outcomeOf(() => this.#rest.beforeStop(driver, linkedSegmentsMax));
  }

  #failed(error: ThemisError): void {
    const { backend, directory } = this.#options;
    const hasDiverged = this.#driver?.hasDiverged === true;
    this.#failure = hasDiverged ? markDiverged(backend.fileSystem, directory, error) : error;
    this.#rest.close();
    this.#options.failed(this.#failure);
  }

  get #segmentLimits() {
    return segmentLimitsOf(
      this.report,
      this.#options.backend.repairsTables ? this.hosts.length : null,
    );
  }

  /** Compacts one state at a time, since a compaction needs space before it frees any. */
  async #freeSpace(): Promise<boolean> {
    const { backend, directory, metrics } = this.#options;
    const paths = this.hosts.map(({ group }) => stateDirectory(shardFolder(directory, group)));
    let isComplete = true;
    for (const host of this.hosts) {
      try {
        if ((await host.replica?.store.space.free(paths)) === false) isComplete = false;
      } catch (error) {
        metrics.countFailure(error);
        // The tables of a compaction that failed fill the disk until its state is opened again.
        for (let looks = 0; looks < reopenLooksMax; looks++) {
          if (!this.isRunning || !host.isRestoring) break;
          await pause(backend.timers, limits.heartbeatMs);
        }
      }
    }
    return isComplete;
  }

  #createRoom(): DiskRoom {
    const { backend, metrics, disks } = this.#options;
    const { clock, timers, events } = backend;
    const disk = new DiskWatch({
      log: this.log,
      clock,
      timers,
      events,
      checkMs: limits.heartbeatMs,
      committedIndex: () => this.hosts.reduce((sum, host) => sum + host.appliedIndex, 0),
      free: () => this.#freeSpace(),
      failed: metrics.countFailure,
      shed: () => {
        for (const host of this.hosts) host.shedJournal();
      },
      changed: () => void disks?.round(),
    });
    this.log.onFull(() => disk.logFull());
    this.#opened.undo.add(() => disk.close());
    return new DiskRoom({
      node: this.self.node,
      disk,
      peers: disks,
      groups: () => this.hosts.length,
      membersOf: (group) => this.#driver?.replica(group)?.membership.members ?? [],
      hears: (node) => this.#driver?.hears(node) === true,
    });
  }
}

/** A group's initial members. A node that joined later is not among them. */
function foundersOf(group: number, known: NodeMembership): readonly MemberName[] {
  const record = known.shards.find(({ shard }) => shard === group);
  if (record?.founders !== undefined) return record.founders;
  const members = foundingMembers(group, known.founders, known.replicas);
  return members.map((node) => ({ node, incarnation: 1 }));
}
