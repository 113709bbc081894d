/**
 * The listener of a node: plaintext, or TLS with certificates on both sides. It passes each socket
 * to its transport: `themis/1` on the bare socket, or HTTP/2 by grpc-js.
 */
import type { AddressInfo } from 'node:net';
import { createServer as createTlsServer, TLSSocket } from 'node:tls';
import { codeOf, isLoopback, messageOf, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  type ByteServer,
  type ByteSocket,
  type ConnectionBounds,
  connectionBoundsOf,
  listen,
  peerOf,
  type ServeBytes,
  SilentSockets,
  serveSockets,
  type TimerHandle,
} from '../../../runtime/io/index.ts';
import { type ClientShares, unlimitedShare } from '../../resilience/index.ts';
import { readFirstBytes, type Spoken } from '../bare/first-bytes.ts';
import { bareProtocol } from '../bare/records.ts';
import { type Certificates, certifiedPeer, followCertificates, serverTls } from '../credentials.ts';
import { statusOf } from '../error-status.ts';
import type { CallerStanding } from '../server-stream.ts';
import { BareServerConnection } from './bare-connection.ts';
import { CallRunner, type CallRunnerOptions } from './call-runner.ts';
import { ConnectionQuota, standingByCall } from './connection-quota.ts';
import type { GrpcCarrier } from './grpc-carrier.ts';
import { PartialMessages } from './server-call.ts';
import type { ServerConnection, ServerConnectionDeps } from './server-connection.ts';

export interface RpcServerOptions extends CallRunnerOptions {
  readonly host: string;
  /** 0: the system chooses one. */
  readonly port: number;
  /** Null: plaintext, which only loopback addresses may serve. */
  readonly certificates: Certificates | null;
  /** Sockets of a simulation, for plaintext and `themis/1`. Default: those of this machine. */
  readonly serve?: ServeBytes | undefined;
  /** Connection limits. Default: the limits of a process with ample file descriptors. */
  readonly bounds?: ConnectionBounds | undefined;
  /** Without it, clients are not limited one by one. */
  readonly shares?: ClientShares | undefined;
  /**
   * Called for each connection that was not accepted: there are too many, or accept(2) failed.
   * While all file descriptors are in use, libuv closes most connections silently.
   */
  readonly refused?: (() => void) | undefined;
}

interface AcceptedSocket {
  readonly socket: ByteSocket;
  /** Null until the first bytes have identified the protocol. */
  connection: ServerConnection | null;
}

export class RpcServer {
  readonly #options: RpcServerOptions;
  readonly #server: ByteServer;
  readonly #runner: CallRunner;
  readonly #grpc: GrpcCarrier | null;
  readonly #accepted = new Set<AcceptedSocket>();
  /** Sockets in their TLS handshake. */
  readonly #handshakes = new SilentSockets();
  readonly #places: ConnectionQuota;
  readonly #looks: TimerHandle;
  readonly #partialMessages = new PartialMessages();
  readonly #unfollow: () => void = () => undefined;
  #isStopped = false;

  static async listen(options: RpcServerOptions): Promise<RpcServer> {
    if (options.certificates === null && !isLoopback(options.host)) {
      const message = `${options.host} is no loopback address; give certificates to serve it.`;
      throw new ThemisError('THEMIS_CONFIG_INVALID', message);
    }
    // Loaded only now: clients and commands need none of it.
    const carrier = options.serve === undefined ? await import('./grpc-carrier.ts') : null;
    const server = new RpcServer(options, carrier && new carrier.GrpcCarrier(options.methods));
    await server.#listen(options);
    return server;
  }

