/** The nodes of a client's cluster, the routes to them, and their shards. */

import {
  CheckedPort,
  checkCluster,
  checkIdentity,
  type NamedRoute,
  NodeDialer,
  type NodeIdentity,
  RelayedPort,
  RemoteNode,
  RemoteShard,
} from '../../network/session/index.js';
import { groupOf } from '../../protocols/metadata/index.js';
import type { ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { FramePort, Runtime } from '../../runtime/io/index.js';
import type { ClusterTracker } from './cluster-tracker.js';
import type { NearReplica } from './near-reads.js';
import type { SessionMetrics } from './session-metrics.js';

export interface RemoteNodesDeps extends Omit<Runtime, 'random'> {
  readonly view: Pick<ClusterTracker, 'newest' | 'refresh'>;
  /** The addresses that were given to `connect`, or that its source lists now. */
  readonly given: () => readonly string[];
  /** A session with the node at an address; it ends with an error when there is none. */
  readonly openSession: (address: string) => FramePort;
  /** Asks a node of an earlier release, whose sessions begin without its identity. */
  readonly identify: (address: string) => Promise<NodeIdentity>;
  /** To add to a wait for a new session's first answer, over a slow link. */
  readonly slackMs?: () => number;
  readonly metrics?: SessionMetrics;
}

interface KnownNode {
  readonly node: RemoteNode;
  /** A second session, for the calls that no relay passes on. */
  readonly direct: RemoteNode;
  readonly address: string;
  readonly dialer: NodeDialer;
}

/** A given address that the cluster does not list: a forwarded port, a load balancer, a name. */
interface Entrance {
  /** A session with whichever node answers there, for relays. */
  readonly gateway: RemoteNode;
  /** The node that answered there last; null before one has. */
  node: number | null;
}

export class RemoteNodes {
  readonly #deps: RemoteNodesDeps;
  readonly #nodes = new Map<number, KnownNode>();
  readonly #shards = new Map<string, RemoteShard>();
  readonly #entrances = new Map<string, Entrance>();
  #refusals = 0;

  constructor(deps: RemoteNodesDeps) {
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
      return { zone, service: this.#shardAt(node, address, group) };
    });
  }

  all(): RemoteNode[] {
    return this.#listed().map(({ node }) => node);
  }

  /**
   * Runs `ask`, which calls all nodes, and once more if one has refused the certificate meanwhile:
   * by then the nodes that accept it can relay.
   */
  async round<T>(ask: () => Promise<T>): Promise<T> {
    const before = this.#refusals;
    const answers = await ask();
    return this.#refusals === before ? answers : ask();
  }

  /** Never relayed: calls fail with THEMIS_UNAVAILABLE while no address leads to the node. */
  allDirect(): RemoteNode[] {
    return this.#listed().map(({ direct }) => direct);
  }

  /** Some given address is not listed, so the listed ones may be out of reach. */
  get hasEntrances(): boolean {
    return this.#currentEntrances().size > 0;
  }

  /** Updates the gauges of connections. */
  countConnections(): void {
    this.#deps.metrics?.count(this.#sessions().map(({ state }) => state));
  }

  close(): void {
    for (const session of this.#sessions()) session.close();
  }

  #sessions(): RemoteNode[] {
    return [
      ...[...this.#nodes.values()].flatMap(({ node, direct }) => [node, direct]),
      ...[...this.#entrances.values()].map(({ gateway }) => gateway),
    ];
  }

  #listed(): KnownNode[] {
    return this.#deps.view.newest.nodes.map(({ node, address }) => this.#nodeAt(node, address));
  }

  #shardAt(number: number, address: string, group: number): RemoteShard {
    const key = `${number} ${address} ${group}`;
    let shard = this.#shards.get(key);
    if (shard === undefined) {
      shard = new RemoteShard(this.#nodeAt(number, address).node, group);
      this.#shards.set(key, shard);
    }
    return shard;
  }

  #nodeAt(number: number, address: string): KnownNode {
    const known = this.#nodes.get(number);
    if (known?.address === address) return known;
    known?.node.close();
    known?.direct.close();
    const { clock, timers, hold, view, slackMs } = this.#deps;
    const own = this.#routeBy('own', address, number);
    const dialer = new NodeDialer({
      clock,
      timers,
      own,
      slackMs,
      entrances: () => this.#entrancesTo(number),
      relays: () => this.#relaysTo(number),
    });
    const lost = (error: ThemisError): void => {
      if (error.code === 'THEMIS_UNAUTHENTICATED') this.#refusals++;
      view.refresh();
      this.#deps.metrics?.lost(error);
    };
    const shared = { number, timers, hold, lost };
    const node = new RemoteNode({
      ...shared,
      lost: (error) => {
        dialer.lost(error);
        lost(error);
      },
      connect: () => dialer.connect(),
      isDetour: () => dialer.checkDetour(),
      detached: () => dialer.endProbe(),
    });
    const connect = (): FramePort => {
      const forwarded = this.#entrancesTo(number).filter(({ kind }) => kind === 'forwarded');
      return new CheckedPort({ timers, routes: [own, ...forwarded] });
    };
    const made = { node, direct: new RemoteNode({ ...shared, connect }), address, dialer };
    this.#nodes.set(number, made);
    return made;
  }

  #entrancesTo(number: number): NamedRoute[] {
    const entrances = [...this.#currentEntrances()];
    const forwarded = entrances.filter(([, { node }]) => (node ?? number) === number);
    return [
      ...forwarded.map(([address]) => this.#routeBy('forwarded', address, number)),
      ...entrances.map(([address, { gateway }]) => this.#relayBy(address, gateway, number)),
    ];
  }

  #relaysTo(number: number): NamedRoute[] {
    return [...this.#nodes.values()]
      .filter(({ node, dialer }) => node.number !== number && dialer.canRelay)
      .map(({ node }) => this.#relayBy(`node ${node.number}`, node, number));
  }

  #routeBy(kind: 'own' | 'forwarded', address: string, node: number): NamedRoute {
    return {
      kind,
      through: address,
      open: () => this.#deps.openSession(address),
      check: async (sent) => {
        const found = await this.#identityAt(address, sent);
        checkIdentity(address, found, { clusterId: this.#clusterId, node });
      },
    };
  }

  #relayBy(through: string, relay: RemoteNode, node: number): NamedRoute {
    return {
      kind: 'relayed',
      through,
      open: () => new RelayedPort(relay.caller(), node),
      // The relay is of this cluster, so its peer is trusted if it sends no identity.
      check: (found) => {
        const wanted = { clusterId: this.#clusterId, node };
        checkIdentity(`The relay of ${through}`, found ?? wanted, wanted);
      },
    };
  }

  /** Drops the entrances that are no longer given, unless they are in use. */
  #currentEntrances(): ReadonlyMap<string, Entrance> {
    const { given, view } = this.#deps;
    const listed = new Set(view.newest.nodes.map(({ address }) => address));
    const unlisted = given().filter((address) => !listed.has(address));
    for (const [address, { gateway }] of this.#entrances) {
      if (!unlisted.includes(address) && gateway.state === 'closed')
        this.#entrances.delete(address);
    }
    for (const address of unlisted) {
      if (this.#entrances.has(address)) continue;
      this.#entrances.set(address, { gateway: this.#gatewayAt(address), node: null });
    }
    return this.#entrances;
  }

  #gatewayAt(address: string): RemoteNode {
    const { timers, hold, openSession } = this.#deps;
    const check = async (sent: NodeIdentity | null): Promise<void> => {
      checkCluster(address, (await this.#identityAt(address, sent)).clusterId, this.#clusterId);
    };
    const routes = [{ open: () => openSession(address), check, tries: limits.refusedTriesMax }];
    const connect = () => new CheckedPort({ timers, routes });
    return new RemoteNode({ number: 0, timers, hold, connect, lost: () => undefined });
  }

  async #identityAt(address: string, sent: NodeIdentity | null): Promise<NodeIdentity> {
    const found = sent ?? (await this.#deps.identify(address));
    const entrance = this.#entrances.get(address);
    if (entrance !== undefined && found.clusterId === this.#clusterId) entrance.node = found.node;
    return found;
  }

  get #clusterId(): string {
    return this.#deps.view.newest.clusterId;
  }
}
