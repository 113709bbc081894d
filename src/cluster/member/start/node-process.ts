/** A running node and its phases, from listening to stopped. */

import { CallPolicy } from '../../../network/resilience/index.js';
import { ServedNode } from '../../../network/session/index.js';
import type {
  GroupMembers,
  Introduction,
  NodeMembership,
} from '../../../protocols/metadata/index.js';
import { Deferred, isThemisError, ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { EventFile } from '../../../runtime/events/index.js';
import { type Network, packageVersion } from '../../../runtime/io/index.js';
import { type SloOptions, type SloReport, sloOf } from '../../../runtime/slo/index.js';
import { MetricsArena } from '../../../runtime/telemetry/index.js';
import type { Health } from '../../../store/contract/index.js';
import { arenaText } from '../../../store/core/index.js';
import {
  NodeEngine,
  type NodeEngineDeps,
  type NodeFolder,
  type ReplicaSummary,
} from '../../replica/index.js';
import { DirectoryLeader } from '../directory/directory-leader.js';
import { Gossip } from '../directory/gossip.js';
import { isReplaced, merged, replaced } from '../directory/handshake.js';
import { KnownJournals } from '../directory/known-journals.js';
import {
  addressesOf,
  addressOf,
  identityOf,
  introductionOf,
  placedGroups,
  wantedMembers,
} from '../directory/known-nodes.js';
import { LeaderDuties } from '../directory/leader-duties.js';
import { MembershipRecord } from '../directory/membership-record.js';
import { Failover } from '../directory/node-failover.js';
import { NodeSlots } from '../directory/node-slots.js';
import { TopologyWatch } from '../directory/topology-watch.js';
import type {
  NodeCheck,
  NodeFailure,
  NodeOptions,
  NodePhase,
  NodeStatus,
  RunningNode,
} from '../node.js';
import { nodeFailure } from '../node-failure.js';
import { heldByServer, type NodeEnvironment, type NodeHandlers } from '../node-links.js';
import { NodeObserver } from '../observe/node-observer.js';
import { startProbe } from '../observe/shard-probe.js';
import { NodePeers } from '../peers/node-peers.js';
import { NodeStore } from '../peers/node-store.js';
import { replicaStatuses } from '../replica-statuses.js';
import { PlaceFinder } from './find-place.js';
import { whyLeaderless } from './leaderless.js';
import { NodeRounds } from './node-rounds.js';

export interface NodeProcessDeps {
  readonly options: NodeOptions;
  readonly zone: string;
  readonly folder: NodeFolder;
  readonly membership: NodeMembership | null;
  readonly environment: NodeEnvironment;
  readonly eventFile: EventFile | null;
}

export class NodeProcess implements RunningNode {
  readonly #deps: NodeProcessDeps;
  readonly #record: MembershipRecord;
  readonly #gossip: Gossip;
  readonly #directory: DirectoryLeader;
  readonly #duties: LeaderDuties;
  readonly #failover: Failover;
  readonly #slots: NodeSlots;
  readonly #rounds: NodeRounds;
  readonly #watch: TopologyWatch;
  readonly observer: NodeObserver;
  readonly #ready = new Deferred<void>();
  readonly #stopped = new Deferred<NodeFailure | null>();
  readonly #calls: ServedNode;
  readonly #policy: CallPolicy;
  readonly #callMetrics = new MetricsArena();
  readonly #peers: NodePeers;
  readonly #journals = new KnownJournals(() => {
    if (this.#engine === null) return null;
    const { self, groups } = this.#record.membership;
    return { ...self, records: this.#engine.journalled(groups) };
  });
  #address = '';
  #phase: NodePhase = 'starting';
  #waitsFor = (): string => 'it is starting';
  #finding: Promise<NodeEngine> | null = null;
  #engine: NodeEngine | null = null;
  #hasStarted = false;
  /** Created for the first client that needs it. */
  #store: NodeStore | null = null;
  #network: Network | null = null;
  #ending: Promise<void> | null = null;

  constructor(deps: NodeProcessDeps) {
    const { folder, membership, environment } = deps;
    const { clock, timers, random, nodeLostMs } = environment;
    this.#deps = deps;
    const record = new MembershipRecord(membership, (next) => folder.write(next));
    record.changed = () => this.#learned();
    this.#record = record;
    this.#watch = new TopologyWatch(record);
    this.#policy = new CallPolicy({ clock, timers, random, arena: this.#callMetrics });
    this.#peers = new NodePeers(this, this.#policy);
    this.#calls = new ServedNode({
      clock,
      timers,
      hold: heldByServer,
      policy: this.#policy,
      identity: () => identityOf(record.current),
      serviceOf: (group) => this.#engine?.serviceOf(group),
      engine: () => this.#opened(),
      coordinator: () => this.#routed().coordinator,
      report: () => this.observer.report(),
      events: environment.events,
      openPeer: (node) => this.#peers.openRelayed(node),
    });
    this.#gossip = this.#createGossip(environment);
    const introductions = () => [this.#introduction(), ...this.#gossip.answers.values()];
    this.#directory = new DirectoryLeader({
      clock,
      record,
      directory: async () => (await this.#engine?.directory()) ?? null,
      introductions,
      hears: (node) => this.#engine?.hears(node) === true,
      nodeLostMs,
      reached: this.#gossip.reached,
    });
    const engine = () => (this.#phase === 'ready' ? this.#engine : null);
    const store = () => this.#routed();
    const failed = (error: unknown) => this.#fail(error);
    this.#slots = new NodeSlots({ record, engine, store, failed });
    const [directory, gossip] = [this.#directory, this.#gossip];
    this.#duties = new LeaderDuties({ directory, gossip, engine, introductions, failed });
    this.#failover = new Failover({
      environment,
      record,
      directory,
      introductions,
      failed,
      wantsSpare: deps.options.spare === true,
      engine: () => (this.#hasStarted ? this.#engine : null),
      isServing: () => this.#phase === 'ready',
      isCatchingUp: () => this.observer.catchingUp() !== '',
    });
    this.observer = new NodeObserver({
      environment,
      record,
      gossip,
      slots: this.#slots,
      node: this,
      zone: deps.zone,
      directory: folder.directory,
      state: () => ({ waitsFor: this.#waitsFor(), engine: this.#engine }),
      peers: this.#peers,
    });
    this.#rounds = new NodeRounds({ ...environment, gossip, observer: this.observer });
  }

  #createGossip({ clock, links }: NodeProcessDeps['environment']): Gossip {
    return new Gossip({
      clock,
      links,
      introduction: () => this.#introduction(),
      addresses: () => this.#others(),
      learn: (other) => this.#learn(other),
    });
  }

  get address(): string {
    return this.#address;
  }

  get phase(): NodePhase {
    return this.#phase;
  }

  get environment(): NodeEnvironment {
    return this.#deps.environment;
  }

  get record(): MembershipRecord {
    return this.#record;
  }

  get gossip(): Gossip {
    return this.#gossip;
  }

  get engine(): NodeEngine | null {
    return this.#engine;
  }

  get isCalm(): boolean {
    return this.#rounds.isCalm;
  }

  /** Listens, then continues the start in the background. */
  async begin(listen: string, advertised: string | null): Promise<void> {
    const { links } = this.#deps.environment;
    const bound = await links.listen(listen, this.#services());
    this.#address = advertised ?? bound;
    this.#network = links.network({
      addressOf: (node) => addressOf(this.#record.current, node),
      start: () => this.#record.membership.self,
      isReplaced: (start) => isReplaced(this.#record.membership, start),
    });
    this.observer.start();
    void this.#run().catch((error: unknown) => this.#fail(error));
  }

  whenReady(): Promise<void> {
    return this.#ready.promise;
  }

  whenStopped(): Promise<NodeFailure | null> {
    return this.#stopped.promise;
  }

  checks(): readonly NodeCheck[] {
    return this.observer.checks();
  }

  health(): Promise<Health> {
    return this.observer.health();
  }

  status(): NodeStatus {
    return this.observer.status();
  }

  async metrics(): Promise<string> {
    const own = (await this.observer.metricsText()) + (await arenaText(this.#callMetrics));
    const failover = await this.#failover.metricsText();
    return own + failover + (await this.#deps.environment.links.metricsText());
  }

  async slo(options?: SloOptions): Promise<SloReport> {
    return sloOf(this.#opened().monitor, options);
  }

  async drain(): Promise<void> {
    if (this.#phase !== 'ready' && this.#phase !== 'draining') return;
    this.#setPhase('draining');
    await this.#deps.environment.archiver?.flush();
    await Promise.all([this.#engine?.resign(), this.#failover.announce()]);
    await this.#calls.answered();
    await this.#engine?.node.shortenLog();
  }

  stop(): Promise<void> {
    return this.#end(null);
  }

  async #run(): Promise<void> {
    const { options, zone, folder, environment } = this.#deps;
    const { links, clock, timers, random } = environment;
    const finder = new PlaceFinder({
      address: this.#address,
      options,
      record: this.#record,
      gossip: this.#gossip,
      journals: this.#journals,
      callsOf: (address) => links.callsOf(address),
      numberNamed: links.numberNamed,
      openEngine: (membership) => this.#openEngine(membership, options),
      zone,
      folder,
      clock,
      timers,
      random,
      isOwned: environment.owner !== undefined,
      waits: (why) => {
        this.#waitsFor = () => why;
      },
      rejoins: (why) => environment.owner?.rejoins(why),
      isStopped: () => this.#ending !== null,
    });
    this.#finding = finder.find().then((found) => {
      this.#engine = found;
      found.health = () => this.observer.latest;
      return found;
    });
    const engine = await this.#finding;
    if (this.#ending !== null) return;
    this.#waitsFor = whyLeaderless({ engine, record: this.#record, gossip: this.#gossip, clock });
    startProbe(engine, this, this.#record, environment, () => this.#routed());
    await engine.start();
    await this.#record.update((own) => {
      return own === null || own.phase === 'member' ? own : { ...own, phase: 'member' };
    });
    if (this.#ending !== null) return;
    this.#hasStarted = true;
    environment.owner?.started();
    this.#settle();
    this.#rounds.start(() => {
      this.#poll();
      // Resumes membership changes that a leadership transfer postponed.
      this.#reconcileMembers();
      this.observer.poll();
      this.#failover.poll();
      engine.leadIfNeeded();
      if (this.#phase === 'draining') this.#duties.giveWay(engine);
      // Leaders in one process share its event loop, so balancing them gains nothing.
      if (environment.owner === undefined) this.#duties.spreadLeaders();
    });
    this.#poll();
  }

  #openEngine(membership: NodeMembership, { engine = {} }: NodeOptions): Promise<NodeEngine> {
    const network = this.#network;
    if (network === null) throw new ThemisError('THEMIS_CLOSED', 'The node does not listen.');
    this.#deps.environment.links.requireNumber(membership.self.node);
    const { owner, machine, events } = this.#deps.environment;
    const deps: NodeEngineDeps = {
      machine,
      membership,
      network,
      events,
      directory: this.#deps.folder.directory,
      options: engine,
      others: () => this.#peers.fragments(),
      records: () => this.#record.membership.nodes,
      disks: this.#gossip,
      wanted: (group) => wantedMembers(this.#record.membership, group),
      peerOf: (shard) => this.#routed().peerOf(shard),
      slots: () => this.#record.membership.slots,
      changed: (group) => this.#changed(group),
      failed: (error) => this.#fail(error),
    };
    return owner?.openEngine(deps) ?? NodeEngine.open(deps);
  }

  #services(): NodeHandlers {
    return {
      store: () => this.#routed(),
      session: (port, guard, caller) => {
        this.#calls.serve(port, guard, caller ? () => this.#failover.admit(caller) : undefined);
      },
      introduce: async (other) => {
        await this.#learn(other);
        this.#gossip.receive(other);
        return this.#introduction();
      },
      join: (request) => this.#directory.join(request),
      change: (one) =>
        one.kind === 'fence' ? this.#failover.fence(one) : this.#directory.change(one),
      drain: () => this.drain(),
      watch: (signal) => this.#watch.values(signal),
      status: () => ({
        version: packageVersion(),
        node: this.#record.current?.self.node ?? 0,
        replicas: replicaStatuses(this.#groups(), this.#engine?.valueReports ?? []),
      }),
    };
  }

  /** Reads and writes for clients that call any node. */
  #routed(): NodeStore {
    const engine = this.#opened(this.#phase === 'starting' ? null : this.#engine);
    this.#store ??= new NodeStore({ node: this, engine, peers: this.#peers, policy: this.#policy });
    return this.#store;
  }

  /** Other nodes need its fragments while it waits for leaders. */
  #opened(engine = this.#engine): NodeEngine {
    if (engine !== null) return engine;
    const why = this.#phase === 'stopped' ? 'it has stopped' : this.#waitsFor();
    throw new ThemisError('THEMIS_UNAVAILABLE', `This node does not serve: ${why}.`);
  }

  #introduction(): Introduction {
    return {
      ...introductionOf(this.#deps, this.#address, this.#record.current, this.#engine),
      journals: this.#journals.all(),
      vitals: this.#failover.vitals(),
    };
  }

  #others(): string[] {
    // After the first start the directory has the newest addresses; the given ones are seeds.
    const given = this.#phase === 'starting' ? (this.#deps.options.peers ?? []) : [];
    const all = new Set([...addressesOf(this.#record.current), ...given]);
    return [...all].filter((address) => address !== this.#address);
  }

  async #learn(other: Introduction): Promise<void> {
    const { membership, led, journals = [] } = other;
    if (membership === null || this.#ending !== null) return;
    this.#failover.received(other);
    try {
      await this.#record.update((own) => own && merged(own, membership));
    } catch (error) {
      // A starting node that cannot store answers would wait forever.
      if (!this.#hasStarted) this.#fail(error);
      throw error;
    }
    const isSame = membership.clusterId === this.#record.current?.clusterId;
    if (isSame) this.#journals.learn(journals);
    else this.observer.metStranger(membership);
    if (isSame && this.#phase === 'ready') this.#retire(led);
  }

  #retire(led: readonly GroupMembers[]): void {
    this.#engine?.retire(led).catch((error: unknown) => {
      // The next call deletes the remainder.
      if (!isThemisError(error)) this.#fail(error);
    });
  }

  /** Called when the membership record has changed. */
  #learned(): void {
    const { current } = this.#record;
    this.#rounds.stir();
    this.observer.directoryChanged();
    if (this.#engine !== null && current !== null && isReplaced(current)) {
      this.#fail(replaced(current));
      return;
    }
    this.#reconcileMembers();
    this.#watch.changed();
    this.#settle();
    this.#slots.poll();
  }

  #reconcileMembers(): void {
    for (const { group } of this.#engine?.node.hosts ?? []) this.#engine?.reconcile(group);
  }

  #changed(group: number): void {
    this.#rounds.stir();
    this.observer.groupsChanged(group);
    if (group === 0) this.#poll();
    this.#settle();
  }

  #settle(): void {
    if (this.#phase !== 'starting' || this.#engine === null || !this.#hasStarted) return;
    const { revision } = this.#record.membership;
    const isWaiting = ({ group, leader }: Pick<ReplicaSummary, 'group' | 'leader'>): boolean =>
      leader === null && this.#groups(group).some(({ role }) => role !== 'none');
    if (revision === 0 || this.#engine.node.hosts.some(isWaiting)) return;
    this.#engine.node.giveUpMissing();
    this.#setPhase('ready');
    this.#engine.keepFragments((values) => this.#routed().unnamed(values));
    this.observer.startArchive(() => this.#routed());
    this.#ready.resolve();
  }

  #poll(): void {
    if (this.#ending !== null) return;
    this.#slots.poll();
    this.#duties.keepDirectory();
  }

  #setPhase(phase: NodePhase): void {
    this.#phase = phase;
    if (phase !== 'starting') this.#waitsFor = () => `it is ${phase}`;
    this.observer.publishServing();
  }

  #groups(only?: number): ReplicaSummary[] {
    return placedGroups(this.#record.current, this.#engine?.openGroups(only) ?? []);
  }

  #fail(error: unknown): void {
    void this.#end(nodeFailure(error));
  }

  #end(why: NodeFailure | null): Promise<void> {
    this.#ending ??= this.#close(why);
    return this.#ending;
  }

  async #stopEngine(): Promise<void> {
    // The folder stays locked until an engine that is being opened has closed its files.
    if (this.#engine === null) await this.#finding?.catch(() => null);
    const engine = this.#engine;
    this.#engine = null;
    await engine?.stop();
  }

  async #close(why: NodeFailure | null): Promise<void> {
    const { folder, environment } = this.#deps;
    this.#setPhase('stopped');
    this.observer.close(why);
    this.#rounds.close();
    this.#failover.close();
    if (why === null) await environment.links.finishCalls(limits.rpcFinishMs);
    else void environment.links.finishCalls(0);
    this.#gossip.close();
    this.#watch.close();
    this.#calls.close();
    this.#peers.close();
    // The store's open calls may reconnect. They end when their callers' connections close.
    const disconnect = (): void => this.#peers.close();
    this.#store?.close().then(disconnect, disconnect);
    const ended = await Promise.allSettled([this.#stopEngine(), environment.links.close()]);
    await this.#record.settled();
    await this.#deps.eventFile?.close();
    ended.push(...(await Promise.allSettled([folder.close()])));
    this.#ready.reject(why ?? new ThemisError('THEMIS_CLOSED', 'The node was stopped.'));
    const failure = ended.find((result) => result.status === 'rejected');
    this.#stopped.resolve(why ?? (failure ? nodeFailure(failure.reason) : null));
  }
}
