/**
 * The engine of a node: its folder, its groups and their members. It reaches other nodes through
 * the network only.
 */

import type { MemberName } from '../../protocols/consensus/index.ts';
import {
  ClusterDirectory,
  type GroupMembers,
  type MetadataStore,
  shardTitle,
  storeIdOf,
  type ValueRisk,
} from '../../protocols/metadata/index.ts';
import type { BackgroundScheduler } from '../../runtime/background/index.ts';
import { assert, type KeyRange, ThemisError } from '../../runtime/base/index.ts';
import { limits, type ThemisOptions } from '../../runtime/config/index.ts';
import type { EventLog } from '../../runtime/events/index.ts';
import { type DiskTrouble, systemFailure } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import type { SloMonitor } from '../../runtime/slo/index.ts';
import type { ShardHealthReport } from '../../storage/blob/index.ts';
import { BlobReference, pagesOf } from '../../storage/state/index.ts';
import { type SpaceLevel, spaceLevels } from '../../storage/wal/index.ts';
import type { Health } from '../../store/contract/index.ts';
import {
  damageText,
  type EngineMetrics,
  type Metrics,
  type Store,
} from '../../store/core/index.ts';
import { createPins, type SnapshotPins } from '../../store/scans/index.ts';
import type { ClusterNode, ClusterNodeDeps } from './cluster-node.ts';
import type { LogState } from './driver/fitness.ts';
import type { NodeDriver } from './driver/node-driver.ts';
import { canContinue } from './group-logs.ts';
import type { ShardHost } from './host/shard-host.ts';
import { handOver, MembershipReconciler } from './membership-reconciler.ts';
import type { EngineMachine, NodeMachine } from './node-machine.ts';
import { type NodeTelemetry, nodeTelemetry } from './node-telemetry.ts';
import { observeNodes } from './observe-nodes.ts';
import { openClusterNode } from './open-cluster-node.ts';
import type { LargeValues } from './values/cluster-values.ts';

const pageEntries = 256;

export interface NodeEngineDeps extends ClusterNodeDeps {
  readonly machine: NodeMachine;
  readonly options: ThemisOptions;
  /** The target members of a group; null while they are unknown. */
  readonly wanted: (group: number) => readonly MemberName[] | null;
  /** Absent: nobody reads the events of this engine. */
  readonly events?: EventLog;
  /** Shared by the nodes of an embedded cluster. Default: the engine creates its own. */
  readonly telemetry?: NodeTelemetry;
}

/** One group's replica at this node. */
export interface ReplicaSummary extends GroupMembers {
  readonly role: 'leader' | 'candidate' | 'follower' | 'learner' | 'none';
  readonly leader: number | null;
  readonly committed: number;
  readonly applied: number;
  /** The replica leads, and answers calls. */
  readonly isServing: boolean;
}

/**
 * Invariants: it sends nothing before `node.start`; a ClusterDirectory is used only under the
 * ballot for which it was made.
 */
export class NodeEngine {
  readonly node: ClusterNode;
  /** Pins on the snapshots that this node's callers have open, over all shards. */
  readonly pins: SnapshotPins;
  /** The last verdict, for metrics and objectives; set by the node. */
  health: () => Health | null = () => null;
  readonly largeValues: LargeValues;
  readonly background: BackgroundScheduler;
  readonly kernel: Kernel;
  readonly isReadOnly: boolean;
  readonly telemetry: NodeTelemetry;
  /** Counts the sagas that clients report. */
  readonly sagaMeter: EngineMetrics['sagas'];
  readonly #reconciler: MembershipReconciler;
  readonly #metrics: Metrics;
  readonly #machine: EngineMachine;
  #directory: { readonly ballot: number; readonly records: ClusterDirectory } | null = null;

  /** Opens the folder and sends nothing yet. `isDamage` classifies its errors. */
  static async open(options: NodeEngineDeps): Promise<NodeEngine> {
    const { directory, membership } = options;
    const { snapshotSecondsMax = limits.nodeSnapshotSeconds } = options.options;
    const machine = options.machine.engine(directory, { ...options.options, snapshotSecondsMax });
    const { clusterId, groups } = membership;
    const telemetry = options.telemetry ?? nodeTelemetry(groups, machine.own, 'replicas');
    const events = options.events ?? machine.own.events;
    let engine: NodeEngine | null = null;
    try {
      const node = await openClusterNode({
        ...options,
        ...telemetry,
        backend: { ...machine.member(events), events, background: machine.own.background },
        options: machine.options,
        clusterId: Buffer.from(storeIdOf(clusterId), 'hex'),
        changed: (group) => {
          engine?.reconcile(group);
          options.changed(group);
        },
      });
      engine = new NodeEngine(node, options, machine, telemetry);
      return engine;
    } catch (error) {
      await machine.own.close();
      throw systemFailure(`Opening ${directory}`, error);
    }
  }

