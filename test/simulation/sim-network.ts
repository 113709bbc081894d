/**
 * The network: packets of encoded bytes are lost, doubled, delayed, overtaken and garbled; links
 * are cut one way or both, clogged for a while, and whole parts of the cluster parted.
 */
import type { RandomStream, Transport } from '../../src/runtime/io/index.ts';
import type { Scheduler } from './scheduler.ts';

export interface NetworkFaults {
  /** Factor on all time-outs of nodes, and on the times of faults: 1 for those of production. */
  readonly pace: number;
  readonly delayMaxMs: number;
  readonly loss: number;
  readonly doubling: number;
  readonly garbling: number;
  /** Packets that come long after what was sent behind them, from elections ago. */
  readonly straggling: number;
}

/** The longest way of a packet that everybody has forgotten. */
const stragglerMs = 2_000;

export class SimNetwork {
  readonly #scheduler: Scheduler;
  readonly #random: RandomStream;
  readonly #faults: NetworkFaults;
  readonly #receivers = new Map<number, (packets: readonly Uint8Array[]) => void>();
  /** Links that carry nothing, by `linkOf`. */
  readonly #cut = new Set<number>();
  /** Links that carry nothing before a time. */
  readonly #cloggedUntil = new Map<number, number>();
  /** Nodes that get every packet twice in a row. */
  readonly #echoing = new Set<number>();
  /** No more faults: only delays are left. */
  isHealthy = false;
  delivered = 0;

  constructor(scheduler: Scheduler, random: RandomStream, faults: NetworkFaults) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#faults = faults;
  }

  /** `said`: called with each packet that the node has sent. */
  connect(
    node: number,
    whenAwake: (task: () => void) => void,
    said: (packet: Uint8Array) => unknown,
  ): Transport {
    const transport: Transport = {
      send: (to, packet) => {
        if (this.#receivers.get(node) !== receive) return;
        this.#send(node, to, packet);
        said(packet);
      },
      receiver: () => undefined,
      close: () => {
        if (this.#receivers.get(node) === receive) this.#receivers.delete(node);
      },
    };
    const receive = (packets: readonly Uint8Array[]): void => {
      whenAwake(() => {
        if (this.#receivers.get(node) === receive) transport.receiver(packets);
      });
    };
    this.#receivers.set(node, receive);
    return transport;
  }

  /** Parts the nodes in one of the shapes that have stalled other systems. Returns its name. */
  part(nodes: number, chosen: number, draw: RandomStream): string {
    this.#cut.clear();
    const shape = draw.below(5);
    const others = Array.from({ length: nodes }, (_, i) => i + 1).filter((n) => n !== chosen);
    switch (shape) {
      case 0:
        for (const other of others) this.#cutBoth(chosen, other);
        return `node ${chosen} is alone`;
      case 1:
        for (const other of others) this.#cut.add(linkOf(chosen, other));
        return `node ${chosen} is not heard`;
      case 2:
        for (const other of others) this.#cut.add(linkOf(other, chosen));
        return `node ${chosen} hears nobody`;
      case 3: {
        const [a, b] = others;
        if (a !== undefined && b !== undefined) this.#cutBoth(a, b);
        return `only node ${chosen} hears all`;
      }
      default: {
        const left = new Set(others.filter(() => draw.chance(0.5)));
        for (const a of [chosen, ...others]) {
          for (const b of others) if (left.has(a) !== left.has(b)) this.#cut.add(linkOf(a, b));
          if (left.has(a)) this.#cutBoth(a, chosen);
        }
        return `parted in two: ${[...left].join(',')}`;
      }
    }
  }

  /** Nothing goes between these nodes and those. */
  separate(these: readonly number[], those: readonly number[]): void {
    for (const a of these) for (const b of those) this.#cutBoth(a, b);
  }

  /** Every packet to this node arrives twice in a row: the second before the first is synced. */
  echo(node: number, isOn: boolean): void {
    if (isOn) this.#echoing.add(node);
    else this.#echoing.delete(node);
  }

  heal(): void {
    this.#cut.clear();
    this.#cloggedUntil.clear();
  }

  clog(from: number, to: number, ms: number): void {
    this.#cloggedUntil.set(linkOf(from, to), this.#scheduler.nowMs + ms);
  }

  #cutBoth(a: number, b: number): void {
    this.#cut.add(linkOf(a, b));
    this.#cut.add(linkOf(b, a));
  }

  #send(from: number, to: number, packet: Uint8Array): void {
    const random = this.#random;
    const { loss, doubling, garbling, straggling, delayMaxMs, pace } = this.#faults;
    const isFaulty = !this.isHealthy;
    if (isFaulty && random.chance(loss)) return;
    const copies = isFaulty && random.chance(doubling) ? 2 : 1;
    for (let i = 0; i < copies; i++) {
      const bytes = isFaulty && random.chance(garbling) ? garbled(packet, random) : packet;
      const link = linkOf(from, to);
      const clog = (this.#cloggedUntil.get(link) ?? 0) - this.#scheduler.nowMs;
      const isStraggler = isFaulty && random.chance(straggling);
      const delayMs = random.float() * (isStraggler ? stragglerMs * pace : delayMaxMs);
      const delay = Math.max(0, clog) + delayMs;
      this.#scheduler.after(delay, () => {
        if (this.#cut.has(link)) return;
        this.delivered++;
        this.#receivers.get(to)?.(this.#echoing.has(to) ? [bytes, bytes] : [bytes]);
      });
    }
  }
}

function linkOf(from: number, to: number): number {
  return from * 256 + to;
}

/** With a bit flipped, or cut off. */
function garbled(packet: Uint8Array, random: RandomStream): Uint8Array {
  const bytes = Uint8Array.from(packet);
  if (bytes.length === 0) return bytes;
  if (random.chance(0.5)) return bytes.subarray(0, random.below(bytes.length));
  const at = random.below(bytes.length);
  bytes[at] = (bytes[at] as number) ^ (1 << random.below(8));
  return bytes;
}
