/** A listening gRPC server: plaintext, or TLS with certificates on both sides. */
import type { AddressInfo } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { codeOf, isLoopback, messageOf, ThemisError } from '../../base/index.js';
import { limits } from '../../config/index.js';
import { type ByteServer, type ByteSocket, type ServeBytes, serveSockets } from '../../io/index.js';
import {
  type Certificates,
  certifiedPeer,
  followCertificates,
  followRevocations,
  serverTls,
} from '../credentials.js';
import { Http2ServerConnection } from '../http2/http2-server-connection.js';
import { PartialMessages } from '../http2/partial-messages.js';
import { CallRunner, type CallRunnerOptions } from './call-runner.js';

export interface RpcServerOptions extends CallRunnerOptions {
  readonly host: string;
  /** 0: the system chooses one. */
  readonly port: number;
  /** Null: plaintext, which only loopback addresses may serve. */
  readonly certificates: Certificates | null;
  /** For plaintext. Default: sockets of this machine. */
  readonly serve?: ServeBytes | undefined;
  /**
   * Called for each connection that was not accepted: there are too many, or accept(2) failed.
   * While all file descriptors are in use, libuv closes most connections silently.
   */
  readonly refused?: (() => void) | undefined;
}

export class RpcServer {
  readonly #options: RpcServerOptions;
  readonly #server: ByteServer;
  readonly #runner: CallRunner;
  readonly #connections = new Set<Http2ServerConnection>();
  readonly #partialMessages = new PartialMessages();
  readonly #unfollow: () => void = () => undefined;

  static async listen(options: RpcServerOptions): Promise<RpcServer> {
    if (options.certificates === null && !isLoopback(options.host)) {
      const message = `${options.host} is no loopback address; give certificates to serve it.`;
      throw new ThemisError('THEMIS_CONFIG_INVALID', message);
    }
    const server = new RpcServer(options);
    await server.#listen(options);
    return server;
  }

  private constructor(options: RpcServerOptions) {
    const { certificates, serve = serveSockets } = options;
    this.#options = options;
    this.#runner = new CallRunner(options);
    if (certificates === null) {
      this.#server = serve((socket) => this.#accept(socket));
    } else {
      const tls = { ...serverTls(certificates), noDelay: true, ALPNProtocols: ['h2'] };
      const server = createTlsServer(tls, (socket) => this.#accept(socket));
      const unfollow = [
        followCertificates(certificates, server),
        followRevocations(certificates, this.#connections, (connection) => connection.destroy()),
      ];
      this.#unfollow = () => {
        for (const each of unfollow) each();
      };
      this.#server = server;
    }
    this.#server.maxConnections = limits.rpcConnectionsMax;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** Refuses new calls, and resolves when those in flight have ended. */
  async drain(): Promise<void> {
    const closed = this.#close();
    for (const connection of this.#connections) connection.drain();
    await closed;
  }

  /** Ends all calls and connections. */
  async stop(): Promise<void> {
    this.#runner.close();
    this.#unfollow();
    const closed = this.#close();
    for (const connection of this.#connections) connection.end();
    await closed;
  }

  async #listen({ host, port, refused = () => undefined }: RpcServerOptions): Promise<void> {
    try {
      await new Promise<void>((resolve, reject) => {
        // Never removed: a later error of accept(2) must not end the process.
        this.#server.on('error', reject);
        this.#server.listen({ host, port, exclusive: true }, resolve);
      });
      this.#server.on('error', refused);
      this.#server.on('drop', refused);
    } catch (error) {
      this.#runner.close();
      this.#unfollow();
      const code = codeOf(error) === 'EADDRINUSE' ? 'it is taken' : messageOf(error);
      const message = `Cannot listen on ${host}:${port}: ${code}. Choose another address.`;
      throw new ThemisError('THEMIS_PORT_UNAVAILABLE', message, error);
    }
  }

  #close(): Promise<void> {
    return new Promise((resolve) => this.#server.close(() => resolve()));
  }

  #accept(socket: ByteSocket): void {
    const { certificates, clock, timers } = this.#options;
    // Detects clients whose machine has disappeared.
    socket.setKeepAlive(true, limits.rpcTcpKeepaliveMs);
    const address = `${socket.remoteAddress}:${socket.remotePort}`;
    const peer =
      certificates === null
        ? { name: null, authorize: () => undefined }
        : certifiedPeer(socket, certificates, clock, () => connection.drain());
    const connection = new Http2ServerConnection(socket, {
      peer: { address, ...peer },
      timers,
      partialMessages: this.#partialMessages,
      onCall: (stream) => this.#runner.run(stream),
      onClose: () => this.#connections.delete(connection),
    });
    this.#connections.add(connection);
  }
}