  private constructor(options: RpcServerOptions, grpc: GrpcCarrier | null) {
    const { certificates, timers, serve = serveSockets } = options;
    const { bounds = connectionBoundsOf(Number.POSITIVE_INFINITY), refused } = options;
    this.#options = options;
    this.#places = new ConnectionQuota(bounds, () => refused?.());
    this.#grpc = grpc;
    this.#runner = new CallRunner(options);
    this.#looks = timers.every(limits.rpcKeepaliveMs / 2, () => {
      for (const { connection } of this.#accepted) connection?.look();
    });
    if (certificates === null) {
      this.#server = serve((socket) => {
        this.#places.arrive(socket);
        this.#accept(socket);
      });
    } else {
      const tls = {
        ...serverTls(certificates),
        noDelay: true,
        ALPNProtocols: [bareProtocol, 'h2'],
      };
      const server = createTlsServer(tls, (socket) => {
        this.#handshakes.heard(socket);
        this.#accept(socket);
      });
      server.on('connection', (socket: ByteSocket) => {
        this.#awaitHandshake(socket);
        this.#places.arrive(socket);
      });
      this.#unfollow = followCertificates(certificates, server);
      this.#server = server;
    }
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /**
   * Sends GOAWAY, refuses new finite calls, and waits for the open finite calls. Calls that exceed
   * `waitMs` fail with an unknown outcome. Sessions and links between nodes continue.
   */
  async finishCalls(waitMs: number): Promise<void> {
    const finished = this.#runner.refuse(stopping());
    for (const { connection } of this.#accepted) connection?.drain();
    if (waitMs === 0) return this.#runner.abandon(stopping());
    const timer = this.#options.timers.after(waitMs, () => this.#runner.abandon(stopping()));
    await finished;
    timer.cancel();
  }

  /** Ends all calls and connections. */
  async stop(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#isStopped = true;
    this.#handshakes.destroyAll();
    for (const accepted of this.#accepted) endConnection(accepted, stopping());
    await closed;
    this.#release();
  }

  async #listen({ host, port, refused = () => undefined }: RpcServerOptions): Promise<void> {
    try {
      await listen(this.#server, { host, port, exclusive: true });
      this.#server.on('error', refused);
    } catch (error) {
      this.#release();
      const code = codeOf(error) === 'EADDRINUSE' ? 'it is taken' : messageOf(error);
      const message = `Cannot listen on ${host}:${port}: ${code}. Choose another address.`;
      throw new ThemisError('THEMIS_PORT_UNAVAILABLE', message, error);
    }
  }

  #release(): void {
    this.#runner.close();
    this.#looks.cancel();
    this.#unfollow();
    this.#grpc?.close();
  }

  /** Node.js leaves a socket open whose handshake never ends, and `close` waits for it. */
  #awaitHandshake(socket: ByteSocket): void {
    const silence = this.#options.timers.after(limits.rpcHandshakeMs, () => socket.destroy());
    this.#handshakes.add(socket, () => silence.cancel());
  }

  #accept(socket: ByteSocket): void {
    const accepted: AcceptedSocket = { socket, connection: null };
    this.#accepted.add(accepted);
    // Detects clients whose machine has disappeared.
    socket.setKeepAlive(true, limits.rpcTcpKeepaliveMs);
    const silence = this.#options.timers.after(limits.rpcHandshakeMs, () => socket.destroy());
    socket.on('error', () => undefined); // `close` follows.
    socket.once('close', () => {
      silence.cancel();
      this.#accepted.delete(accepted);
    });
    const deps = this.#depsOf(accepted);
    const carry = (spoken: Spoken, bytes: Buffer): void => {
      if (spoken === 'bare') {
        silence.cancel();
        const connection = new BareServerConnection(socket, deps);
        accepted.connection = connection;
        connection.push(bytes);
      } else if (spoken === 'http2' && this.#grpc !== null) {
        accepted.connection = this.#grpc.serve(socket, bytes, deps, () => silence.cancel());
      } else socket.destroy();
    };
    const protocol = socket instanceof TLSSocket ? socket.alpnProtocol : null;
    // The certificate check has already closed an unknown peer's socket.
    if (this.#isStopped || socket.destroyed || protocol === false) socket.destroy();
    else if (protocol === 'h2') carry('http2', Buffer.alloc(0));
    else readFirstBytes(socket, carry);
  }

  #depsOf(accepted: AcceptedSocket): ServerConnectionDeps {
    const { socket } = accepted;
    const { certificates, timers, shares } = this.#options;
    const address = peerOf(socket);
    const { standing, ...certified } =
      certificates === null
        ? { name: null, standing: null, authorize: () => undefined }
        : certifiedPeer(socket, certificates, timers, (reason) => endConnection(accepted, reason));
    const shareAs = (caller: CallerStanding | null) => {
      return shares?.of(caller === 'node' ? null : (certified.name ?? address)) ?? unlimitedShare;
    };
    const peer = { address, ...certified, share: shareAs(standing) };
    const place = (caller: CallerStanding): ThemisError | null => {
      peer.share = shareAs(caller);
      return this.#places.place(socket, caller, peer.share);
    };
    let isPlaced = false;
    return {
      peer,
      timers,
      partialMessages: this.#partialMessages,
      onCall: (stream) => {
        const refusal = isPlaced ? null : place(standing ?? standingByCall(stream.headers));
        isPlaced = refusal === null;
        if (refusal === null) return this.#runner.run(stream);
        // Close the connection first, so that a `themis/1` client knows that its call never ran.
        endConnection(accepted, refusal);
        stream.finish(statusOf(refusal));
      },
    };
  }
}

/** The one place where the server ends a connection; its open calls get the reason. */
function endConnection({ socket, connection }: AcceptedSocket, reason: ThemisError): void {
  if (connection === null) socket.destroy();
  else connection.end(reason);
}

function stopping(): ThemisError {
  return new ThemisError('THEMIS_UNAVAILABLE', 'This node stops; call another one.');
}
