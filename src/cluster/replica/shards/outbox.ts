/**
 * Collects a node's messages until the end of the tick, and sends one packet to each receiver.
 * Heartbeats have packets of their own, so that bulk data cannot make a node appear dead.
 */
import { type Envelope, encodePacket } from '../../../protocols/consensus/index.js';
import type { Transport } from '../../../runtime/io/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';

export interface OutboxOptions {
  readonly transport: Transport;
  readonly clusterId: Uint8Array;
  readonly kernel: Kernel;
  /** Runs a task at the end of this tick. */
  readonly endOfTurn: (task: () => void) => void;
}

export class Outbox {
  readonly #options: OutboxOptions;
  #envelopes = new Map<number, Envelope[]>();
  #isClosed = false;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  add(to: number, envelopes: readonly Envelope[]): void {
    if (this.#isClosed || envelopes.length === 0) return;
    if (this.#envelopes.size === 0) this.#options.endOfTurn(() => this.#send());
    const waiting = this.#envelopes.get(to);
    if (waiting === undefined) this.#envelopes.set(to, [...envelopes]);
    else waiting.push(...envelopes);
  }

  /** Drops unsent messages. */
  close(): void {
    this.#isClosed = true;
    this.#envelopes.clear();
  }

  #send(): void {
    const { transport, clusterId, kernel } = this.#options;
    const all = this.#envelopes;
    this.#envelopes = new Map();
    for (const [to, envelopes] of all) {
      const heartbeats = envelopes.filter(({ message }) => message.type === 'heartbeat');
      const others = envelopes.filter(({ message }) => message.type !== 'heartbeat');
      if (heartbeats.length > 0) {
        transport.send(to, encodePacket(heartbeats, clusterId, kernel), true);
      }
      if (others.length > 0) transport.send(to, encodePacket(others, clusterId, kernel));
    }
  }
}
