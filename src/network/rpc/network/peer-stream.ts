/**
 * Packets to one node over one connection, in order. Reconnects while the stream is open. Packets
 * are lost with the connection, and when the queue is full.
 */
import { limits } from '../../../runtime/config/index.js';
import {
  type FramePort,
  queueMicrotask,
  type TimerHandle,
  type Timers,
} from '../../../runtime/io/index.js';
import { encodeBytesMessage } from '../bytes-message.js';
import { isCertificateRefused } from '../client/connector.js';
import type { RpcChannel } from '../client/rpc-channel.js';
import { ConsensusServiceDefinition } from '../generated/themis/v1/consensus.js';

type PeerStreamState =
  | { readonly kind: 'connecting' }
  | { readonly kind: 'connected'; readonly port: FramePort; isFull: boolean }
  | { readonly kind: 'waiting'; readonly timer: TimerHandle }
  | { readonly kind: 'closed' };

export class PeerStream {
  readonly #channel: RpcChannel;
  readonly #timers: Timers;
  readonly #start: string;
  #state: PeerStreamState = { kind: 'closed' };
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
    // The packets of one tick go as one message.
    if (this.#packets.length === 1) queueMicrotask(() => this.#flush());
  }

  /** Ends the pause before the next connection, whose handshake may now succeed. */
  certificatesChanged(): void {
    this.#refusedPauseMs = limits.rpcReconnectMs;
    if (this.#state.kind !== 'waiting') return;
    this.#state.timer.cancel();
    this.#connect();
  }

  close(): void {
    const state = this.#state;
    this.#state = { kind: 'closed' };
    if (state.kind === 'waiting') state.timer.cancel();
    if (state.kind === 'connected') state.port.end();
    this.#drop();
    this.#channel.close();
  }

  #connect(): void {
    this.#state = { kind: 'connecting' };
    const { deliver } = ConsensusServiceDefinition.methods;
    const service = ConsensusServiceDefinition;
    const port = this.#channel.openStream(service, deliver, this.#start, () => {
      if (this.#state.kind !== 'connecting') return port.end();
      this.#state = { kind: 'connected', port, isFull: false };
      this.#flush();
    });
    port.listener = {
      received: () => undefined,
      drained: () => {
        if (this.#state.kind !== 'connected') return;
        this.#state.isFull = false;
        this.#flush();
      },
      ended: (error) => this.#lost(isCertificateRefused(error)),
    };
  }

  #lost(isRefused: boolean): void {
    if (this.#state.kind === 'closed') return;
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
      state.isFull = !state.port.send(encodeBytesMessage(this.#take()));
    }
  }

  /** Takes the packets for one message: up to `frameBytesMax` bytes, and at least one packet. */
  #take(): Uint8Array[] {
    let count = 0;
    let bytes = 0;
    for (const { length } of this.#packets) {
      if (count > 0 && bytes + length > limits.frameBytesMax) break;
      bytes += length;
      count++;
    }
    this.#packetBytes -= bytes;
    return this.#packets.splice(0, count);
  }
}
