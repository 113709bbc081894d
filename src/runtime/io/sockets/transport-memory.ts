/** Transports between nodes of one process: a queue for each node, delivered a tick later. */

import { assert } from '../../base/index.ts';
import { limits } from '../../config/index.ts';
import type { Defer } from './frame-port-memory.ts';
import type { Network, Transport } from './transport.ts';

export class MemoryNetwork implements Network {
  readonly #defer: Defer;
  readonly #nodes: Transports = new Map();

  constructor({ defer }: { readonly defer: Defer }) {
    this.#defer = defer;
  }

  connect(node: number): Transport {
    assert(!this.#nodes.has(node), 'a node has one transport');
    const transport = new MemoryTransport(node, this.#defer, this.#nodes);
    this.#nodes.set(node, transport);
    return transport;
  }
}

type Transports = Map<number, MemoryTransport>;

class MemoryTransport implements Transport {
  readonly #node: number;
  readonly #defer: Defer;
  readonly #all: Transports;
  receiver: Transport['receiver'] = () => undefined;
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #isClosed = false;

  constructor(node: number, defer: Defer, all: Transports) {
    this.#node = node;
    this.#defer = defer;
    this.#all = all;
  }

  send(to: number, packet: Uint8Array): void {
    assert(to !== this.#node, 'a node sends nothing to itself');
    if (!this.#isClosed) this.#all.get(to)?.deliver(packet);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#waiting = [];
    this.#all.delete(this.#node);
  }

  deliver(packet: Uint8Array): void {
    const bytes = this.#waitingBytes + packet.length;
    const isFull = this.#waiting.length >= limits.transportPacketsMax;
    // An empty queue accepts a packet of any length. Otherwise one that does not fit is dropped.
    const isHeavy = this.#waitingBytes > 0 && bytes > limits.transportBytesMax;
    if (isFull || isHeavy) return;
    this.#waiting.push(packet);
    this.#waitingBytes = bytes;
    if (this.#waiting.length === 1) this.#defer(() => this.#handOver());
  }

  #handOver(): void {
    if (this.#isClosed) return;
    const packets = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.receiver(packets);
  }
}
