/** Serves sockets that speak HTTP/2 with grpc-js. Our own listener has already terminated TLS. */
import type {
  Http2Server,
  IncomingHttpHeaders,
  ServerHttp2Session,
  ServerHttp2Stream,
} from 'node:http2';
import { Duplex } from 'node:stream';
import {
  type ConnectionInjector,
  Server,
  ServerCredentials,
  ServerInterceptingCall,
} from '@grpc/grpc-js';
import { assert, bufferOf, MiB, must, ShortLivedSet } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { ByteSocket } from '../../../runtime/io/index.ts';
import type { CallHeaders } from '../server-stream.ts';
import { GrpcStream, type GrpcStreamDeps } from './grpc-stream.ts';
import type { Method } from './method.ts';
import {
  cutOffSoon,
  type ServerConnection,
  type ServerConnectionDeps,
} from './server-connection.ts';

/** The request that grpc-js is dispatching. */
interface ArrivingRequest {
  readonly connection: GrpcStreamDeps;
  readonly stream: ServerHttp2Stream;
  readonly headers: CallHeaders;
}

export class GrpcCarrier {
  readonly #server: Server;
  readonly #injector: ConnectionInjector;
  readonly #http2: Http2Server;
  readonly #dispatch: CallableFunction;
  readonly #connections = new WeakMap<object, GrpcStreamDeps>();
  #arriving: ArrivingRequest | null = null;

  constructor(methods: readonly Method[]) {
    const lengths = methods.map((method) => (method.kind === 'port' ? method.messageBytesMax : 0));
    this.#server = new Server({
      'grpc.enable_channelz': 0,
      'grpc.max_concurrent_streams': limits.rpcStreamsMax,
      'grpc.max_receive_message_length': Math.max(limits.rpcMessageBytesMax, ...lengths),
      'grpc-node.max_session_memory': limits.rpcUnreadBytesMax / MiB,
      'grpc.keepalive_time_ms': limits.rpcTcpKeepaliveMs,
      'grpc.keepalive_timeout_ms': limits.callerIdleMs,
      // Takes each call at its headers, so that a refusal comes before any message is read.
      interceptors: [
        (_, call) => {
          const { connection, stream, headers } = must(this.#arriving, 'calls begin at once');
          const start = (): void => {
            const own = new GrpcStream(call, stream, headers, connection);
            connection.onCall(own);
            own.resume();
          };
          return new ServerInterceptingCall(call, { start });
        },
      ],
    });
    for (const { path } of methods) {
      this.#server.register(path, () => undefined, bufferOf, bufferOf, 'bidi');
    }
    this.#injector = this.#server.createConnectionInjector(ServerCredentials.createInsecure());
    this.#http2 = http2ServerOf(this.#server);
    const [dispatch] = this.#http2.listeners('stream');
    assert(dispatch !== undefined, 'grpc-js listens for streams');
    this.#http2.removeAllListeners('stream');
    this.#dispatch = dispatch;
    this.#http2.on('stream', (stream, headers) => {
      this.#arrive(stream as ServerHttp2Stream, headers);
    });
    this.#http2.updateSettings({
      initialWindowSize: limits.rpcWindowBytes,
      maxHeaderListSize: limits.rpcHeaderBytesMax,
    });
  }

  /**
   * `firstBytes` were already read from the socket. `greeted` is called when the client has sent
   * its preface and its settings.
   */
  serve(
    socket: ByteSocket,
    firstBytes: Buffer,
    deps: ServerConnectionDeps,
    greeted: () => void,
  ): ServerConnection {
    assert(socket instanceof Duplex, 'gRPC runs on real sockets');
    if (firstBytes.length > 0) {
      socket.pause();
      socket.unshift(firstBytes);
    }
    const sessions: ServerHttp2Session[] = [];
    this.#http2.once('session', (session) => sessions.push(session));
    this.#injector.injectConnection(socket);
    const session = must(sessions[0], 'a session begins at once');
    session.once('remoteSettings', greeted);
    if (!session.destroyed) session.setLocalWindowSize(limits.rpcConnectionWindowBytes);
    const streams = new ShortLivedSet<GrpcStream>();
    this.#connections.set(session, { ...deps, streams });
    return {
      drain: () => session.close(),
      end: (reason) => {
        for (const { listener } of streams) listener.failed(reason);
        session.close();
        cutOffSoon(socket, deps.timers);
      },
      look: () => undefined,
    };
  }

  close(): void {
    this.#server.forceShutdown();
  }

  #arrive(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    const connection = this.#connections.get(stream.session ?? stream);
    if (connection === undefined || stream.closed || headers[':method'] !== 'POST') {
      stream.on('error', () => undefined); // The client may have reset it.
      if (!stream.closed) stream.respond({ ':status': 405, allow: 'POST' }, { endStream: true });
      return;
    }
    // Node joins repeated headers, except for `set-cookie`.
    this.#arriving = { connection, stream, headers: headers as CallHeaders };
    // Pass no other header to grpc-js: CallRunner enforces deadlines for both transports.
    const { ':path': path, 'content-type': type, 'grpc-encoding': encoding } = headers;
    this.#dispatch(stream, { ':path': path, 'content-type': type, 'grpc-encoding': encoding });
    this.#arriving = null;
  }
}

/**
 * grpc-js has no public way to refuse a GET, to widen its windows of 64 KiB, or to end one
 * connection. package.json holds it to the minor version that has this field.
 */
export function http2ServerOf(server: Server): Http2Server {
  const servers: ReadonlyMap<Http2Server, unknown> | undefined = Reflect.get(
    server,
    'http2Servers',
  );
  return must([...(servers?.keys() ?? [])][0], 'grpc-js 1.14 lists its servers');
}
