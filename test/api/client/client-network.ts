/**
 * The network of a client in this process. Its connections pass proxies that a test can stall, cut,
 * slow down or lead elsewhere; those of the nodes in the same process do not.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';

const networks = new AsyncLocalStorage<ClientNetwork>();
const { connect } = Socket.prototype;

Socket.prototype.connect = function (this: Socket, ...taken: unknown[]) {
  const [options] = taken.flat() as [{ port: number }];
  options.port = networks.getStore()?.portFor(Number(options.port)) ?? options.port;
  return Reflect.apply(connect, this, taken);
};

/** A slow link passes so many bytes at once. */
const sliceBytes = 2_048;

const portOf = (address: string): number => Number(address.split(':')[1]);

export class Link {
  /** New connections go to these addresses in rotation. Without any they are closed. */
  targets: readonly string[];
  /** A connection is cut when the client has sent so many bytes on it. */
  bytesMax = Number.POSITIVE_INFINITY;
  /** A connection passes no more bytes once the client has sent so many at once. */
  burstBytesMax = Number.POSITIVE_INFINITY;
  /** Of the client's bytes. */
  bytesPerSecond = Number.POSITIVE_INFINITY;
  connections = 0;
  /** Bytes that the client has received. */
  received = 0;
  readonly server: Server = createServer((near) => this.#pass(near));
  readonly #sockets = new Set<Socket>();
  #isStalled = false;

  constructor(targets: readonly string[]) {
    this.targets = targets;
  }

  get address(): string {
    return `127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  /** Bytes wait in both directions. */
  stall(): void {
    this.#isStalled = true;
    for (const socket of this.#sockets) socket.cork();
  }

  resume(): void {
    if (this.#isStalled) for (const socket of this.#sockets) socket.uncork();
    this.#isStalled = false;
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #pass(near: Socket): void {
    const target = this.targets[this.connections++ % this.targets.length];
    if (target === undefined) {
      near.destroy();
      return;
    }
    const far = networks.exit(() =>
      new Socket().connect({ host: '127.0.0.1', port: portOf(target) }),
    );
    for (const socket of [near, far]) {
      this.#sockets.add(socket.setNoDelay());
      if (this.#isStalled) socket.cork();
      socket.on('error', () => undefined);
      socket.on('close', () => {
        this.#sockets.delete(socket);
        (socket === near ? far : near).destroySoon();
      });
    }
    far.on('data', (bytes) => {
      this.received += bytes.length;
      near.write(bytes);
    });
    near.on('data', (bytes: Buffer) => {
      if (bytes.length > this.burstBytesMax) for (const socket of [near, far]) socket.cork();
      if (this.bytesPerSecond === Number.POSITIVE_INFINITY) far.write(bytes);
      else void this.#trickle(bytes, near, far);
      if (near.bytesRead > this.bytesMax) near.destroy();
    });
  }

  async #trickle(bytes: Buffer, near: Socket, far: Socket): Promise<void> {
    near.pause();
    for (let at = 0; at < bytes.length; at += sliceBytes) {
      const slice = bytes.subarray(at, at + sliceBytes);
      await setTimeout((1000 * slice.length) / this.bytesPerSecond);
      far.write(slice);
    }
    near.resume();
  }
}

export class ClientNetwork {
  readonly #links: Link[] = [];
  readonly #byPort = new Map<number, Link>();

  /** Runs a client, and closes all links after it. */
  static async run(use: (network: ClientNetwork) => Promise<void>): Promise<void> {
    const network = new ClientNetwork();
    try {
      await networks.run(network, () => use(network));
    } finally {
      for (const link of network.#links) {
        link.cut();
        link.server.close();
      }
    }
  }

  /** For work on nodes. */
  outside<T>(work: () => T): T {
    return networks.exit(work);
  }

  /** A new address that leads to the targets. */
  async forward(targets: readonly string[]): Promise<Link> {
    const link = new Link(targets);
    this.#links.push(link);
    await once(link.server.listen(0, '127.0.0.1'), 'listening');
    return link;
  }

  /** The link that the client's connections to an address take from now on. */
  async intercept(address: string): Promise<Link> {
    const link = await this.forward([address]);
    this.#byPort.set(portOf(address), link);
    return link;
  }

  portFor(port: number): number {
    const link = this.#byPort.get(port);
    return link === undefined ? port : portOf(link.address);
  }
}
