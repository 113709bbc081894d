/**
 * The sessions of a node's router with the other nodes. While the link to one is cut, in either
 * direction, a third node that receives its heartbeats relays the calls, as it does for clients.
 */

import {
  checkIdentity,
  type NamedRoute,
  NodeDialer,
  RelayedPort,
  RemoteNode,
  RemoteShard,
} from '../../../network/session/index.js';
import type {
  Introduction,
  NodeMembership,
  NodeRecord,
} from '../../../protocols/metadata/index.js';
import type { FramePort, Timing } from '../../../runtime/io/index.js';
import { otherNodes } from '../directory/known-nodes.js';
import { heldByServer, type NodeLinks } from '../node-links.js';

type NodeAddress = Pick<NodeRecord, 'node' | 'address'>;

export interface RoutedPeersDeps extends Timing {
  readonly engine: { isLinked(node: number): boolean };
  readonly membership: () => NodeMembership;
  readonly gossip: { readonly answers: ReadonlyMap<string, Introduction> };
  readonly links: Pick<NodeLinks, 'openSession'>;
}

interface Reached {
  readonly address: string;
  readonly node: RemoteNode;
  readonly dialer: NodeDialer;
  readonly shards: Map<number, RemoteShard>;
}

export class RoutedPeers {
  readonly #deps: RoutedPeersDeps;
  readonly #reached = new Map<number, Reached>();

  constructor(deps: RoutedPeersDeps) {
    this.#deps = deps;
  }

  shardAt(peer: NodeAddress, group: number): RemoteShard {
    const { node, shards } = this.#reach(peer);
    const shard = shards.get(group) ?? new RemoteShard(node, group);
    shards.set(group, shard);
    return shard;
  }

  close(): void {
    for (const { node } of this.#reached.values()) node.close();
  }

  #reach({ node: number, address }: NodeAddress): Reached {
    const known = this.#reached.get(number);
    if (known?.address === address) return known;
    known?.node.close();
    const { clock, timers, engine, links, membership } = this.#deps;
    const open = (): FramePort => links.openSession(address, membership().self);
    const check = this.#checkOf(number, `The address of node ${number}`);
    const isDirect = (): boolean => engine.isLinked(number) && dialer.avoided === null;
    const dialer: NodeDialer = new NodeDialer({
      clock,
      timers,
      own: { kind: 'own', through: address, open, check },
      entrances: () => [],
      relays: () => (isDirect() ? [] : this.#relaysTo(number)),
    });
    const node = new RemoteNode({
      number,
      timers,
      hold: heldByServer,
      connect: () => dialer.connect(),
      isDetour: () => dialer.checkDetour() || (dialer.isRelayed && isDirect()),
      detached: () => dialer.endProbe(),
      lost: (error) => dialer.lost(error),
    });
    const made = { address, node, dialer, shards: new Map<number, RemoteShard>() };
    this.#reached.set(number, made);
    return made;
  }

  #relaysTo(number: number): NamedRoute[] {
    const { membership, gossip } = this.#deps;
    return otherNodes(membership())
      .filter(({ node, address }) => {
        return node !== number && gossip.answers.get(address)?.heard.includes(number) === true;
      })
      .map((record) => this.#reach(record))
      .filter(({ dialer }) => !dialer.isRelayed && !dialer.isDialling)
      .map(({ node: relay, address }) => ({
        kind: 'relayed',
        through: address,
        open: () => new RelayedPort(relay.caller(), number),
        check: this.#checkOf(number, `The relay of ${address}`),
      }));
  }

  /** A peer of an earlier release sends no identity, and is taken on trust. */
  #checkOf(node: number, place: string): NamedRoute['check'] {
    const wanted = { clusterId: this.#deps.membership().clusterId, node };
    return (found) => checkIdentity(place, found ?? wanted, wanted);
  }
}
