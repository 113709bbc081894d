/**
 * The network between nodes that are processes of their own. Each node calls every other one, with
 * two connections: heartbeats overtake everything else.
 *
 * A connection ends when the certificates of its handshake are no longer trusted, and a node whose
 * connections end is deposed. So a node with new certificates renews its streams, each before it
 * ends the old one. Its peers see the new certificate on those streams, and renew theirs in turn.
 */

import type { NodeAddresses, NodeStart } from '../../../protocols/metadata/index.ts';
import { assert } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type {
  FramePort,
  Network,
  TimerHandle,
  Timers,
  Transport,
} from '../../../runtime/io/index.ts';
import { decodeBytesMessage } from '../bytes-message.ts';
import { isCertificateRefused } from '../client/connector.ts';
import type { RpcChannel } from '../client/rpc-channel.ts';
import type { RpcClient } from '../client/rpc-client.ts';
import { ConsensusServiceDefinition as service } from '../generated/themis/v1/consensus.ts';
import { type Method, port } from '../server/method.ts';
import type { ServerCall } from '../server/server-call.ts';
import { startOf, startText } from '../services/node-start.ts';

export interface PeerNetworkOptions {
  readonly client: RpcClient;
  readonly timers: Timers;
  /** Called when this node begins to take part in consensus. */
  readonly places: () => NodeAddresses;
  /**
   * While this node's certificate is expired, all packets are dropped. Otherwise older links could
   * keep it the leader of shards that no client can connect to.
   */
  readonly isExpired: () => boolean;
}

export class PeerNetwork implements Network {
  readonly #options: PeerNetworkOptions;
  #transport: PeerTransport | null = null;
  /** Open streams from each node. An old one may end after its replacement has begun. */
  readonly #streams = new Map<number, number>();
  /** The certificates of the newest stream from each node. */
  readonly #fingerprints = new Map<number, string | undefined>();

  constructor(options: PeerNetworkOptions) {
    this.#options = options;
  }

  /** The server methods through which the packets of other nodes arrive. */
  get methods(): Method[] {
    const messageBytesMax = limits.transportBytesMax + limits.frameBytesMax;
    const accept = (messages: FramePort, { start, peer }: ServerCall): void => {
      const sender = startOf(start);
      this.#accept(messages, sender);
      if (sender !== null) this.#noteCertificates(sender.node, peer.fingerprints);
    };
    return [port(service, service.methods.deliver, accept, messageBytesMax)];
  }

  connect(): Transport {
    assert(this.#transport === null, 'a process is one node');
    this.#transport = new PeerTransport(this.#options, () => {
      this.#transport = null;
    });
    return this.#transport;
  }

  /** `sender` is null if the calling node did not identify itself. */
  #accept(messages: FramePort, sender: NodeStart | null): void {
    if (sender !== null) this.#count(sender.node, 1);
    messages.listener = {
      received: (message) => {
        const packets = decodeBytesMessage(ownBytes(message));
        this.#transport?.receive(packets, sender);
      },
      drained: () => undefined,
      ended: () => {
        if (sender !== null) this.#count(sender.node, -1);
      },
    };
  }

  #noteCertificates(node: number, fingerprints: string | undefined): void {
    const before = this.#fingerprints.get(node) ?? fingerprints;
    this.#fingerprints.set(node, fingerprints);
    if (before !== fingerprints) this.#transport?.certificatesChanged(node);
  }

  #count(node: number, change: 1 | -1): void {
    const open = (this.#streams.get(node) ?? 0) + change;
    this.#streams.set(node, open);
    if (open === 0) this.#transport?.disconnected(node);
  }
}

interface PeerStreams {
  readonly address: string;
  readonly urgent: PeerStream;
  readonly others: PeerStream;
}

class PeerTransport implements Transport {
  readonly #options: PeerNetworkOptions;
  readonly #places: NodeAddresses;
  readonly #onClose: () => void;
  readonly #unsubscribe: () => void;
  readonly #peers = new Map<number, PeerStreams>();
  #isClosed = false;
  receiver: Transport['receiver'] = () => undefined;
  disconnected: (node: number) => void = () => undefined;

