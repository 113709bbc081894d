/**
 * A proxy on loopback for each pair of a process and a node, so that links can fail without root.
 * As in TCP, bytes arrive in order: they wait while their link is cut, and behind a lost packet.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { codeOf, MiB } from '../../../runtime/base/index.ts';
import {
  machineMs,
  type RandomStream,
  systemRandom,
  type Timers,
} from '../../../runtime/io/index.ts';

/** The state of one direction of a link. */
export interface LinkFault {
  /** Infinity: the link is cut. */
  readonly delayMs?: number;
  /** The share of packets that are lost, below 1. */
  readonly loss?: number;
}

interface ProxiedChunk {
  /** Null marks the end of the connection. */
  readonly bytes: Buffer | null;
  readonly sentMs: number;
}

export const loopback = '127.0.0.1';
const pollMs = 5;
/** The least retransmission timeout of Linux; it doubles with each further loss of a packet. */
const retransmitMs = 200;
const queuedBytesMax = 4 * MiB;
/** Below the ephemeral ports of Linux and macOS, so that no connection takes a dead node's port. */
const ports = { first: 10_000, count: 22_000 };

/** Ports that were free a moment ago: nodes need each other's addresses before they listen. */
export async function freePorts(count: number): Promise<number[]> {
  const random = systemRandom().stream('ports');
  const free = new Set<number>();
  while (free.size < count) {
    const port = ports.first + random.below(ports.count);
    const server = createServer().listen(port, loopback);
    try {
      await once(server, 'listening');
      await once(server.close(), 'close');
      free.add(port);
    } catch (error) {
      if (codeOf(error) !== 'EADDRINUSE') throw error;
    }
  }
  return [...free];
}

export class Proxies {
  readonly #timers: Timers;
  readonly #random: RandomStream;
  readonly #servers: Server[] = [];
  /** For each socket, the link that carries what it receives. */
  readonly #sockets = new Map<Socket, string>();
  readonly #faults = new Map<string, LinkFault>();

  constructor(timers: Timers, random: RandomStream) {
    this.#timers = timers;
    this.#random = random;
  }

  /** Opens a proxy from `from` to the host that `to` returns at connect time; returns its port. */
  async open(from: string, to: () => string, port: number): Promise<number> {
    const options = { noDelay: true, allowHalfOpen: true };
    const server = createServer(options, (near) => {
      const far = connect({ ...options, host: loopback, port });
      this.#carry(near, far, `${from} ${to()}`);
      this.#carry(far, near, `${to()} ${from}`);
    });
    this.#servers.push(server);
    await once(server.listen(0, loopback), 'listening');
    return (server.address() as AddressInfo).port;
  }

  /** Applies the fault in one direction, from each of `from` to each of `to`. */
  disturb(from: readonly string[], to: readonly string[], fault: LinkFault): void {
    for (const one of from) for (const other of to) this.#faults.set(`${one} ${other}`, fault);
  }

  /** Cuts the links in both directions. */
  cut(some: readonly string[], others: readonly string[]): void {
    this.disturb(some, others, { delayMs: Number.POSITIVE_INFINITY });
    this.disturb(others, some, { delayMs: Number.POSITIVE_INFINITY });
  }

  /** Cuts the links. `some` see their connections close; `others` see silence. */
  hangUp(some: readonly string[], others: readonly string[]): void {
    this.cut(some, others);
    const links = some.flatMap((one) => others.map((other) => `${one} ${other}`));
    for (const [socket, link] of this.#sockets) if (links.includes(link)) socket.destroy();
  }

  /** Closes every connection, drops the bytes in flight, and heals the links. */
  reset(): void {
    for (const socket of this.#sockets.keys()) socket.destroy();
    this.heal();
  }

  heal(): void {
    this.#faults.clear();
  }

  close(): void {
    for (const server of this.#servers) server.close();
    this.reset();
  }

  #carry(source: Socket, target: Socket, link: string): void {
    const queue: ProxiedChunk[] = [];
    let queuedBytes = 0;
    const flush = (): void => {
      for (let next = queue[0]; next !== undefined; next = queue[0]) {
        const isDue = machineMs() >= next.sentMs + (this.#faults.get(link)?.delayMs ?? 0);
        if (!isDue || target.writableLength > queuedBytesMax) {
          if (!target.destroyed) this.#timers.after(pollMs, flush);
          return;
        }
        queue.shift();
        queuedBytes -= next.bytes?.length ?? 0;
        if (next.bytes === null) target.destroySoon();
        else if (target.writable) target.write(next.bytes);
      }
      source.resume();
    };
    const send = (bytes: Buffer | null): void => {
      queuedBytes += bytes?.length ?? 0;
      if (queuedBytes > queuedBytesMax) source.pause();
      if (queue.push({ bytes, sentMs: machineMs() + this.#lostMs(link) }) === 1) flush();
    };
    this.#sockets.set(source, link);
    source.on('data', send).on('end', () => source.destroy());
    source.on('error', () => undefined); // `close` follows.
    source.on('close', () => {
      this.#sockets.delete(source);
      send(null);
    });
  }

  #lostMs(link: string): number {
    const loss = this.#faults.get(link)?.loss ?? 0;
    let ms = 0;
    while (loss > 0 && this.#random.chance(loss)) ms = 2 * ms + retransmitMs;
    return ms;
  }
}
