/** The store of a cluster whose nodes are all behind connections. */
import { isThemisError, must } from '../base/index.js';
import { limits } from '../config/index.js';
import type { Clock, FramePort, Timers } from '../io/index.js';
import type { Kernel } from '../kernel/index.js';
import { groupOf, readSlots } from '../metadata/index.js';
import { DirectorySlots, RoutedStore, ShardLeader } from '../router/index.js';
import type { SagaMeter } from '../saga/index.js';
import { RelayedPort, RemoteNode, RemoteShard } from '../session/index.js';
import type { Health, StoreStatus } from '../shard/index.js';
import { healthOf, type NodeAnswer, statusOf } from './cluster-report.js';
import type { ClusterTracker } from './cluster-tracker.js';
import { NearReads, type NearReadsDeps, type NearReplica } from './near-reads.js';
import { NodeDialer } from './node-dialer.js';

export interface ClientStoreDeps {
  readonly view: ClusterTracker;
  readonly kernel: Kernel;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Keeps the process alive until the returned function is called. */
  readonly hold: () => () => void;
  /** A session with the node at an address; it ends with an error when there is none. */
  readonly openSession: (address: string) => FramePort;
  /** Closes the transport of the sessions. */
  readonly close: () => Promise<void>;
  /** Metrics of this client in Prometheus' text format; each node serves its own. */
  readonly metrics: () => Promise<string>;
  readonly sagaMeter: SagaMeter;
  readonly conflicted: () => void;
  /** Null: the leader of a shard answers all reads. */
  readonly near: NearReadsDeps | null;
}

interface KnownNode {
  readonly node: RemoteNode;
  readonly address: string;
  readonly dialer: NodeDialer;
}

/** The nodes that are known, and their shards. */
class RemoteNodes {
  readonly #deps: ClientStoreDeps;
  readonly #nodes = new Map<number, KnownNode>();
  readonly #shards = new Map<string, RemoteShard>();

  constructor(deps: ClientStoreDeps) {
    this.#deps = deps;
  }

  /** A group at each node that may have a replica of it. */
  servicesOf(group: number): RemoteShard[] {
    return this.replicasOf(group).map(({ service }) => service);
  }

  replicasOf(group: number): NearReplica[] {
    const { nodes, shards } = this.#deps.view.newest;
    const members = shards.find(({ shard }) => shard === groupOf(group))?.nodes;
    const asked = nodes.filter(({ node }) => members?.includes(node) ?? true);
    return asked.map(({ node, address, zone }) => {
      return { address, zone, service: this.#shardAt(node, address, group) };
    });
  }

  all(): RemoteNode[] {
    return this.#deps.view.newest.nodes.map(({ node, address }) => this.#nodeAt(node, address));
  }

  close(): void {
    for (const { node } of this.#nodes.values()) node.close();
  }

  #shardAt(number: number, address: string, group: number): RemoteShard {
    const key = `${number} ${address} ${group}`;
    let shard = this.#shards.get(key);
    if (shard === undefined) {
      shard = new RemoteShard(this.#nodeAt(number, address), group);
      this.#shards.set(key, shard);
    }
    return shard;
  }

  #relaysTo(number: number): (() => FramePort)[] {
    return [...this.#nodes.values()]
      .filter(({ node, dialer }) => node.number !== number && dialer.isOpen)
      .map(
        ({ node }) =>
          () =>
            new RelayedPort(node.caller(), number),
      );
  }

  #nodeAt(number: number, address: string): RemoteNode {
    const known = this.#nodes.get(number);
    if (known?.address === address) return known.node;
    known?.node.close();
    const { clock, timers, hold, openSession, view } = this.#deps;
    const dialer = new NodeDialer({
      clock,
      openDirect: () => openSession(address),
      relays: () => this.#relaysTo(number),
    });
    const connect = () => dialer.connect();
    const node = new RemoteNode({ number, timers, hold, connect, lost: () => view.refresh() });
    this.#nodes.set(number, { node, address, dialer });
    return node;
  }
}

export class ClientStore extends RoutedStore {
  readonly #deps: ClientStoreDeps;
  readonly #nodes: RemoteNodes;
  readonly #metadata: ShardLeader;

  /** Throws THEMIS_UNAVAILABLE when the metadata shard has no leader that answers. */
  static async open(deps: ClientStoreDeps): Promise<ClientStore> {
    const nodes = new RemoteNodes(deps);
    const { timers, hold, view } = deps;
    const metadata = new ShardLeader({
      group: 0,
      services: () => nodes.servicesOf(0),
      timers,
      hold,
      leaderWaitMs: limits.leaderWaitMs,
      leaderMissing: () => view.refresh(),
    });
    try {
      const slots = await readSlots(async (key) => {
        const at = { kind: 'newest' } as const;
        return (await metadata.call((service) => service.getMany([key], at)))[0];
      });
      const source = new DirectorySlots(metadata, must(slots, 'a cluster that answers has a map'));
      const store = new ClientStore(deps, nodes, metadata, source);
      // Iterators and snapshots are taken at once, at leaders that are known.
      await store.whenServed();
      return store;
    } catch (error) {
      metadata.close();
      nodes.close();
      throw error;
    }
  }

  private constructor(
    deps: ClientStoreDeps,
    nodes: RemoteNodes,
    metadata: ShardLeader,
    source: DirectorySlots,
  ) {
    const { kernel, clock, timers, hold, view } = deps;
    const services = (shard: number): RemoteShard[] => nodes.servicesOf(shard);
    const replicas = {
      newest: () => view.newest,
      replicasOf: (group: number) => nodes.replicasOf(group),
    };
    const near = deps.near === null ? null : new NearReads(deps.near, replicas);
    const readNear = near === null ? null : near.getMany.bind(near);
    super({
      kernel,
      clock,
      timers,
      hold,
      services,
      source,
      leaderMissing: () => view.refresh(),
      connected: (service) => service,
      readNear,
      sagaMeter: deps.sagaMeter,
      conflicted: deps.conflicted,
    });
    this.#deps = deps;
    this.#nodes = nodes;
    this.#metadata = metadata;
  }

  async status(): Promise<StoreStatus> {
    return statusOf(await this.#reports());
  }

  async health(): Promise<Health> {
    return healthOf(await this.#reports());
  }

  metrics(): Promise<string> {
    return this.#deps.metrics();
  }

  async takeSnapshot(): Promise<void> {
    await Promise.all(this.#nodes.all().map((node) => node.takeSnapshot()));
  }

  override async close(): Promise<void> {
    await super.close();
    this.#metadata.close();
    this.#nodes.close();
    this.#deps.view.close();
    await this.#deps.close();
  }

  /** An unreachable node is reported with its error. */
  #reports(): Promise<NodeAnswer[]> {
    const asked = this.#nodes.all().map(async (node): Promise<NodeAnswer> => {
      try {
        return { node: node.number, report: await node.report() };
      } catch (error) {
        if (!isThemisError(error)) throw error;
        return { node: node.number, report: null, why: error.message };
      }
    });
    return Promise.all(asked);
  }
}
