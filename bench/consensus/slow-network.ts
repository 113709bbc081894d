/** A network that delays the packets to one node. The node itself is as fast as the others. */
import type { Network, Timers, Transport } from '../../src/runtime/io/index.ts';

export class SlowNetwork implements Network {
  readonly #network: Network;
  readonly #timers: Timers;
  #slow: { readonly node: number; readonly delayMs: number } | null = null;

  constructor(network: Network, timers: Timers) {
    this.#network = network;
    this.#timers = timers;
  }

  /** Delays all further packets to this node. */
  slowDown(node: number, delayMs: number): void {
    this.#slow = { node, delayMs };
  }

  connect(node: number): Transport {
    const transport = this.#network.connect(node);
    const late: Transport = {
      receiver: () => undefined,
      send: (to, packet) => transport.send(to, packet),
      close: () => transport.close(),
    };
    transport.receiver = (packets) => {
      if (this.#slow?.node !== node) late.receiver(packets);
      else this.#timers.after(this.#slow.delayMs, () => late.receiver(packets));
    };
    return late;
  }
}
