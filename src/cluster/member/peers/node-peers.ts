/**
 * The other nodes of the cluster, as this node calls them. While the link to a node is cut, in
 * either direction, a third node relays calls and fragments, as it does for clients.
 */

import type { CallPolicy } from '../../../network/resilience/index.ts';
import type { CertificateIdentity } from '../../../network/security/index.ts';
import {
  NodeTable,
  RemoteFragments,
  type RemoteNode,
  type RemoteShard,
} from '../../../network/session/index.ts';
import { clusterLevel, isPresent, type NodeRecord } from '../../../protocols/metadata/index.ts';
import { ThemisError } from '../../../runtime/base/index.ts';
import type { FramePort } from '../../../runtime/io/index.ts';
import type { ArchiveProgress } from '../../../store/contract/index.ts';
import { otherNodes, sharesShard } from '../directory/known-nodes.ts';
import type { NodeContext } from '../directory/node-context.ts';
import { keptAliveByServer } from '../node-links.ts';

type PeersContext = Pick<NodeContext, 'environment' | 'record' | 'gossip' | 'engine'>;

/** Invariant: no session for reports outlives the incarnation under which it was opened. */
export class NodePeers {
  readonly #node: PeersContext;
  readonly #policy: CallPolicy;
  readonly #table: NodeTable;
  /** Keyed by session, so that an entry ends with the address of its node. */
  readonly #fragments = new WeakMap<RemoteNode, { state: string; remote: RemoteFragments }>();
  /** This node's incarnation when `reporters` was last called. */
  #incarnation: number | undefined;

  constructor(node: PeersContext, policy: CallPolicy) {
    const { environment, record } = node;
    this.#node = node;
    this.#policy = policy;
    this.#table = new NodeTable({
      level: () => clusterLevel(node.record.current),
      clock: environment.clock,
      timers: environment.timers,
      keepAlive: keptAliveByServer,
      clusterId: () => record.membership.clusterId,
      openSession: (address) => environment.links.openSession(address, record.membership.self),
      mesh: {
        isLinked: (peer) => node.engine?.running?.isLinked(peer) === true,
        neighbours: (peer) => this.#neighbours(peer),
      },
    });
  }

  shard(peer: NodeRecord, group: number): RemoteShard {
    return this.#table.shard(peer, group);
  }

  /** The other nodes that may store fragments of large values. */
  fragments(): RemoteFragments[] {
    return this.#others.filter(isPresent).map((peer) => this.#fragmentsAt(peer));
  }

  /** Sessions for reports and events, with every other node that has not left. */
  reporters(): RemoteNode[] {
    const { incarnation } = this.#node.record.membership.self;
    // A connection names its caller once, and peers refuse a fenced incarnation for good.
    if (incarnation !== (this.#incarnation ?? incarnation)) this.#table.disconnect();
    this.#incarnation = incarnation;
    const members = this.#others.filter(({ state }) => state !== 'LEFT');
    return members.map((peer) => this.#table.session(peer, 'direct'));
  }

  /** Asks the leader of the metadata shard. Gossip names it to a node without that replica. */
  async archiveProgress(): Promise<ArchiveProgress | null> {
    const { engine, gossip } = this.#node;
    const leader = engine?.node.hosts[0]?.leader ?? null;
    const writer = this.#others.find(({ node, address }) => {
      if (leader !== null) return node === leader;
      return gossip.answers.get(address)?.led.some(({ group }) => group === 0);
    });
    return writer === undefined ? null : this.#table.session(writer, 'calls').archiveProgress();
  }

  /** The onward connection of a relay. Throws THEMIS_UNAVAILABLE for an unknown node. */
  openRelayed(number: number, client?: CertificateIdentity): FramePort {
    const { environment, record } = this.#node;
    const peer = this.#others.find(({ node }) => node === number);
    if (peer === undefined) {
      throw new ThemisError('THEMIS_UNAVAILABLE', `This node knows no other node ${number}.`);
    }
    const open = () => environment.links.openSession(peer.address, record.membership.self, client);
    return this.#table.openDirect(peer, client && open);
  }

  /** Asks every other node for the key that refers to a value. */
  keysOfValue(manifest: Uint8Array): Promise<Uint8Array | undefined>[] {
    const present = this.#others.filter(isPresent);
    return present.map((peer) => this.#table.session(peer, 'calls').keyOfValue(manifest));
  }

  close(): void {
    this.#table.disconnect();
  }

  get #others(): readonly NodeRecord[] {
    return otherNodes(this.#node.record.current);
  }

  #neighbours(peer: number): NodeRecord[] {
    const { answers } = this.#node.gossip;
    return this.#others.filter(({ node, address }) => {
      return node !== peer && answers.get(address)?.heard.includes(peer) === true;
    });
  }

  #fragmentsAt(peer: NodeRecord): RemoteFragments {
    const { node, state } = peer;
    const session = this.#table.session(peer, 'values');
    const known = this.#fragments.get(session);
    if (known?.state === state) return known.remote;
    const { record, gossip } = this.#node;
    const remote = new RemoteFragments({
      remote: session,
      policy: this.#policy,
      isLeaving: state === 'DRAINING',
      isHeard: () => this.#isReachable(peer),
      lossMark: () => {
        const start = record.current?.starts.find((one) => one.node === node);
        return `${start?.incarnation}.${start?.boot}.${gossip.fragmentLosses.get(node) ?? 0}`;
      },
    });
    this.#fragments.set(session, { state, remote });
    return remote;
  }

  /** Only nodes that share a shard exchange heartbeats; for the others, gossip decides. */
  #isReachable({ node, address }: NodeRecord): boolean {
    const { engine, record, gossip } = this.#node;
    if (engine?.hears(node) === true) return true;
    if (!sharesShard(record.membership, node)) return gossip.answers.has(address);
    // Heartbeats show the exit of a node within a fraction of a second; gossip would lag.
    return this.#others.some((relay) => engine?.running?.hearsThrough(relay.node, node) === true);
  }
}
