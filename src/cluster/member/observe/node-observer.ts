/** A node as operators see it: its status, checks, report, verdict and events. */

import { askEvents, type GatheredEvents } from '../../../network/session/index.js';
import type { NodeMembership } from '../../../protocols/metadata/index.js';
import { ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { EventQuery } from '../../../runtime/events/index.js';
import { packageVersion, whyNoThreads } from '../../../runtime/io/index.js';
import { MetricsArena } from '../../../runtime/telemetry/index.js';
import { type RepairCounts, repairCountsOf } from '../../../storage/blob/index.js';
import type { Health, NodeReport } from '../../../store/contract/index.js';
import { arenaText } from '../../../store/core/index.js';
import type { NodeEngine, ReplicaSummary } from '../../replica/index.js';
import type { Gossip } from '../directory/gossip.js';
import { addressesOf, placedGroups } from '../directory/known-nodes.js';
import type { MembershipRecord } from '../directory/membership-record.js';
import type { NodeSlots } from '../directory/node-slots.js';
import type { NodeCheck, NodeFailure, NodePhase, NodeStatus } from '../node.js';
import type { NodeData, NodeEnvironment } from '../node-links.js';
import { CatchUp } from './catch-up.js';
import { HealthWatch, type HealthWatchDeps, reportedDirectory } from './health-watch.js';
import {
  awayNodes,
  hasLeft,
  nodeChecks,
  readinessOf,
  whyCatchingUp,
  whyNotStoring,
} from './node-checks.js';
import { NodeEvents } from './node-events.js';
import { RestoreWatch } from './restore-watch.js';
import { WaitingMetrics } from './waiting-metrics.js';

export interface NodeObserverDeps {
  readonly environment: NodeEnvironment;
  readonly record: MembershipRecord;
  readonly zone: string;
  readonly directory: string;
  readonly gossip: Gossip;
  readonly slots: NodeSlots;
  readonly peers: HealthWatchDeps['peers'];
  /** `isCalm`: see NodeRounds. */
  readonly node: { readonly address: string; readonly phase: NodePhase; readonly isCalm: boolean };
  readonly state: () => {
    /** Why the node does not serve yet. */
    readonly waitsFor: string;
    readonly engine: NodeEngine | null;
  };
}

export class NodeObserver {
  readonly #deps: NodeObserverDeps;
  readonly #events: NodeEvents;
  readonly #watch: HealthWatch;
  readonly #restore = new RestoreWatch();
  readonly #catchUps = new Map<number, CatchUp>();
  /** By group: its leader, and the monotonic time at which the one before it ended. */
  readonly #leaders = new Map<number, { leader: number | null; leftMs: number }>();
  readonly #arena = new MetricsArena();
  readonly #ready = this.#arena.gauge('themis_node_ready', '1 while /readyz answers 200.');
  readonly #mayStop = this.#arena.gauge(
    'themis_node_may_stop',
    '1 while all data stays available without this node.',
  );
  #waiting: WaitingMetrics | null = null;
  /** Stays true: under overload, lag must not take every node out of service. */
  #hasCaughtUp: boolean;
  /** Rounds without a collection. Lag is measured by collections, so their time does not count. */
  #skippedRounds = 0;
  /** Those since the last collection. */
  #pausedRounds = 0;
  /** Consecutive rounds in which the node was not ready. */
  #unreadyRounds = 0;
  #drainingSinceMs: number | undefined;

  constructor(deps: NodeObserverDeps) {
    const { environment, record } = deps;
    this.#deps = deps;
    this.#events = new NodeEvents(environment.events, record.current, deps.zone);
    environment.events.node = record.current?.self.node ?? null;
    this.#hasCaughtUp = environment.isObserved !== true;
    this.#watch = new HealthWatch({
      timers: environment.timers,
      events: environment.events,
      peers: deps.peers,
      directory: () => (record.current?.revision === 0 ? null : record.current),
      report: () => this.report(),
      received: ({ groups }) => {
        for (const { group, role, commit } of groups) {
          if (role === 'leader') this.#sample(group, commit);
        }
      },
    });
  }

  /** The verdict of the last collection, a second old unless the node is calm; null at first. */
  get latest(): Health | null {
    return this.#watch.latest;
  }

  /** Healthy, and nothing is being moved, copied or repaired. */
  get isSettled(): boolean {
    const { latest } = this;
    const isWell = latest?.verdict === 'healthy' && latest.findings.length === 0;
    return isWell && latest.activities.length === 0 && this.#state.phase === 'ready';
  }

  get leadsDirectory(): boolean {
    return (this.#state.engine?.metadataBallot ?? null) !== null;
  }

  get syncs(): number {
    return this.#state.engine?.node.replicaNode?.syncs ?? 0;
  }

  /** See NodeRounds. */
  signs(): string {
    const { gossip } = this.#deps;
    const { engine } = this.#state;
    const { count, losses } = engine?.largeValues.fragments ?? {};
    const disk = [engine?.logState, engine?.isDiskFull, count, losses];
    const peers = [engine?.node.replicaNode?.viewVersion, gossip.changes];
    return [...disk, ...peers, ...this.#security()].join();
  }

  start(): void {
    if (this.#deps.environment.isObserved !== true) return;
    this.#watch.start(() => {
      if (this.#deps.node.isCalm) return null;
      const isCatchingUp = this.#state.phase === 'ready' && this.catchingUp() !== '';
      const isSpaced = this.#state.phase === 'ready' && this.#roundsOfCollection > 1;
      if (!isCatchingUp) return isSpaced ? null : limits.healthPollMs;
      const shardsMs = (this.#deps.record.current?.groups ?? 0) * limits.healthPollShardMs;
      return Math.min(limits.healthPollMs, Math.max(limits.healthPollStartMs, shardsMs));
    });
  }

  async health(): Promise<Health> {
    const health = await this.#watch.collect();
    if (health !== null) return health;
    const { phase, waitsFor } = this.#state;
    const why = phase === 'starting' ? waitsFor : 'it is stopping';
    throw new ThemisError('THEMIS_UNAVAILABLE', `This node does not serve: ${why}.`);
  }

  /** Of all nodes that answer in time. */
  events(query: EventQuery): Promise<GatheredEvents> {
    const { events, timers } = this.#deps.environment;
    return askEvents(this.#watch.others(), { query, timers, own: events.all });
  }

  metStranger(other: NodeMembership): void {
    this.#events.stranger(other, this.#deps.node.address);
  }

  repairCounts(): RepairCounts {
    return repairCountsOf(this.#state.engine?.arena);
  }

  async metricsText(): Promise<string> {
    const { engine } = this.#state;
    const own = this.latest?.nodes.find(({ node }) => node === this.#self);
    this.#ready.set(readinessOf(this.checks()).reasons.length === 0 ? 1 : 0);
    // The verdict does not list a node that has left.
    this.#mayStop.set(this.latest !== null && (own?.whyNotStop ?? null) === null ? 1 : 0);
    const archive = (await this.#deps.environment.archiver?.metricsText()) ?? '';
    const ofShards = await (engine?.metricsText() ?? this.#waitingText());
    return ofShards + (await arenaText(this.#arena)) + archive;
  }

  status(): NodeStatus {
    const { current } = this.#deps.record;
    const { address, phase, engine } = this.#state;
    return {
      clusterId: current?.clusterId ?? null,
      node: current?.self.node ?? null,
      incarnation: current?.self.incarnation ?? null,
      address,
      phase,
      nodes: current?.nodes ?? [],
      shards: current?.shards ?? [],
      groups: placedGroups(current, engine?.groups() ?? []),
    };
  }

  checks(): readonly NodeCheck[] {
    const { slots, environment, record } = this.#deps;
    const { phase, waitsFor, engine } = this.#state;
    // No call waits for the first election of a split's new shard.
    const isUnused = (group: number) => record.current?.slots?.rangesOf(group).length === 0;
    return nodeChecks({
      ...this.#peers(),
      phase,
      waitsFor,
      groups: this.#openGroups().filter(
        ({ group, leader }) => leader !== null || group === 0 || !isUnused(group),
      ),
      findings: [...(engine?.findings() ?? []), ...slots.findings()],
      security: this.#security(),
      isExpired: environment.links.isExpired?.() === true,
      catchingUp: this.catchingUp(),
      notStoring: whyNotStoring(this.#self, this.latest),
    });
  }

  report(): NodeReport {
    const { slots, environment, record } = this.#deps;
    const { links, clock, owner, archiver } = environment;
    const archive = archiver?.status();
    const { phase, waitsFor, engine } = this.#state;
    if (owner !== undefined) this.#compare((group) => owner.committed(group));
    const subject = `Node ${this.#self}`;
    // The nodes of an embedded store serve it before they have read the directory.
    const isStarting = phase === 'starting' && owner === undefined;
    const numbers = record.current?.nodes.map(({ node }) => node) ?? [];
    const groups = this.#openGroups();
    const placed = new Set(groups.flatMap(({ group, role }) => (role === 'none' ? [] : group)));
    const isPlaced = ({ group }: ReplicaSummary): boolean => placed.has(group);
    const repairs = engine?.node.redundancies ?? [];
    const parityMin = Math.min(...repairs.map((repair) => repair.parityMin));
    this.#noteLeaders(groups);
    if (phase === 'draining') this.#drainingSinceMs ??= clock.wallMs();
    return {
      kernel: engine?.kernel.name ?? '',
      version: packageVersion(),
      phase,
      drainingSinceMs: this.#drainingSinceMs,
      waitsFor: isStarting ? waitsFor : undefined,
      // Clients of version 0.1 read only the findings.
      findings: isStarting
        ? [`${subject} does not serve yet: ${waitsFor}.`]
        : [
            ...(engine?.findings() ?? []),
            ...slots.findings(),
            ...this.#restore.findings,
            ...this.#security().map((one) => `${subject}: ${one}`),
            ...[archive?.problem, whyNoThreads()].flatMap((one) =>
              one ? `${subject}: ${one}` : [],
            ),
          ],
      groups: this.#replicaReports(groups),
      outgoing: this.#replicaReports(engine?.openGroups().filter((one) => !isPlaced(one)) ?? []),
      shards: engine?.valueReports ?? [],
      oldestSnapshot: engine?.leases.oldest ?? null,
      notStoring: engine?.node.replicaNode?.fitness.finding(clock.monotonicMs()) ?? undefined,
      isExpired: links.isExpired?.() === true,
      ...(owner === undefined && { hears: numbers.filter((node) => engine?.hears(node)) }),
      fragments: engine?.largeValues.fragments.count ?? 0,
      isDeviceFailed: (engine?.largeValues.fragments.findings.length ?? 0) > 0,
      stripeWidthMax: Math.max(0, ...repairs.map(({ counts }) => counts?.widthMax ?? 0)),
      ...(Number.isFinite(parityMin) && { parityMin }),
      segmentBytes: engine?.node.report.segmentBytes,
      directory: isStarting || owner !== undefined ? undefined : reportedDirectory(record.current),
      split: slots.report(),
      hasVersionFloors: true,
      audit: engine?.node.audit,
      ...(archive && { archive }),
    };
  }

  /** Call it when the node serves. It writes the archive while it leads the metadata shard. */
  startArchive(store: () => NodeData): void {
    const { archiver, events } = this.#deps.environment;
    archiver?.start({ events, store, term: () => this.#state.engine?.metadataBallot ?? null });
  }

  directoryChanged(): void {
    const { environment, record } = this.#deps;
    if (record.current === null) return;
    environment.events.node = record.current.self.node;
    this.#events.directory(record.current);
    this.publishServing();
  }

  /** Sets the answer to gRPC's health checks. */
  publishServing(): void {
    const { environment, record, node } = this.#deps;
    const isOut = hasLeft(this.#self, record.current?.nodes ?? []);
    const isUnready = this.#unreadyRounds >= limits.unreadyRounds;
    environment.links.setServing(node.phase === 'ready' && !isOut && !isUnready);
  }

  /** A node that catches up after its start counts as serving: it asks the leaders. */
  #followReadiness(): void {
    const { reasons } = readinessOf(this.checks().filter(({ name }) => name !== 'caught-up'));
    const isUnready = this.#state.phase === 'ready' && reasons.length > 0;
    this.#unreadyRounds = isUnready ? this.#unreadyRounds + 1 : 0;
    this.publishServing();
  }

  /** `only`: the one group that has changed. */
  groupsChanged(only?: number): void {
    if (this.#state.phase === 'stopped') return;
    const { owner } = this.#deps.environment;
    const groups = this.#openGroups(only);
    this.#noteLeaders(groups);
    this.#events.leaders(groups);
    if (owner !== undefined) this.#compare((group) => owner.committed(group));
  }

  /** Call it once a round of gossip. */
  poll(): void {
    const peers = this.#peers();
    if (this.#pausedRounds + 1 < this.#roundsOfCollection) this.skip();
    else {
      this.#pausedRounds = 0;
      this.#watch.resume();
    }
    this.groupsChanged();
    this.#followReadiness();
    const { environment, record } = this.#deps;
    if (environment.isObserved)
      void this.#restore.poll(this.#state.engine, record.current?.slots ?? null);
    this.#events.peers(awayNodes(peers), peers.nodes);
    this.#events.security(this.#security());
  }

  /** Call it in place of `poll`. */
  skip(): void {
    if (!this.#watch.isPaused) return;
    this.#skippedRounds++;
    this.#pausedRounds++;
  }

  /** `why`: null when the node was asked to stop. */
  close(why: NodeFailure | null): void {
    this.#watch.close();
    void this.#deps.environment.archiver?.abort();
    if (why === null) return;
    const { code, message } = why;
    this.#deps.environment.events.record('error', 'node failed', `The node stops: ${message}`, {
      code,
    });
  }

  #waitingText(): Promise<string> {
    this.#waiting ??= new WaitingMetrics(this.#deps.environment, this.#deps.directory);
    return this.#waiting.text(this.latest);
  }

  get #state() {
    const { node, state } = this.#deps;
    return { address: node.address, phase: node.phase, ...state() };
  }

  get #self(): number {
    return this.#deps.record.current?.self.node ?? 0;
  }

  /** A collection asks every node, so a large cluster collects less often. */
  get #roundsOfCollection(): number {
    return Math.ceil((addressesOf(this.#deps.record.current).length - 1) / limits.peersOfRoundMax);
  }

  get #watchedMs(): number {
    return this.#deps.environment.clock.monotonicMs() - this.#skippedRounds * limits.gossipMs;
  }

  /** Why the node has not caught up since its start; empty once it has. */
  catchingUp(): string {
    const why = this.#hasCaughtUp ? '' : whyCatchingUp(this.#self, this.latest);
    this.#hasCaughtUp ||= why === '' && this.#state.phase === 'ready';
    return why;
  }

  /** `leaderIndex`: the commit index that a group's leader has now, or null if unknown. */
  #compare(leaderIndex: (group: number) => number | null): void {
    for (const { group } of this.#state.engine?.node.hosts ?? []) {
      const index = leaderIndex(group);
      if (index !== null) this.#sample(group, index);
    }
  }

  #sample(group: number, leaderIndex: number): void {
    const { engine } = this.#state;
    if (engine === null) return;
    const catchUp = this.#catchUps.get(group) ?? new CatchUp();
    this.#catchUps.set(group, catchUp);
    catchUp.sample(leaderIndex, engine.committed(group), this.#watchedMs);
  }

  #openGroups(only?: number): ReplicaSummary[] {
    return placedGroups(this.#deps.record.current, this.#state.engine?.openGroups(only) ?? []);
  }

  #noteLeaders(groups: readonly ReplicaSummary[]): void {
    const nowMs = this.#deps.environment.clock.monotonicMs();
    for (const { group, leader } of groups) {
      const before = this.#leaders.get(group) ?? { leader, leftMs: Number.NEGATIVE_INFINITY };
      const isGone = before.leader !== null && before.leader !== leader;
      this.#leaders.set(group, { leader, leftMs: isGone ? nowMs : before.leftMs });
    }
  }

  #replicaReports(groups: readonly ReplicaSummary[]): NodeReport['groups'] {
    const { clock, isObserved, owner } = this.#deps.environment;
    const incarnation = this.#deps.record.current?.self.incarnation;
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
        incarnation: incarnation ?? 0,
        voters: voters.map(({ node }) => node),
        isCaughtUp: isMeasured ? isCaughtUp === true : undefined,
        hasLeftLeader: nowMs - leftMs < limits.leaderChangeMs,
      };
    });
  }

  #security(): readonly string[] {
    const { environment, gossip } = this.#deps;
    return [...environment.links.findings(), ...gossip.refusals.values()];
  }

  #peers() {
    const { record, gossip } = this.#deps;
    const introduced = [...gossip.answers.values()];
    return {
      self: record.current?.self.node ?? null,
      nodes: record.current?.nodes ?? [],
      reachable: new Set(introduced.flatMap(({ membership }) => membership?.self.node ?? [])),
    };
  }
}