  constructor(options: PeerNetworkOptions, onClose: () => void) {
    this.#options = options;
    this.#places = options.places();
    this.#onClose = onClose;
    this.#unsubscribe = options.client.onCertificatesChange(() => {
      for (const node of this.#peers.keys()) this.certificatesChanged(node);
    });
  }

  /** The certificates at either end of the streams to this node have changed. */
  certificatesChanged(node: number): void {
    const peer = this.#peers.get(node);
    peer?.urgent.certificatesChanged();
    peer?.others.certificatesChanged();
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

type PeerStreamState =
  | { readonly kind: 'connecting' }
  | { readonly kind: 'connected'; readonly port: FramePort; isFull: boolean }
  | { readonly kind: 'waiting'; readonly timer: TimerHandle }
  | { readonly kind: 'closed' };

/**
 * Packets to one node over one connection, in order. Reconnects while the stream is open. Packets
 * are lost with the connection, and when the queue is full.
 */
export class PeerStream {
  readonly #channel: RpcChannel;
  readonly #timers: Timers;
  readonly #start: string;
  #state: PeerStreamState = { kind: 'closed' };
  /** The stream that is being opened. In the state `connected`, it will replace the open one. */
  #opening: FramePort | null = null;
  /** Repeats a renewal that has failed. */
  #renewal: TimerHandle | null = null;
  #packets: Uint8Array[] = [];
  #packetBytes = 0;
  /** Delay before reconnecting after the next refusal of a certificate; doubles each time. */
  #refusedPauseMs: number = limits.rpcReconnectMs;

  /** `start` identifies this node's process: see services/node-start.ts. */
  constructor(channel: RpcChannel, timers: Timers, start: string) {
    this.#channel = channel;
    this.#timers = timers;
    this.#start = start;
    this.#connect();
  }

  send(packet: Uint8Array): void {
    const { kind } = this.#state;
    if (kind === 'waiting' || kind === 'closed') return;
    // A smaller queue while disconnected: most of it would be stale by the time of reconnection.
    const bytesMax = kind === 'connected' ? limits.transportBytesMax : limits.frameBytesMax;
    const bytes = this.#packetBytes + packet.length;
    if (this.#packets.length >= limits.transportPacketsMax || bytes > bytesMax) return;
    this.#packets.push(packet);
    this.#packetBytes = bytes;
    // The sender has gathered the messages of a tick in this packet.
    this.#flush();
  }

  /** Makes a new handshake at once. An open stream carries the packets until that succeeds. */
  certificatesChanged(): void {
    this.#refusedPauseMs = limits.rpcReconnectMs;
    if (this.#state.kind === 'closed') return;
    if (this.#state.kind === 'waiting') this.#state.timer.cancel();
    this.#renew();
  }

  close(): void {
    const state = this.#state;
    this.#state = { kind: 'closed' };
    if (state.kind === 'waiting') state.timer.cancel();
    if (state.kind === 'connected') state.port.end();
    this.#stopOpening();
    this.#drop();
    this.#channel.close();
  }

  #renew(): void {
    // The channel's idle connections have the old certificates.
    this.#channel.close();
    this.#connect();
  }

  #connect(): void {
    this.#stopOpening();
    if (this.#state.kind !== 'connected') this.#state = { kind: 'connecting' };
    const port = this.#channel.openStream(service, service.methods.deliver, {
      start: this.#start,
      carriesFrames: true,
      onOpen: () => (this.#opening === port ? this.#switchTo(port) : port.end()),
    });
    this.#opening = port;
    port.listener = {
      received: () => undefined,
      drained: () => {
        if (this.#state.kind !== 'connected' || this.#state.port !== port) return;
        this.#state.isFull = false;
        this.#flush();
      },
      ended: (error) => this.#ended(port, error),
    };
  }

  #switchTo(port: FramePort): void {
    const before = this.#state;
    this.#opening = null;
    this.#state = { kind: 'connected', port, isFull: false };
    if (before.kind === 'connected') before.port.end();
    this.#flush();
  }

  #ended(port: FramePort, error: Error | null): void {
    const current = this.#state.kind === 'connected' ? this.#state.port : this.#opening;
    if (port === current) this.#lost(isCertificateRefused(error));
    else if (port === this.#opening) {
      // The peer may not trust the new CA yet.
      this.#renewal = this.#timers.after(limits.rpcRefusedPauseMsMax, () => this.#renew());
    }
  }

  /** The abandoned stream is ended when it opens. */
  #stopOpening(): void {
    this.#opening = null;
    this.#renewal?.cancel();
  }

  #lost(isRefused: boolean): void {
    this.#stopOpening();
    this.#drop();
    // A node that restarts must be found at once; a refusal lasts until files change.
    const pauseMs = isRefused ? this.#refusedPauseMs : limits.rpcReconnectMs;
    this.#refusedPauseMs = isRefused ? Math.min(2 * pauseMs, limits.rpcRefusedPauseMsMax) : pauseMs;
    const timer = this.#timers.after(pauseMs, () => this.#connect());
    this.#state = { kind: 'waiting', timer };
  }

  #drop(): void {
    this.#packets = [];
    this.#packetBytes = 0;
  }

  #flush(): void {
    const state = this.#state;
    while (state.kind === 'connected' && !state.isFull && this.#packets.length > 0) {
      const packet = this.#packets.shift() as Uint8Array;
      this.#packetBytes -= packet.length;
      state.isFull = !state.port.send(packet);
    }
  }
}

/** Entries of a packet are long-lived, so they must not retain the receive buffer. */
function ownBytes(message: Uint8Array): Uint8Array {
  return message.length * 2 < message.buffer.byteLength ? new Uint8Array(message) : message;
}
