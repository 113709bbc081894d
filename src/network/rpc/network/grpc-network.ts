/**
 * The network between nodes that are processes of their own. Each node calls every other one, with
 * two connections: heartbeats overtake everything else.
 */

import type { NodePlaces, NodeStart } from '../../../protocols/metadata/index.js';
import { assert } from '../../../runtime/base/index.js';
import type { Network, Timers, Transport } from '../../../runtime/io/index.js';
import type { RpcClient } from '../client/rpc-client.js';
import type { Method } from '../server/method.js';
import { consensusService } from '../services/consensus-service.js';
import { startText } from '../services/node-start.js';
import { PeerStream } from './peer-stream.js';

export interface GrpcNetworkOptions {
  readonly client: RpcClient;
  readonly timers: Timers;
  /** Called when this node begins to take part in consensus. */
  readonly places: () => NodePlaces;
  /**
   * While this node's certificate is expired, all packets are dropped. Otherwise older links could
   * keep it the leader of shards that no client can connect to.
   */
  readonly isExpired: () => boolean;
}

export class GrpcNetwork implements Network {
  readonly #options: GrpcNetworkOptions;
  #transport: GrpcTransport | null = null;

  constructor(options: GrpcNetworkOptions) {
    this.#options = options;
  }

  /** The server methods through which the packets of other nodes arrive. */
  get methods(): Method[] {
    return consensusService((packets, sender) => this.#transport?.receive(packets, sender));
  }

  connect(): Transport {
    assert(this.#transport === null, 'a process is one node');
    this.#transport = new GrpcTransport(this.#options, () => {
      this.#transport = null;
    });
    return this.#transport;
  }
}

interface PeerStreams {
  readonly address: string;
  readonly urgent: PeerStream;
  readonly others: PeerStream;
}

class GrpcTransport implements Transport {
  readonly #options: GrpcNetworkOptions;
  readonly #places: NodePlaces;
  readonly #onClose: () => void;
  readonly #unsubscribe: () => void;
  readonly #peers = new Map<number, PeerStreams>();
  #isClosed = false;
  receiver: Transport['receiver'] = () => undefined;

  constructor(options: GrpcNetworkOptions, onClose: () => void) {
    this.#options = options;
    this.#places = options.places();
    this.#onClose = onClose;
    this.#unsubscribe = options.client.onCertificatesChange(() => {
      for (const { urgent, others } of this.#peers.values()) {
        urgent.certificatesChanged();
        others.certificatesChanged();
      }
    });
  }

  receive(packets: readonly Uint8Array[], sender: NodeStart | null): void {
    if (this.#options.isExpired()) return;
    if (sender === null || !this.#places.isReplaced(sender)) this.receiver(packets);
  }

  send(to: number, packet: Uint8Array, isUrgent = false): void {
    const address = this.#isClosed ? null : this.#places.addressOf(to);
    let peer = this.#peers.get(to);
    if (peer !== undefined && peer.address !== address) {
      this.#disconnect(to, peer);
      peer = undefined;
    }
    if (address === null || this.#options.isExpired()) return;
    peer ??= this.#connect(to, address);
    if (isUrgent) peer.urgent.send(packet);
    else peer.others.send(packet);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#unsubscribe();
    for (const [node, peer] of this.#peers) this.#disconnect(node, peer);
    this.#onClose();
  }

  #connect(node: number, address: string): PeerStreams {
    const { client, timers } = this.#options;
    const start = startText(this.#places.start());
    const open = (): PeerStream => new PeerStream(client.channel(address), timers, start);
    const peer = { address, urgent: open(), others: open() };
    this.#peers.set(node, peer);
    return peer;
  }

  #disconnect(node: number, { urgent, others }: PeerStreams): void {
    this.#peers.delete(node);
    urgent.close();
    others.close();
  }
}
