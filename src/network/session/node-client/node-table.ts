/**
 * The sessions of one client or one node with the nodes of its cluster, by node and lane. The table
 * lists the possible routes; each session has a `NodeDialer`, which chooses among them.
 */
import { assert, type ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { FramePort, Runtime } from '../../../runtime/io/index.ts';
import { checkIdentity, greetedNode } from '../calls/node-identity.ts';
import { CheckedPort } from './checked-port.ts';
import { type NamedRoute, NodeDialer } from './node-dialer.ts';
import { RelayedPort } from './relayed-port.ts';
import { RemoteNode } from './remote-node.ts';
import { RemoteShard } from './remote-shard.ts';

/**
 * Each lane has its own connection to a node.
 *
 *   calls      reads and writes of shards, and a client's other queries
 *   values     large values and their fragments, which would delay small calls
 *   direct     never relayed: audited calls, and the reports by which a node judges its own links
 */
export type SessionLane = 'calls' | 'values' | 'direct';

export interface ListedNode {
  readonly node: number;
  readonly address: string;
}

/** The links between nodes, as a node knows them from heartbeats and gossip. */
export interface NodeMesh {
  /** Whether heartbeats pass both ways between this node and `node`. */
  isLinked(node: number): boolean;
  /** The third nodes that receive the heartbeats of `node`. */
  neighbours(node: number): readonly ListedNode[];
}

export interface NodeTableDeps extends Omit<Runtime, 'random'> {
  readonly clusterId: () => string;
  /** The cluster's feature level. A node below it is refused. */
  readonly level: () => number;
  /** Connects to an address. The port ends with an error if no node listens there. */
  readonly openSession: (address: string) => FramePort;
  /** Extra time for the first answer on a new connection, when the link is slow. */
  readonly slackMs?: (() => number) | undefined;
  /** Client only: the configured addresses that the cluster does not list. See `Forward`. */
  readonly forwards?: () => readonly string[];
  /** Node only. Without it, every node that the table has reached directly may relay. */
  readonly mesh?: NodeMesh;
  /** Called when the connection to a listed node fails. */
  readonly lost?: (error: ThemisError) => void;
}

interface DialledSession {
  readonly remote: RemoteNode;
  readonly dialer: NodeDialer;
}

interface TableRow {
  readonly address: string;
  readonly lanes: Map<SessionLane, DialledSession>;
  readonly shards: Map<number, RemoteShard>;
}

/** An unlisted address that leads into the cluster: a forwarded port, a load balancer, an alias. */
interface Forward {
  /** A session with whichever node answers there, used as a relay. */
  readonly gateway: DialledSession;
  /** The node that answered there last; null before the first answer. */
  node: number | null;
}

/**
 * Invariants:
 * - A node has one row. A new address replaces the row and closes its connections.
 * - No call is sent before the other end has proved to be the wanted node of this cluster.
 * - A relay is another node, and is itself reached without a relay.
 */
export class NodeTable {
  readonly #deps: NodeTableDeps;
  readonly #rows = new Map<number, TableRow>();
  readonly #forwards = new Map<string, Forward>();

  constructor(deps: NodeTableDeps) {
    this.#deps = deps;
  }

  /** Returns the same object until the node's address changes. It connects at its first call. */
  session(listed: ListedNode, lane: SessionLane): RemoteNode {
    return this.#session(listed, lane).remote;
  }

  /** A node's replica of a group, on the lane `calls`. */
  shard(listed: ListedNode, group: number): RemoteShard {
    const { shards } = this.#row(listed);
    return shards.getOrInsertComputed(group, () => {
      const bulk = this.session(listed, 'values');
      return new RemoteShard(this.session(listed, 'calls'), group, bulk);
    });
  }

  /** Opens an unrelayed connection that the caller owns and closes. */
  openDirect(listed: ListedNode, open?: () => FramePort): FramePort {
    if (open === undefined) return this.#session(listed, 'direct').dialer.connectDirect();
    const route = { ...this.#routeBy('own', listed.address, listed.node), open };
    return new CheckedPort({ timers: this.#deps.timers, routes: [route] });
  }

  /** With forwards, the listed addresses may be out of reach. */
  get hasForwards(): boolean {
    return this.#currentForwards().size > 0;
  }

  /** All sessions, connected or not. */
  sessions(): RemoteNode[] {
    const listed = [...this.#rows.values()].flatMap(({ lanes }) => [...lanes.values()]);
    const gateways = [...this.#forwards.values()].map(({ gateway }) => gateway);
    return [...listed, ...gateways].map(({ remote }) => remote);
  }

  /** Closes all connections. A later call connects again. */
  disconnect(): void {
    for (const session of this.sessions()) session.close();
  }

  #row({ node, address }: ListedNode): TableRow {
    const known = this.#rows.get(node);
    if (known?.address === address) return known;
    for (const { remote } of known?.lanes.values() ?? []) remote.close();
    const row: TableRow = { address, lanes: new Map(), shards: new Map() };
    this.#rows.set(node, row);
    return row;
  }

  #session(listed: ListedNode, lane: SessionLane): DialledSession {
    const { node, address } = listed;
    const { lanes } = this.#row(listed);
    const session =
      lanes.get(lane) ?? this.#newSession(node, lane, this.#routeBy('own', address, node));
    lanes.set(lane, session);
    return session;
  }

  /** `node` is null for a gateway, which has no route but its own. */
  #newSession(node: number | null, lane: SessionLane, own: NamedRoute): DialledSession {
    const { clock, timers, keepAlive, slackMs, mesh, lost } = this.#deps;
    const isLinked = () => node !== null && mesh?.isLinked(node) === true && !dialer.avoided;
    const dialer: NodeDialer = new NodeDialer({
      clock,
      timers,
      own,
      slackMs,
      entrances: () => (node === null ? [] : this.#routesByForwards(node)),
      relays: () => (node === null || isLinked() ? [] : this.#routesByRelays(node, lane)),
    });
    const remote = new RemoteNode({
      number: node ?? 0,
      clock,
      timers,
      keepAlive,
      keepsIdle: mesh === undefined && node !== null,
      connect: () => (lane === 'direct' ? dialer.connectDirect() : dialer.connect()),
      isDetour: () => dialer.checkDetour() || (dialer.isRelayed && isLinked()),
      isRelayed: () => dialer.isRelayed,
      detached: () => dialer.endProbe(),
      lost: (error) => {
        dialer.lost(error);
        if (node !== null) lost?.(error);
      },
    });
    return { remote, dialer };
  }

  #routesByForwards(target: number): NamedRoute[] {
    const forwards = [...this.#currentForwards()];
    const leading = forwards.filter(([, { node }]) => (node ?? target) === target);
    return [
      ...leading.map(([address]) => this.#routeBy('forwarded', address, target)),
      ...forwards.map(([address, { gateway }]) => this.#relayRoute(address, gateway, target)),
    ];
  }

  /** A relayed session stays in its lane on the way to the relay. */
  #routesByRelays(target: number, lane: SessionLane): NamedRoute[] {
    const neighbours = this.#deps.mesh?.neighbours(target);
    const relays =
      neighbours === undefined
        ? [...this.#rows.values()]
            .flatMap(({ lanes }) => lanes.get(lane) ?? [])
            .filter(({ remote, dialer }) => remote.number !== target && dialer.canRelay)
        : neighbours
            .map((listed) => this.#session(listed, lane))
            .filter(({ dialer }) => !dialer.isRelayed && !dialer.isDialling);
    return relays.map((relay) => {
      assert(relay.remote.number !== target, 'a node is not its own relay');
      return this.#relayRoute(`node ${relay.remote.number}`, relay, target);
    });
  }

  /** With `node` null, any node of the cluster passes the check. */
  #routeBy(kind: 'own' | 'forwarded', address: string, node: number | null): NamedRoute {
    const { openSession, clusterId, level } = this.#deps;
    const check = (hello: Buffer): void => {
      const found = greetedNode(address, hello, level());
      const forward = this.#forwards.get(address);
      if (forward !== undefined && found.clusterId === clusterId()) forward.node = found.node;
      checkIdentity(address, found, { clusterId: clusterId(), node: node ?? found.node });
    };
    return { kind, through: address, open: () => openSession(address), check };
  }

  #relayRoute(through: string, relay: DialledSession, node: number): NamedRoute {
    return {
      kind: 'relayed',
      through,
      open: () => new RelayedPort(relay.remote.caller(), node),
      check: (hello) => {
        const found = greetedNode(`Node ${node}`, hello, this.#deps.level());
        checkIdentity(`The relay of ${through}`, found, {
          clusterId: this.#deps.clusterId(),
          node,
        });
      },
    };
  }

  /** Adds newly configured forwards, and drops the others once their connection has closed. */
  #currentForwards(): ReadonlyMap<string, Forward> {
    const configured = this.#deps.forwards?.() ?? [];
    for (const [address, { gateway }] of this.#forwards) {
      const isUsed = configured.includes(address) || gateway.remote.state !== 'closed';
      if (!isUsed) this.#forwards.delete(address);
    }
    for (const address of configured) {
      if (this.#forwards.has(address)) continue;
      // Behind a load balancer, the next try may reach a node that accepts the certificate.
      const route = { ...this.#routeBy('forwarded', address, null), tries: limits.refusedTriesMax };
      this.#forwards.set(address, { gateway: this.#newSession(null, 'direct', route), node: null });
    }
    return this.#forwards;
  }
}
