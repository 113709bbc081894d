/** A node as operators see it: its status, checks, report, verdict and events. */

import { askEvents, type GatheredEvents } from '../../../network/session/index.ts';
import {
  clusterLevel,
  featureLevel,
  groupOf,
  type NodeMembership,
  replicasWantedIn,
  slotOf,
} from '../../../protocols/metadata/index.ts';
import { isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { countRepairs, type EventQuery } from '../../../runtime/events/index.ts';
import { packageVersion, whyNoThreads, within } from '../../../runtime/io/index.ts';
import { DiskGauge, diskFamilies } from '../../../runtime/slo/index.ts';
import { familyOf, type MetricFamily, MetricsArena } from '../../../runtime/telemetry/index.ts';
import { type RepairCounts, repairCountsOf } from '../../../storage/blob/index.ts';
import {
  decodeRestore,
  type Health,
  type NodeReport,
  type ReportedFinding,
  restoreKey,
} from '../../../store/contract/index.ts';
import {
  arenaText,
  defineHealthGauges,
  scrapeOf,
  scrapeText,
  unjudgedNode,
} from '../../../store/core/index.ts';
import {
  asFinding,
  findingSentence,
  notServingYet,
  stuckCommitsText,
} from '../../../store/health/index.ts';
import type { ReplicaSummary } from '../../replica/index.ts';
import { addressesOf, placedGroups } from '../directory/known-nodes.ts';
import { type NodeContext, notServing } from '../directory/node-context.ts';
import type { NodeSlots } from '../directory/node-slots.ts';
import type { NodeCheck, NodeFailure, NodeStatus } from '../node.ts';
import type { NodeEnvironment, NodeHandlers } from '../node-links.ts';
import type { NodePeers } from '../peers/node-peers.ts';
import { ApplicationSpace } from './application-space.ts';
import { CatchUp } from './catch-up.ts';
import { HealthWatch, reportedDirectory } from './health-watch.ts';
import {
  awayNodes,
  hasLeft,
  nodeChecks,
  readinessOf,
  whyCatchingUp,
  whyNotStoring,
} from './node-checks.ts';
import { NodeEvents } from './node-events.ts';
import { ReplicaWatch } from './replica-watch.ts';

/** Invariant: a node that has caught up once counts as caught up until it stops. */
export class NodeObserver {
  readonly #node: NodeContext;
  readonly #slots: NodeSlots;
  /** The path of the node's folder. */
  readonly #folder: string;
  readonly #events: NodeEvents;
  readonly #health: HealthWatch;
  readonly #applications: ApplicationSpace;
  readonly #replicas = new ReplicaWatch();
  readonly #catchUps = new Map<number, CatchUp>();
  /** By group: its leader, and when the previous leader was lost (monotonic). */
  readonly #leaders = new Map<number, { leader: number | null; leftMs: number }>();
  readonly #arena = new MetricsArena();
  readonly #ready = this.#arena.gauge('themis_node_ready', '1 while /readyz answers 200.');
  readonly #mayStop = this.#arena.gauge(
    'themis_node_may_stop',
    '1 while all data stays available without this node.',
  );
  #waiting: ReturnType<typeof waitingMetrics> | null = null;
  /** Whether this node's replica has the record of a running restore, and leads its shard. */
  restore: 'none' | 'followed' | 'led' = 'none';
  /** Never reset: under overload, lag must not take every node out of service. */
  #hasCaughtUp: boolean;
  /** All rounds in which no reports were collected. Their time does not count as replica lag. */
  #skippedRounds = 0;
  /** Skipped rounds since the last collection. */
  #pausedRounds = 0;
  /** Consecutive rounds in which the node was not ready. */
  #unreadyRounds = 0;
  #drainingSinceMs: number | undefined;

  constructor(node: NodeContext, peers: NodePeers, slots: NodeSlots, folder: string) {
    const { environment, record } = node;
    this.#node = node;
    this.#slots = slots;
    this.#folder = folder;
    this.#events = new NodeEvents(environment.events, record.current, node.zone);
    environment.events.node = record.current?.self.node ?? null;
    countRepairs(environment.events, this.#arena);
    this.#hasCaughtUp = environment.isObserved !== true;
    this.#applications = new ApplicationSpace(node);
    this.#health = new HealthWatch({
      timers: environment.timers,
      events: environment.events,
      peers,
      directory: () => (record.current?.revision === 0 ? null : record.current),
      report: () => this.report(),
      collected: (reports) => environment.archiver?.observe(reports),
      judged: (health) => this.#applications.judged(health),
      received: ({ groups }) => {
        for (const { group, role, commit } of groups) {
          if (role === 'leader') this.#sample(group, commit);
        }
      },
    });
  }

  /** The last judged health; null at first. About a second old, or more while the node is idle. */
  get latest(): Health | null {
    return this.#health.latest;
  }

  /** Healthy, and nothing is being moved, copied or repaired. */
  get isSettled(): boolean {
    const { latest } = this;
    const isWell = latest?.verdict === 'healthy' && latest.findings.length === 0;
    return isWell && latest.activities.length === 0 && this.#node.phase === 'ready';
  }

  get leadsDirectory(): boolean {
    return (this.#node.engine?.metadataBallot ?? null) !== null;
  }

  /** The number of log syncs so far; it rises while the node writes. */
  get syncs(): number {
    return this.#node.engine?.node.driver?.syncs ?? 0;
  }

  /** A cheap fingerprint of the node's state; NodeRounds compares it between rounds. */
  signs(): string {
    const { gossip, engine } = this.#node;
    const { count, losses } = engine?.largeValues.fragments ?? {};
    const crowding = this.#applications.report()?.map(({ isCrowding }) => isCrowding);
    const disk = [
      crowding,
      engine?.logState,
      engine?.diskTrouble?.state,
      engine?.isDiskFull,
      count,
      losses,
    ];
    const peers = [engine?.node.driver?.viewVersion, gossip.changes];
    return [...disk, ...peers, ...this.#security(), ...this.#stuckCommits()].join();
  }

  start(): void {
    if (this.#node.environment.isObserved !== true) return;
    this.#health.start(() => {
      if (this.#node.isCalm) return null;
      const isCatchingUp = this.#node.phase === 'ready' && this.catchingUp() !== '';
      const isSpaced = this.#node.phase === 'ready' && this.#roundsOfCollection > 1;
      if (!isCatchingUp) return isSpaced ? null : this.#applications.verdictPauseMs;
      const shardsMs = (this.#node.record.current?.groups ?? 0) * limits.healthPollShardMs;
      return Math.min(limits.healthPollMs, Math.max(limits.healthPollStartMs, shardsMs));
    });
  }

  async health(): Promise<Health> {
    if (this.restore === 'led') await this.#recheckRestore();
    const health = await this.#health.collect();
    if (health !== null) return health;
    const { phase, waitsFor } = this.#node;
    throw notServing(phase === 'starting' ? waitsFor : 'it is stopping');
  }

  /** The events of all nodes that answer in time. */
  events(query: EventQuery): Promise<GatheredEvents> {
    const { events, timers } = this.#node.environment;
    return askEvents(this.#health.others(), { query, timers, own: events.all });
  }

  metStranger(other: NodeMembership): void {
    this.#events.stranger(other, this.#node.address);
  }

  repairCounts(): RepairCounts {
    return repairCountsOf(this.#node.engine?.telemetry.arena);
  }

  async metricsText(): Promise<string> {
    const { engine } = this.#node;
    const own = this.latest?.nodes.find(({ node }) => node === this.#self);
    this.#ready.set(readinessOf(this.checks()).reasons.length === 0 ? 1 : 0);
    // The verdict does not list a node that has left.
    this.#mayStop.set(this.latest !== null && (own?.whyNotStop ?? null) === null ? 1 : 0);
    const { archiver } = this.#node.environment;
    const archive = archiver ? await arenaText(archiver.metrics()) : '';
    const ofShards = await (engine?.metricsText() ?? this.#waitingText());
    const ofNode = await scrapeText(
      scrapeOf(this.#arena, [zoneFamily(this.latest), ...this.#applications.families()]),
    );
    return ofShards + ofNode + archive;
  }

  status(): NodeStatus {
    const { address, phase, engine, record } = this.#node;
    const { current } = record;
    return {
      clusterId: current?.clusterId ?? null,
      node: current?.self.node ?? null,
      incarnation: current?.self.incarnation ?? null,
      address,
      phase,
      nodes: current?.nodes ?? [],
      shards: current?.shards ?? [],
      replicas: current?.replicas ?? replicasWantedIn(current ?? {}),
      groups: placedGroups(current, engine?.groups() ?? []),
    };
  }

  /** The answer of `ShardingService.Status`, which lists only voting replicas. */
  grpcStatus(): ReturnType<NodeHandlers['status']> {
    const reports = this.#node.engine?.valueReports ?? [];
    const voting = this.#openGroups().filter(({ role }) => role !== 'none' && role !== 'learner');
    const replicas = voting.map(({ group, leader, applied }) => {
      const report = reports.find(({ shardId }) => shardId === `${group}`);
      const largeValues = report && {
        degraded: report.documentsDegraded,
        lost: report.documentsUnrecoverable,
        redundancyLeft: report.redundancyLeft ?? 0,
      };
      return { shard: group, leader: leader ?? 0, appliedIndex: applied, largeValues };
    });
    return { version: packageVersion(), node: this.#self, replicas };
  }

  checks(): readonly NodeCheck[] {
    const { environment, record, phase, waitsFor } = this.#node;
    // A split's new shard has no slots yet, so its lack of a leader affects no call.
    const isUnused = (group: number) => record.current?.slots?.rangesOf(group).length === 0;
    return nodeChecks({
      ...this.#peers(),
      phase,
      waitsFor,
      whyClosed: this.#node.gate.whyClosed,
      groups: this.#openGroups().filter(
        ({ group, leader }) => leader !== null || group === 0 || !isUnused(group),
      ),
      findings: this.#findings(),
      security: this.#security(),
      isExpired: environment.links.isExpired?.() === true,
      catchingUp: this.catchingUp(),
      notStoring: whyNotStoring(this.#self, this.latest),
    });
  }

  /** The report for a caller, who may have finished a restore since the last poll. */
  currentReport(): NodeReport | Promise<NodeReport> {
    if (this.restore !== 'led') return this.report();
    return this.#recheckRestore().then(() => this.report());
  }

  report(): NodeReport {
    const { environment, record, phase, waitsFor, engine } = this.#node;
    const { links, clock, owner, archiver } = environment;
    const archive = archiver?.status();
    this.#sampleReplicas();
    this.#sampleLags();
    // The nodes of an embedded store serve already before they have read the directory.
    const isStarting = phase === 'starting' && owner === undefined;
    const numbers = record.current?.nodes.map(({ node }) => node) ?? [];
    const groups = this.#openGroups();
    const placed = new Set(groups.flatMap(({ group, role }) => (role === 'none' ? [] : group)));
    const isPlaced = ({ group }: ReplicaSummary): boolean => placed.has(group);
    const repairs = engine?.node.redundancies ?? [];
    const parityMin = Math.min(...repairs.map((repair) => repair.parityMin));
    const valuesByCriticalZone = repairs.flatMap(({ counts }) => {
      return [...(counts?.placement.valuesByCriticalZone ?? [])];
    });
    this.#noteLeaders(groups);
    if (phase === 'draining') this.#drainingSinceMs ??= clock.wallMs();
    const starting = notServingYet(this.#self, waitsFor);
    const problems = isStarting ? [asFinding(starting)] : this.#problems(archive?.problem);
    return {
      kernel: engine?.kernel.name ?? '',
      version: packageVersion(),
      phase,
      drainingSinceMs: this.#drainingSinceMs,
      waitsFor: isStarting ? waitsFor : undefined,
      findings: problems.map(findingSentence),
      problems,
      groups: this.#replicaReports(groups),
      outgoing: this.#replicaReports(engine?.openGroups().filter((one) => !isPlaced(one)) ?? []),
      shards: engine?.valueReports ?? [],
      oldestSnapshot: engine?.pins.oldest ?? null,
      notStoring: engine?.node.driver?.fitness.finding(clock.monotonicMs()) ?? undefined,
      disk: engine?.diskTrouble ?? undefined,
      isExpired: links.isExpired?.() === true,
      ...(owner === undefined && { hears: numbers.filter((node) => engine?.hears(node)) }),
      fragments: engine?.largeValues.fragments.count ?? 0,
      isDeviceFailed: (engine?.largeValues.fragments.findings.length ?? 0) > 0,
      stripeWidthMax: Math.max(0, ...repairs.map(({ counts }) => counts?.widthMax ?? 0)),
      ...(Number.isFinite(parityMin) && { parityMin }),
      ...(valuesByCriticalZone.length > 0 && { valuesByCriticalZone }),
      segmentBytes: engine?.node.report.segmentBytes,
      directory: isStarting || owner !== undefined ? undefined : reportedDirectory(record.current),
      split: this.#slots.report(),
      audit: engine?.node.audit,
      copies: engine?.node.copies,
      applications: this.#applications.report(),
      ...(archive && { archive }),
    };
  }

  /** Call it when the node is ready. The leader of the metadata shard writes the archive. */
  startArchive(peers: NodePeers): void {
    const store = () => this.#node.store();
    const { archiver, events } = this.#node.environment;
    const term = () => this.#node.engine?.metadataBallot ?? null;
    const isUpgraded = () => clusterLevel(this.#node.record.current) >= featureLevel;
    archiver?.start({ events, store, term, isUpgraded, askWriter: () => peers.archiveProgress() });
  }

  directoryChanged(): void {
    const { environment, record } = this.#node;
    if (record.current === null) return;
    environment.events.node = record.current.self.node;
    this.#events.directory(record.current);
    this.publishServing();
  }

  /** Sets the answer to gRPC's health checks. */
  publishServing(): void {
    const { environment, record, phase, gate } = this.#node;
    const isOut = hasLeft(this.#self, record.current?.nodes ?? []) || gate.whyClosed !== null;
    const isUnready = this.#unreadyRounds >= limits.unreadyRounds;
    environment.links.setServing(phase === 'ready' && !isOut && !isUnready);
  }

  /** For gRPC, a node that is still catching up counts as serving: it forwards calls to leaders. */
  #followReadiness(): void {
    const { reasons } = readinessOf(this.checks().filter(({ name }) => name !== 'caught-up'));
    const isUnready = this.#node.phase === 'ready' && reasons.length > 0;
    this.#unreadyRounds = isUnready ? this.#unreadyRounds + 1 : 0;
    this.publishServing();
  }

  /** `only`: the one group that has changed. */
  groupsChanged(only?: number): void {
    if (this.#node.phase === 'stopped') return;
    const { engine } = this.#node;
    const groups = this.#openGroups(only);
    this.#noteLeaders(groups);
    this.#events.leaders(groups, (group) => engine?.running?.losses.causeOf(group) ?? 'silent');
    this.#sampleLags();
  }

  /** Call it once per gossip round. */
  poll(): void {
    this.#sampleReplicas();
    const peers = this.#peers();
    if (this.#pausedRounds + 1 < this.#roundsOfCollection) this.skip();
    else {
      this.#pausedRounds = 0;
      this.#health.resume();
    }
    this.groupsChanged();
    this.#followReadiness();
    this.#applications.poll();
    if (this.#node.environment.isObserved) void this.#pollRestore();
    this.#events.peers(awayNodes(peers), peers.nodes);
    this.#events.security(this.#security());
  }

  /** Call it instead of `poll` in a round that an idle node skips. */
  skip(): void {
    this.#sampleReplicas();
    if (!this.#health.isPaused) return;
    this.#skippedRounds++;
    this.#pausedRounds++;
  }

  /** `why`: null when the node was asked to stop. */
  close(why: NodeFailure | null): void {
    this.#health.close();
    void this.#node.environment.archiver?.abort();
    if (why === null) return;
    const { code, message } = why;
    this.#node.environment.events.record('error', 'node failed', `The node stops: ${message}`, {
      code,
    });
  }

  #sampleReplicas(): void {
    this.#replicas.sample(this.#node.engine, this.#node.environment.clock.monotonicMs());
  }

  #waitingText(): Promise<string> {
    this.#waiting ??= waitingMetrics(this.#node.environment, this.#folder);
    return this.#waiting(this.latest);
  }

  /** Bounded, because a disk that hangs must not make the node count as silent. */
  async #recheckRestore(): Promise<void> {
    await within(this.#node.environment.timers, limits.reportsApartMs, this.#pollRestore());
  }

  async #pollRestore(): Promise<void> {
    const { engine, record } = this.#node;
    const slots = record.current?.slots ?? null;
    const group = engine && slots && groupOf(slots.ownerOf(slotOf(restoreKey, engine.kernel)));
    const host = group === null ? undefined : engine?.node.hosts[group];
    try {
      const restore = decodeRestore(await host?.replica?.store.get(restoreKey));
      const isRunning = restore !== null && restore.isAwaited !== true;
      this.restore = !isRunning ? 'none' : host?.isServing ? 'led' : 'followed';
    } catch (error) {
      // An unreadable state has a finding of its own.
      if (!isThemisError(error)) throw error;
    }
  }

  get #self(): number {
    return this.#node.record.current?.self.node ?? 0;
  }

  /** A collection asks every node, so a large cluster collects less often. */
  get #roundsOfCollection(): number {
    return Math.ceil((addressesOf(this.#node.record.current).length - 1) / limits.peersOfRoundMax);
  }

  get #watchedMs(): number {
    return this.#node.environment.clock.monotonicMs() - this.#skippedRounds * limits.gossipMs;
  }

  /** Why the node has not caught up since its start; empty once it has. */
  catchingUp(): string {
    const why = this.#hasCaughtUp ? '' : whyCatchingUp(this.#self, this.latest);
    this.#hasCaughtUp ||= why === '' && this.#node.phase === 'ready';
    return why;
  }

  /** In an embedded cluster, samples the lag of each replica behind its leader. */
  #sampleLags(): void {
    const { owner } = this.#node.environment;
    if (owner === undefined) return;
    for (const { group } of this.#node.engine?.node.hosts ?? []) {
      const index = owner.committed(group);
      if (index !== null) this.#sample(group, index);
    }
  }

  #sample(group: number, leaderIndex: number): void {
    const { engine } = this.#node;
    if (engine === null) return;
    const catchUp = this.#catchUps.getOrInsertComputed(group, () => new CatchUp());
    const committed = engine.running?.replica(group)?.commitIndex ?? 0;
    catchUp.sample(leaderIndex, committed, this.#watchedMs);
  }

  #openGroups(only?: number): ReplicaSummary[] {
    return placedGroups(this.#node.record.current, this.#node.engine?.openGroups(only) ?? []);
  }

  #noteLeaders(groups: readonly ReplicaSummary[]): void {
    const nowMs = this.#node.environment.clock.monotonicMs();
    for (const { group, leader } of groups) {
      const before = this.#leaders.get(group) ?? { leader, leftMs: Number.NEGATIVE_INFINITY };
      const isGone = before.leader !== null && before.leader !== leader;
      this.#leaders.set(group, { leader, leftMs: isGone ? nowMs : before.leftMs });
    }
  }

  #replicaReports(groups: readonly ReplicaSummary[]): NodeReport['groups'] {
    const { clock, isObserved, owner } = this.#node.environment;
    const incarnation = this.#node.record.current?.self.incarnation;
    const nowMs = clock.monotonicMs();
    const isMeasured = isObserved === true || owner !== undefined;
    return groups.flatMap((replica) => {
      const { group, role, leader, committed: commit, applied, voters, isServing } = replica;
      if (role === 'none') return [];
      const isCaughtUp = this.#catchUps.get(group)?.isCaughtUp(commit, this.#watchedMs);
      const leftMs = this.#leaders.get(group)?.leftMs ?? Number.NEGATIVE_INFINITY;
      return {
        group,
        role,
        leader,
        commit,
        applied,
        isServing,
        snapshotIndex: this.#node.engine?.node.hosts[group]?.replica?.checkpoint.index,
        incarnation: incarnation ?? 0,
        voters: voters.map(({ node }) => node),
        isCaughtUp: isMeasured ? isCaughtUp === true : undefined,
        hasLeftLeader: nowMs - leftMs < limits.leaderChangeMs,
        ...this.#replicas.signsOf(group),
      };
    });
  }

  #problems(ofArchive: string | null | undefined): ReportedFinding[] {
    const { environment, engine, comparisons } = this.#node;
    const own = [...this.#findings(), ...comparisons.findings, ...this.#stuckCommits()];
    if (this.restore === 'led') own.push('A restore is unfinished; wait, or run it again.');
    const elections = engine?.running?.losses.finding(environment.clock.monotonicMs());
    const shortages = environment.links.shares?.shortages() ?? [];
    const all = [...this.#security(), elections, ofArchive, whyNoThreads(), ...shortages];
    const shared = all.flatMap((problem) =>
      problem ? ({ kind: 'shared', nodes: [this.#self], problem } as const) : [],
    );
    return [...own.map(asFinding), ...shared];
  }

  #stuckCommits(): string[] {
    const ages = this.#node.engine?.node.commitAges ?? [];
    const stuck = ages.flatMap(({ group, ms }) => (ms >= limits.stuckCommitMs ? group : []));
    return stuck.length === 0 ? [] : [stuckCommitsText(stuck)];
  }

  #findings(): string[] {
    return [...(this.#node.engine?.node.findings ?? []), ...this.#slots.findings()];
  }

  #security(): readonly string[] {
    const { environment, gossip } = this.#node;
    return [...environment.links.findings(), ...gossip.refusals.values()];
  }

  #peers() {
    const { record } = this.#node;
    const introduced = this.#node.introductions().slice(1);
    return {
      self: record.current?.self.node ?? null,
      nodes: record.current?.nodes ?? [],
      reachable: new Set(introduced.flatMap(({ membership }) => membership?.self.node ?? [])),
    };
  }
}

function zoneFamily(health: Health | null): MetricFamily {
  const critical = new Set(health?.criticalZones?.map(({ zone }) => zone));
  const zones = [...new Set(health?.nodes.map(({ zone }) => zone))];
  return familyOf(
    'themis_health_zone_critical',
    '1 if the loss of the zone would stop a shard or make a large value unreadable.',
    zones.map((zone) => [{ zone }, critical.has(zone) ? 1 : 0]),
  );
}

/** Renders the gauges that alerts need from a node without an engine, as during a lost majority. */
function waitingMetrics({ machine: { host }, clock, timers }: NodeEnvironment, directory: string) {
  const arena = new MetricsArena();
  const showHealth = defineHealthGauges(arena);
  const disk = host === undefined ? null : new DiskGauge({ host, directory, clock, timers });
  return async (health: Health | null): Promise<string> => {
    await disk?.measure();
    showHealth(health ?? unjudgedNode);
    return scrapeText(scrapeOf(arena, diskFamilies(disk)));
  };
}
