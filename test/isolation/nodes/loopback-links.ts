/**
 * A proxy on loopback for each pair of a process and a node, so that links can be cut or delayed
 * without root. As in TCP, bytes wait while their link is cut, and arrive in order.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

const preload = new URL('detours.js', import.meta.url).href;
const pollMs = 5;

/** Hosts are numbered from 1, the nodes first. */
export class LoopbackLinks {
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  /** By host, the port of the proxy for each port of a node. */
  readonly #detours = new Map<number, Record<number, number>>();
  /** Milliseconds by link; Infinity while it is cut. */
  readonly #delays = new Map<string, number>();

  static async open(nodes: readonly string[], hosts: number): Promise<LoopbackLinks> {
    const links = new LoopbackLinks();
    for (let from = 1; from <= hosts; from++) {
      const detours: Record<number, number> = {};
      for (const [at, address] of nodes.entries()) {
        const port = Number(address.split(':')[1]);
        if (at + 1 !== from) detours[port] = await links.#listen(from, at + 1, port);
      }
      links.#detours.set(from, detours);
    }
    return links;
  }

  /** Words before a command that run it at a host; the process keeps its id. */
  command(host: number): readonly string[] {
    const detours = JSON.stringify(this.#detours.get(host));
    return ['env', `THEMIS_TEST_DETOURS=${detours}`, `NODE_OPTIONS=--import=${preload}`];
  }

  /** In one direction. */
  delay(from: number, to: number, ms: number): void {
    this.#delays.set(`${from} ${to}`, ms);
  }

  /** In both directions, between a host and each of the others. */
  cut(host: number, others: readonly number[]): void {
    for (const other of others) {
      this.delay(host, other, Number.POSITIVE_INFINITY);
      this.delay(other, host, Number.POSITIVE_INFINITY);
    }
  }

  /** Restores all links of a host. */
  heal(host: number): void {
    for (const link of [...this.#delays.keys()]) {
      if (link.split(' ').includes(`${host}`)) this.#delays.delete(link);
    }
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
    this.#delays.clear();
  }

  async #listen(from: number, to: number, port: number): Promise<number> {
    const options = { noDelay: true, allowHalfOpen: true };
    const server = createServer(options, (near) => {
      const far = connect({ ...options, host: '127.0.0.1', port });
      this.#carry(near, far, `${from} ${to}`);
      this.#carry(far, near, `${to} ${from}`);
    });
    this.#servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  }

  #carry(source: Socket, target: Socket, link: string): void {
    /** Null is the end of the connection. */
    const queue: { readonly bytes: Buffer | null; readonly sentMs: number }[] = [];
    const flush = (): void => {
      for (let next = queue[0]; next !== undefined; next = queue[0]) {
        if (performance.now() < next.sentMs + (this.#delays.get(link) ?? 0)) {
          setTimeout(flush, pollMs);
          return;
        }
        queue.shift();
        if (next.bytes === null) target.destroySoon();
        else if (target.writable) target.write(next.bytes);
      }
    };
    const send = (bytes: Buffer | null): void => {
      if (queue.push({ bytes, sentMs: performance.now() }) === 1) flush();
    };
    this.#sockets.add(source);
    source.on('data', send).on('end', () => source.destroy());
    source.on('error', () => undefined); // `close` follows.
    source.on('close', () => {
      this.#sockets.delete(source);
      send(null);
    });
  }
}