  private constructor(
    node: ClusterNode,
    { wanted, events }: NodeEngineDeps,
    machine: EngineMachine,
    telemetry: NodeTelemetry,
  ) {
    this.node = node;
    this.#machine = machine;
    this.largeValues = node.largeValues;
    this.background = machine.own.background;
    this.kernel = machine.own.kernel.kernel;
    this.isReadOnly = machine.options.readOnly;
    this.telemetry = telemetry;
    const { timers } = machine.own;
    this.pins = createPins(machine.own, machine.options, telemetry.metrics);
    this.sagaMeter = telemetry.metrics.sagas;
    this.#reconciler = new MembershipReconciler({
      timers,
      leaderOf: (group) => (this.#isServing(group) ? node.driver : null),
      wanted,
      hasWholeState: async (group, member) => node.hosts[group]?.hasWholeState(member) ?? false,
    });
    this.#metrics = observeNodes({
      node: node.self.node,
      nodes: () => [node],
      telemetry,
      pins: this.pins,
      health: () => this.health(),
      backend: machine.own,
      events,
      options: machine.options,
    });
  }

  /** Redundancy of the large values of the shards that this node leads. */
  get valueReports(): ShardHealthReport[] {
    return this.node.redundancies.map(({ report }) => report);
  }

  /** The risks to the large values of the shards that this node leads. */
  get valueRisks(): ValueRisk[] {
    return this.node.hosts.slice(1).flatMap(({ replica }) => replica?.valueRepair?.risk ?? []);
  }

  get logState(): LogState {
    return this.running?.fitness.logState(this.#machine.own.clock.monotonicMs()) ?? 'ok';
  }

  /** The worse of the log's state and that of the other calls to the disk. */
  get diskTrouble(): DiskTrouble | null {
    const [state, other] = [this.logState, this.node.backend.disk.trouble];
    const isWorse = state === 'hung' || (state === 'slow' && other === null);
    return isWorse ? { state, calls: 'writes of the log' } : other;
  }

  /** Durable records ever written to the first `groups` journals; a crash never lowers it. */
  journalled(groups: number): number {
    let records = 0;
    for (let group = 0; group < groups; group++) {
      const durable = this.node.driver?.durableRecords(group);
      records += durable ?? this.node.recovered(group)?.sequence ?? 0;
    }
    return records;
  }

  get isDiskFull(): boolean {
    return this.#spaceLevel >= spaceLevels.deletesOnly;
  }

  get isLogExhausted(): boolean {
    return this.#spaceLevel >= spaceLevels.electionsOnly;
  }

  get #spaceLevel(): SpaceLevel {
    return this.running?.room?.disk.level ?? spaceLevels.ok;
  }

  /** A part of the log is damaged. */
  get isDamaged(): boolean {
    return this.node.report.damages.length > 0;
  }

  /** The end of a journal may lie in a part of the log that can still be put back. */
  get isEndLost(): boolean {
    const { report, areEndsKnown } = this.node;
    return report.tail.isEndHidden === true || (report.missing.length > 0 && !areEndsKnown);
  }

  /** Before `node.start`: why the node can never serve without other nodes, or null. */
  whyHelpless(directory: string): ThemisError | null {
    const { node } = this;
    const logs = { backend: this.#machine.own, nodes: [node] };
    const host = node.hosts.find(({ group }) => !canContinue(logs, group));
    if (host === undefined) return null;
    const damages = node.report.damages.map((damage) => ` ${damageText(damage)}.`).join('');
    const message =
      `${shardTitle(host.group)} gets no leader: its log may lack acknowledged writes.${damages} ` +
      `Put the missing files back, or go on from what is left: themis cluster recover ${directory}.`;
    return new ThemisError('THEMIS_LOG_UNKNOWN', message);
  }

  /** Whether it serves any shard other than the metadata shard. */
  get servesData(): boolean {
    return this.node.hosts.some(({ group, isServing }) => group !== 0 && isServing);
  }

  /** Whether a node's heartbeats arrive. True for this node once it participates. */
  hears(node: number): boolean {
    return this.running?.hears(node) === true;
  }

  groups(): ReplicaSummary[] {
    return this.node.hosts.map((host) => this.#summaryOf(host));
  }

  /** The groups that have a replica here; with `only`, just that group. */
  openGroups(only?: number): ReplicaSummary[] {
    const hosts = only === undefined ? this.node.hosts : this.node.hosts.slice(only, only + 1);
    return hosts.filter(({ isDormant }) => !isDormant).map((host) => this.#summaryOf(host));
  }

  #summaryOf(host: ShardHost): ReplicaSummary {
    const { group } = host;
    const replica = this.running?.replica(group);
    const members = replica?.membership.members ?? [];
    const isMember = members.some(({ node }) => node === this.node.self.node);
    return {
      group,
      epoch: replica?.membership.epoch ?? 0,
      role: isMember ? (replica?.role.kind ?? 'none') : 'none',
      leader: replica?.leader ?? null,
      voters: members.filter(({ role }) => role === 'voter').map(nameOf),
      learners: members.filter(({ role }) => role === 'learner').map(nameOf),
      committed: replica?.commitIndex ?? 0,
      applied: host.appliedIndex,
      isServing: host.isServing,
    };
  }

  /** Takes a snapshot of every local state. */
  async takeSnapshot(): Promise<void> {
    for (const { replica } of this.node.hosts) await replica?.checkpoint.take();
  }

  /** Members of the groups that this node leads and that have no change in progress. */
  led(): GroupMembers[] {
    return this.node.hosts
      .filter(({ group, isServing }) => isServing && !this.#reconciler.isChanging(group))
      .map((host) => this.#summaryOf(host))
      .map(({ group, epoch, voters, learners }) => ({ group, epoch, voters, learners }));
  }

  /** Deletes the data of replicas that their groups' leaders have removed. */
  async retire(led: readonly GroupMembers[]): Promise<void> {
    const { self } = this.node;
    const gone = led.filter(({ group, voters, learners }) => {
      if (this.node.hosts[group]?.isDormant === true) return false;
      return [...voters, ...learners].every(({ node }) => node !== self.node);
    });
    await Promise.all(gone.map(({ group, epoch }) => this.node.hosts[group]?.retire(epoch)));
  }

  /** The cluster's directory, if a quorum confirms that this node leads it; otherwise null. */
  async directory(): Promise<ClusterDirectory | null> {
    const replica = this.node.hosts[0]?.replica ?? null;
    if (replica === null || !this.#isServing(0)) return null;
    await replica.confirm();
    const { ballot } = replica.store;
    // One instance serializes its updates, so it is reused while the ballot is unchanged.
    if (this.#directory?.ballot !== ballot) {
      this.#directory = { ballot, records: new ClusterDirectory(metadataStoreOn(replica.store)) };
    }
    return this.#directory.records;
  }

  /** The ballot under which this node serves the metadata shard; null while it does not. */
  get metadataBallot(): number | null {
    return (this.#isServing(0) && this.node.hosts[0]?.replica?.store.ballot) || null;
  }

  /** Groups that have a journal here, the metadata shard included. */
  get groupCount(): number {
    return this.node.hosts.length;
  }

  /** Call when a group's target members may have changed. */
  reconcile(group: number): void {
    this.#reconciler.changed(group);
  }

  /** Transfers the leadership of a group; false when the voter does not accept. */
  async handOver(group: number, to: number): Promise<boolean> {
    return (await this.running?.transfer(group, to)) === true;
  }

  /** Hands its groups to other voters, and stops running for leader while others can lead all. */
  async resign(): Promise<void> {
    const running = this.running;
    if (running === null) return;
    const led = this.groups().filter((one) => one.isServing && this.#hasSuccessor(one));
    await Promise.all(led.map(({ group }) => handOver(running, group)));
    running.fitness.hasResigned = true;
    this.leadIfNeeded();
  }

  /** Undoes `resign` when a group has no other voter that can lead. */
  leadIfNeeded(): void {
    if (this.running?.fitness.hasResigned !== true) return;
    const { self } = this.node;
    const voting = this.groups().filter(({ voters }) => voters.some((v) => v.node === self.node));
    this.running.fitness.hasResigned = voting.every((one) => this.#hasSuccessor(one));
  }

  #hasSuccessor({ voters }: ReplicaSummary): boolean {
    return voters.some(({ node }) => node !== this.node.self.node && this.running?.canLead(node));
  }

  get monitor(): SloMonitor {
    return this.#metrics.monitor;
  }

  metricsText(): Promise<string> {
    return this.#metrics.metricsText();
  }

  async stop(): Promise<void> {
    this.#reconciler.close();
    try {
      await Promise.all([this.#metrics.close(), this.node.stop()]);
      await this.#reconciler.settled();
    } finally {
      await this.#machine.own.close();
    }
  }

  /** The driver; null before the start and after the stop. */
  get running(): NodeDriver | null {
    return this.node.isRunning ? this.node.driver : null;
  }

  #isServing(group: number): boolean {
    return this.node.hosts[group]?.isServing === true;
  }
}

function nameOf({ node, incarnation }: MemberName): MemberName {
  return { node, incarnation };
}

/** Adapts a shard's store to the interface that the cluster's directory uses. */
export function metadataStoreOn(store: Store): MetadataStore {
  return {
    get ballot() {
      return store.ballot;
    },
    entries: (range) => allEntries(store, range),
    writeAt: (operationsAt) => store.writeAt(operationsAt),
  };
}

async function allEntries(store: Store, range: KeyRange) {
  const entries: (readonly [Uint8Array, Uint8Array])[] = [];
  for await (const page of pagesOf(store.iterate(range), pageEntries)) {
    for (const [key, value] of page) {
      assert(!(value instanceof BlobReference), 'metadata lies in the log, not on devices');
      entries.push([key, value]);
    }
  }
  return entries;
}
