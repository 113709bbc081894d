/** Transports between nodes of one process: a queue for each node, delivered a tick later. */
import { assert } from '../../base/index.js';
import { limits } from '../../config/index.js';
import type { Network, Transport } from './transport.js';

export interface MemoryNetworkOptions {
  /** Runs a task in a later tick. */
  readonly defer: (task: () => void) => void;
  /** Bytes that may wait for one node. */
  readonly queueBytesMax?: number;
  readonly queuePacketsMax?: number;
}

export class MemoryNetwork implements Network {
  readonly #options: Required<MemoryNetworkOptions>;
  readonly #nodes: Transports = new Map();

  constructor(options: MemoryNetworkOptions) {
    this.#options = {
      queueBytesMax: limits.transportBytesMax,
      queuePacketsMax: limits.transportPacketsMax,
      ...options,
    };
  }

  connect(node: number): Transport {
    assert(!this.#nodes.has(node), 'a node has one transport');
    const transport = new MemoryTransport(node, this.#options, this.#nodes);
    this.#nodes.set(node, transport);
    return transport;
  }
}

type Transports = Map<number, MemoryTransport>;

class MemoryTransport implements Transport {
  readonly #node: number;
  readonly #options: Required<MemoryNetworkOptions>;
  readonly #all: Transports;
  receiver: Transport['receiver'] = () => undefined;
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #isClosed = false;

  constructor(node: number, options: Required<MemoryNetworkOptions>, all: Transports) {
    this.#node = node;
    this.#options = options;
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
    const { queueBytesMax, queuePacketsMax, defer } = this.#options;
    const isFull = this.#waiting.length >= queuePacketsMax;
    // An empty queue accepts a packet of any length. Otherwise one that does not fit is dropped.
    const isHeavy = this.#waitingBytes > 0 && this.#waitingBytes + packet.length > queueBytesMax;
    if (isFull || isHeavy) return;
    this.#waiting.push(packet);
    this.#waitingBytes += packet.length;
    if (this.#waiting.length === 1) defer(() => this.#handOver());
  }

  #handOver(): void {
    if (this.#isClosed) return;
    const packets = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.receiver(packets);
  }
}
