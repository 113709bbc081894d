/**
 * A running node: it owns all parts, starts and stops them, and passes events between them. Each
 * part reads the node's state through `NodeContext`. The life of a node:
 *
 *   starting   `begin` listens. `#run` does the handshake (find-place.ts), opens the engine and
 *              starts its replicas
 *   ready      `#becomeReady`, once the node has the directory and its shards have leaders.
 *              Clients of a new cluster may still wait for its archive (archive-gate.ts)
 *   draining   `drain` transfers its leaderships; it still replicates
 *   stopped    `#close`, after `stop` or `fail`
 *
 * Four events drive the parts: a round of the timer (`#onRound`), an introduction from another node
 * (`#onIntroduction`), a change of the stored membership (`#onMembership`), and a change of a
 * group's leader or members (`#onGroup`).
 */

import { CallPolicy } from '../../../network/resilience/index.ts';
import { ConfinedOwners, ServedNode } from '../../../network/session/index.ts';
import type { Introduction, NodeMembership } from '../../../protocols/metadata/index.ts';
import { clusterLevel, featureLevel } from '../../../protocols/metadata/index.ts';
import {
  assert,
  Deferred,
  harmless,
  invalid,
  isThemisError,
  messageOf,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { EventFile } from '../../../runtime/events/index.ts';
import { type Network, pause } from '../../../runtime/io/index.ts';
import { type SloOptions, type SloReport, sloOf } from '../../../runtime/slo/index.ts';
import { MetricsArena } from '../../../runtime/telemetry/index.ts';
import type { Health } from '../../../store/contract/index.ts';
import { arenaText } from '../../../store/core/index.ts';
import { NodeEngine, type NodeEngineDeps, type NodeFolder } from '../../replica/index.ts';
import { ReplicaComparisons } from '../compare/replica-comparisons.ts';
import { DirectoryLeader } from '../directory/directory-leader.ts';
import { Gossip } from '../directory/gossip.ts';
import { isReplaced, merged, replaced } from '../directory/handshake.ts';
import { KnownJournals } from '../directory/known-journals.ts';
import {
  addressesOf,
  addressOf,
  foundingPlanOf,
  hasNoPeers,
  placedGroups,
  wantedMembers,
} from '../directory/known-nodes.ts';
import { LeaderTransfers } from '../directory/leader-transfers.ts';
import { MembershipRecord } from '../directory/membership-record.ts';
import { type NodeContext, notServing } from '../directory/node-context.ts';
import { Failover } from '../directory/node-failover.ts';
import { NodeSlots } from '../directory/node-slots.ts';
import { NodeErasure } from '../erasure/node-erasure.ts';
import type {
  NodeCheck,
  NodeFailure,
  NodeOptions,
  NodePhase,
  NodeStatus,
  RunningNode,
} from '../node.ts';
import type { NodeEnvironment, NodeHandlers } from '../node-links.ts';
import { NodeObserver } from '../observe/node-observer.ts';
import { ShardProbe } from '../observe/shard-probe.ts';
import { NodePeers } from '../peers/node-peers.ts';
import { NodeStore } from '../peers/node-store.ts';
import { welcomeAt } from '../peers/welcome.ts';
import { ArchiveGate } from './archive-gate.ts';
import { PlaceFinder } from './find-place.ts';
import { whyLeaderless } from './leaderless.ts';
import { NodeRounds } from './node-rounds.ts';

export interface NodeProcessDeps {
  readonly options: NodeOptions;
  readonly zone: string;
  readonly folder: NodeFolder;
  readonly membership: NodeMembership | null;
  readonly environment: NodeEnvironment;
  readonly eventFile: EventFile | null;
}

const phases: readonly NodePhase[] = ['starting', 'ready', 'draining', 'stopped'];

/**
 * Invariants:
 * - The phase only moves forward.
 * - A node has one engine in its life, and is ready only after that engine has started.
 * - The folder stays locked until the engine and the membership record have closed their files.
 */
export class NodeProcess implements RunningNode, NodeContext {
  readonly environment: NodeEnvironment;
  readonly options: NodeOptions;
  readonly zone: string;
  readonly record: MembershipRecord;
  readonly gossip: Gossip;
  /** Status, checks, reports and events. */
  readonly observer: NodeObserver;
  readonly comparisons: ReplicaComparisons;
  readonly erasure: NodeErasure = new NodeErasure(this);
  readonly gate: ArchiveGate = new ArchiveGate(this);
  readonly eventFile: EventFile | null;
  readonly #folder: NodeFolder;
  readonly #journals = new KnownJournals();
  /** Changes the directory while this node leads the metadata shard. */
  readonly #directory: DirectoryLeader;
  /** Splits of shards. */
  readonly #slots: NodeSlots;
  readonly #transfers: LeaderTransfers;
  readonly #failover: Failover;
  readonly #rounds: NodeRounds;
  /** Outgoing sessions. */
  readonly #peers: NodePeers;
  /** Incoming sessions. */
  readonly #served: ServedNode;
  readonly #policy: CallPolicy;
  readonly #callMetrics = new MetricsArena();
  readonly #ready = new Deferred<void>();
  readonly #stopped = new Deferred<NodeFailure | null>();
  #address = '';
  #phase: NodePhase = 'starting';
  #startWaitsFor = (): string => 'it is starting';
  /** The handshake, which ends by opening the engine. */
  #opening: Promise<NodeEngine> | null = null;
  #engine: NodeEngine | null = null;
  #hasStarted = false;
  /** Created at its first use. */
  #store: NodeStore | null = null;
  #closing: Promise<void> | null = null;

  constructor({ options, zone, folder, membership, environment, eventFile }: NodeProcessDeps) {
    const { links, clock, timers, random, events } = environment;
    this.environment = environment;
    this.options = options;
    this.zone = zone;
    this.#folder = folder;
    this.eventFile = eventFile;
    this.record = new MembershipRecord(membership, (next) => folder.write(next));
    this.record.changed = () => this.#onMembership();
    this.gossip = new Gossip({
      level: () => clusterLevel(this.record.current),
      clock,
      links,
      introduction: () => this.#introduction(),
      addresses: () => this.#gossipAddresses(),
      learn: (other) => this.#onIntroduction(other),
    });
    this.#policy = new CallPolicy({ clock, timers, random, arena: this.#callMetrics });
    this.#peers = new NodePeers(this, this.#policy);
    this.comparisons = new ReplicaComparisons(this, this.#peers);
    this.#directory = new DirectoryLeader(this);
    this.#slots = new NodeSlots(this);
    this.#transfers = new LeaderTransfers(this);
    this.observer = new NodeObserver(this, this.#peers, this.#slots, folder.directory);
    this.#failover = new Failover(this, this.#directory, this.#transfers, this.observer);
    this.#rounds = new NodeRounds({ timers, events, gossip: this.gossip, observer: this.observer });
    this.#served = new ServedNode({
      clock,
      timers,
      events,
      policy: this.#policy,
      shares: environment.links.shares,
      identity: () => {
        const { current } = this.record;
        return current && { clusterId: current.clusterId, node: current.self.node };
      },
      serviceOf: (group) => this.#engine?.node.serviceOf(group),
      engine: () => this.#requireEngine(),
      meter: () => this.#engine?.monitor.calls,
      coordinator: () => this.store().coordinator,
      expectStalls: () => this.#engine?.node.driver?.expectStalls(),
      drains: {
        isDraining: (node) => this.#isDraining(node),
        hasHandedOver: () => this.#isDraining() && this.#engine?.servesData === false,
      },
      report: () => this.observer.currentReport(),
      archiveProgress: () => environment.archiver?.progress() ?? null,
      comparisons: () => this.comparisons,
      erase: (request) => this.erasure.answer(request),
      openPeer: (node, client) => this.#peers.openRelayed(node, client),
      owners: new ConfinedOwners({
        clock: environment.clock,
        timers: environment.timers,
        store: () => this.store(),
        storedKeyOf: async (manifest) => {
          const replicas = this.#requireEngine().node.hosts.flatMap((host) => host?.replica ?? []);
          const keys = await Promise.all(replicas.map((replica) => replica.keyOfValue(manifest)));
          return keys.find((key) => key !== undefined);
        },
        askPeers: (manifest) => this.#peers.keysOfValue(manifest),
      }),
    });
  }

  // The node as its owner sees it: RunningNode.

  get address(): string {
    return this.#address;
  }

  get phase(): NodePhase {
    return this.#phase;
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
    return own + failover + (await this.environment.links.metricsText());
  }

  async slo(options?: SloOptions): Promise<SloReport> {
    return sloOf(this.#requireEngine().monitor, options);
  }

  async drain({ readersMs = 0 }: Parameters<RunningNode['drain']>[0] = {}): Promise<void> {
    if (!Number.isSafeInteger(readersMs) || readersMs < 0) {
      throw invalid('readersMs must be a whole number from 0.');
    }
    if (this.#phase !== 'ready' && this.#phase !== 'draining') return;
    this.#setPhase('draining');
    await this.environment.archiver?.handOver();
    await Promise.all([this.#engine?.resign(), this.#failover.announce()]);
    this.environment.archiver?.backpressure.end();
    await this.#served.answered();
    await this.#engine?.node.shortenLog();
    await this.#whenRead(readersMs);
  }

  #isDraining(node = this.record.membership.self.node): boolean {
    if (node === this.record.membership.self.node) return this.#phase === 'draining';
    const other = this.gossip.answers.get(addressOf(this.record.current, node) ?? '');
    return other?.vitals?.isServing === false;
  }

  /** Readers that begin later are not awaited: callers without a router may keep coming. */
  async #whenRead(limitMs: number): Promise<void> {
    const { clock, timers } = this.environment;
    const sinceMs = clock.monotonicMs();
    while (this.#closing === null) {
      const waitedMs = Math.floor(clock.monotonicMs() - sinceMs);
      if (waitedMs >= limitMs || (this.#engine?.pins.oldest?.ageMs ?? -1) < waitedMs) return;
      await pause(timers, limits.answersPollMs);
    }
  }

  stop(): Promise<void> {
    return this.#end(null);
  }

  // The node as its parts see it: NodeContext.

  get waitsFor(): string {
    return this.#phase === 'starting' ? this.#startWaitsFor() : `it is ${this.#phase}`;
  }

  get isCalm(): boolean {
    return this.#rounds.isCalm;
  }

  get engine(): NodeEngine | null {
    return this.#engine;
  }

  get startedEngine(): NodeEngine | null {
    return this.#hasStarted ? this.#engine : null;
  }

  get readyEngine(): NodeEngine | null {
    return this.#phase === 'ready' ? this.#engine : null;
  }

  introductions(): Introduction[] {
    const answers = [...this.gossip.answers.values()];
    return [this.#introduction(), ...answers.filter((other) => !this.#isForeign(other))];
  }

  store(): NodeStore {
    if (this.#phase === 'starting') throw this.#notServing();
    const engine = this.#requireEngine();
    this.#store ??= new NodeStore({ node: this, engine, peers: this.#peers, policy: this.#policy });
    return this.#store;
  }

  fail(error: unknown): void {
    void this.#end(nodeFailure(error));
  }

  // The start.

  /** Listens, then continues the start in the background. */
  async begin(listen: string, advertised: string | null): Promise<void> {
    const { links } = this.environment;
    const bound = await links.listen(listen, this.#handlers());
    this.#address = advertised ?? bound;
    const network = links.network({
      addressOf: (node) => addressOf(this.record.current, node),
      start: () => this.record.membership.self,
      isReplaced: (start) => isReplaced(this.record.membership, start),
    });
    this.observer.start();
    void this.#run(network).catch((error: unknown) => this.fail(error));
  }

  #handlers(): NodeHandlers {
    return {
      store: () => {
        if (this.gate.whyClosed !== null) throw notServing(this.gate.whyClosed);
        return this.store();
      },
      leases: this.#served.leases,
      session: (port, guard, caller) => {
        this.#served.serve(port, guard, caller ? () => this.#failover.admit(caller) : undefined);
      },
      introduce: async (other) => {
        // A nameless probe changes nothing, and a join has its own check.
        if (other.membership !== null || other.plan !== null) this.gossip.admit(other);
        await this.#onIntroduction(other);
        // Otherwise an empty folder could join any cluster that lists its address.
        const isPeer = this.options.peers?.includes(other.address) === true;
        if (isPeer || !this.#isForeign(other)) this.gossip.receive(other);
        return this.#introduction();
      },
      join: (request) => this.#directory.join(request),
      change: (one) =>
        one.kind === 'fence' ? this.#failover.fence(one) : this.#directory.change(one),
      drain: () => this.drain(),
      welcome: async () => {
        await this.gate.admitConnect();
        const isRestoring = this.gate.whyClosed !== null || this.observer.restore !== 'none';
        return isRestoring ? 'restoring' : welcomeAt(this);
      },
      watch: (signal) => this.record.watch(signal),
      status: () => this.observer.grpcStatus(),
    };
  }

  async #run(network: Network): Promise<void> {
    const { record, environment } = this;
    this.#opening = this.#handshake(network).then((opened) => {
      assert(this.#engine === null, 'a node has one engine');
      this.#engine = opened;
      opened.health = () => this.observer.latest;
      return opened;
    });
    const engine = await this.#opening;
    if (this.#closing !== null) return;
    this.#startWaitsFor = whyLeaderless(this, engine);
    // An embedded cluster measures its nodes together, and writes nothing while it is idle.
    if (environment.owner === undefined) engine.monitor.start(new ShardProbe(this, engine).run);
    await engine.node.start();
    await record.update((own) => {
      if (own === null || own.phase === 'member') return own;
      return { ...own, phase: 'member', ...(environment.archiver && { awaitsArchive: true }) };
    });
    if (this.#closing !== null) return;
    this.#hasStarted = true;
    environment.owner?.started();
    this.#becomeReady();
    this.#rounds.start(() => this.#onRound(engine));
    this.#pollDirectory();
  }

  #handshake(network: Network): Promise<NodeEngine> {
    const finder = new PlaceFinder(this, {
      folder: this.#folder,
      journals: this.#journals,
      openEngine: (membership) => this.#openEngine(membership, network),
      waits: (why) => {
        this.#startWaitsFor = () => [why, ...this.gossip.refusals.values()].join('; ');
      },
      isStopped: () => this.#closing !== null,
    });
    return finder.find();
  }

  #openEngine(membership: NodeMembership, network: Network): Promise<NodeEngine> {
    const { links, owner, machine, events } = this.environment;
    links.requireNumber(membership.self.node);
    const deps: NodeEngineDeps = {
      machine,
      membership,
      network,
      events,
      directory: this.#folder.directory,
      options: this.options.engine ?? {},
      disks: this.gossip,
      leadsLast: (node) => this.#transfers.leadsLast(node),
      throttle: this.environment.archiver?.backpressure.throttle,
      others: () => this.#peers.fragments(),
      topology: () => this.record.membership,
      wanted: (group) => wantedMembers(this.record.membership, group),
      peerOf: (shard) => this.store().peerOf(shard),
      slots: () => this.record.membership.slots,
      changed: (group) => this.#onGroup(group),
      failed: (error) => this.fail(error),
    };
    return owner?.openEngine(deps) ?? NodeEngine.open(deps);
  }

  /** Does nothing until the node has read the directory, and each of its replicas has a leader. */
  #becomeReady(): void {
    const engine = this.startedEngine;
    if (this.#phase !== 'starting' || engine === null) return;
    const { membership } = this.record;
    if (membership.revision === 0) return;
    const isPlacedHere = (group: number): boolean =>
      placedGroups(membership, engine.openGroups(group)).some(({ role }) => role !== 'none');
    if (engine.node.hosts.some(({ group, leader }) => leader === null && isPlacedHere(group)))
      return;
    engine.node.giveUpMissing();
    this.#setPhase('ready');
    engine.node.keepFragments((values) => this.store().unnamed(values));
    this.observer.startArchive(this.#peers);
    void this.gate.run();
    this.#ready.resolve();
  }

  // The four events.

  #onRound(engine: NodeEngine): void {
    this.#pollDirectory();
    // Resumes membership changes that a leadership transfer postponed.
    this.#reconcileMembers();
    this.observer.poll();
    this.#failover.poll();
    this.comparisons.poll();
    engine.leadIfNeeded();
    if (this.#phase === 'draining') this.#transfers.whileDraining(engine);
    // The nodes of an embedded cluster share one event loop, so balancing them gains nothing.
    if (this.environment.owner === undefined) this.#transfers.balance();
  }

  /** Resolves when the other node's newer starts and directory are durable here. */
  async #onIntroduction(other: Introduction): Promise<void> {
    const { membership, led, journals = [] } = other;
    if (membership === null || this.#closing !== null) return;
    const isListed = addressesOf(membership).includes(this.#address);
    if (isListed && this.record.current === null && hasNoPeers(this.options, this.#address)) {
      const what = `The folder is empty, and the cluster of ${other.address} lists ${this.#address}`;
      return this.fail(
        invalid(`${what}. Give peers (--peers) that name the others to replace that node.`),
      );
    }
    this.#failover.received(other);
    try {
      await this.record.update((own) => own && merged(own, membership));
    } catch (error) {
      // A starting node that cannot store answers would wait forever.
      if (!this.#hasStarted) this.fail(error);
      throw error;
    }
    if (membership.clusterId !== this.record.current?.clusterId) {
      this.observer.metStranger(membership);
      return;
    }
    this.#journals.learn(journals);
    // A position of any node may be resumed here. The next answer retries a failure.
    if (other.vitals?.isUnwatched !== true) void this.#engine?.node.history.markWatched();
    // Deletes the replicas that their leaders no longer list. The next call retries a failure.
    this.readyEngine?.retire(led).catch((error: unknown) => {
      if (!isThemisError(error)) this.fail(error);
    });
  }

  #onMembership(): void {
    const { current } = this.record;
    this.#rounds.stir();
    this.observer.directoryChanged();
    if (this.#engine !== null && current !== null && isReplaced(current)) {
      this.fail(replaced(current));
      return;
    }
    this.#reconcileMembers();
    this.#becomeReady();
    this.#slots.poll();
  }

  #onGroup(group: number): void {
    this.#rounds.stir();
    this.observer.groupsChanged(group);
    if (group === 0) this.#pollDirectory();
    this.#becomeReady();
  }

  #pollDirectory(): void {
    if (this.#closing !== null) return;
    this.#slots.poll();
    this.#directory.poll();
  }

  /** The leader of each group moves its members towards those in the directory. */
  #reconcileMembers(): void {
    for (const { group } of this.#engine?.node.hosts ?? []) this.#engine?.reconcile(group);
  }

  #introduction(): Introduction {
    const { address, zone, engine } = this;
    const membership = this.record.current;
    const isFounded = membership !== null && membership.phase !== 'founding';
    const numbers = membership?.nodes.map(({ node }) => node) ?? [];
    if (engine !== null) {
      const { self, groups } = this.record.membership;
      this.#journals.learn([{ ...self, records: engine.journalled(groups) }]);
    }
    return {
      address,
      zone,
      membership,
      plan: isFounded ? null : foundingPlanOf(this.options, address),
      heard: numbers.filter((node) => engine?.hears(node)),
      led: engine?.led() ?? [],
      fragments: engine?.largeValues.fragments.count ?? 0,
      featureLevel,
      journals: this.#journals.all(),
      vitals: this.#failover.vitals(),
      load: this.#transfers.load,
      ...(this.environment.archiver && { hasArchive: true }),
    };
  }

  /** After a recovery, the addresses of lost nodes may lead to the former cluster. */
  #isForeign({ membership }: Introduction): boolean {
    return membership !== null && membership.clusterId !== this.record.current?.clusterId;
  }

  #gossipAddresses(): string[] {
    // The option `peers` only seeds the start; afterwards the directory has newer addresses.
    const seeds = this.#phase === 'starting' ? (this.options.peers ?? []) : [];
    const all = new Set([...addressesOf(this.record.current), ...seeds]);
    return [...all].filter((address) => address !== this.#address);
  }

  /** Works before the node is ready: other nodes need its fragments while it waits for leaders. */
  #requireEngine(): NodeEngine {
    if (this.#engine === null) throw this.#notServing();
    return this.#engine;
  }

  #notServing(): ThemisError {
    return notServing(this.#phase === 'stopped' ? 'it has stopped' : this.waitsFor);
  }

  #setPhase(phase: NodePhase): void {
    assert(phases.indexOf(phase) >= phases.indexOf(this.#phase), 'the phase only moves forward');
    this.#phase = phase;
    this.observer.publishServing();
  }

  // The stop.

  /** `#closing` is set first: a listener of the events that `#close` records may call `stop`. */
  #end(why: NodeFailure | null): Promise<void> {
    if (this.#closing !== null) return this.#closing;
    const closed = new Deferred();
    this.#closing = closed.promise;
    this.#close(why).then(
      () => closed.resolve(),
      (error) => closed.reject(error),
    );
    return closed.promise;
  }

  /** `why` is null for a stop on request, which lets the calls of gRPC clients finish. */
  async #close(why: NodeFailure | null): Promise<void> {
    const { links } = this.environment;
    this.#setPhase('stopped');
    this.observer.close(why);
    this.#rounds.close();
    this.#failover.close();
    if (why === null) await links.finishCalls(limits.rpcFinishMs);
    else void links.finishCalls(0);
    this.gossip.close();
    this.record.endWatches();
    this.#served.close();
    this.#peers.close();
    // The store's open calls may reconnect. They end when their callers' connections close.
    const disconnect = (): void => this.#peers.close();
    this.#store?.close().then(disconnect, disconnect);
    const ended = await Promise.allSettled([this.#stopEngine(), links.close()]);
    await this.record.settled();
    await this.eventFile?.close();
    ended.push(...(await Promise.allSettled([this.#folder.close()])));
    this.#ready.reject(why ?? new ThemisError('THEMIS_CLOSED', 'The node was stopped.'));
    const failure = ended.find((result) => result.status === 'rejected');
    this.#stopped.resolve(why ?? (failure ? nodeFailure(failure.reason) : null));
  }

  async #stopEngine(): Promise<void> {
    // The folder stays locked until an engine that is being opened has closed its files.
    if (this.#engine === null) await this.#opening?.catch(harmless('the start reports it'));
    const engine = this.#engine;
    this.#engine = null;
    await engine?.stop();
  }
}

/** An error without a code is a defect of Themis. */
function nodeFailure(error: unknown): NodeFailure {
  return hasCode(error) ? error : new ThemisError('THEMIS_ASSERTION', messageOf(error), error);
}

function hasCode(error: unknown): error is NodeFailure {
  return error instanceof Error && 'code' in error && typeof error.code === 'string';
}
