/** A connection through grpc-js, to a server that offers only HTTP/2, such as a proxy. */
import type { Socket } from 'node:net';
import {
  CallCredentials,
  ChannelCredentials,
  Client,
  type ClientDuplexStream,
  connectivityState,
  type experimental,
  Metadata,
  type StatusObject,
} from '@grpc/grpc-js';
import { bufferOf, ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { TimerHandle, Timers } from '../../../runtime/io/index.js';
import { encodeBytesMessage } from '../bytes-message.js';
import { detailsHeader, errorOf } from '../error-status.js';
import { statusCodes } from '../status-codes.js';
import {
  type ClientCall,
  type ClientConnection,
  type ConnectionOwner,
  silentFor,
} from './client-call.js';

export interface GrpcConnectionOptions {
  /** host:port, as the caller named it. */
  readonly address: string;
  /** `address` with the IP address that answered, so that grpc-js needs no DNS lookup. */
  readonly target: string;
  readonly isEncrypted: boolean;
  /** Resolves with the socket, or with TLS over it. */
  readonly secure: (socket: Socket) => Promise<Socket>;
  readonly timers: Timers;
  readonly owner: ConnectionOwner;
}

/** Statuses that grpc-js and proxies make up when a call or its connection breaks. */
const brokenCodes: ReadonlySet<number> = new Set([
  statusCodes.CANCELLED,
  statusCodes.INTERNAL,
  statusCodes.RESOURCE_EXHAUSTED,
  statusCodes.UNAVAILABLE,
]);

/** The interval between pings plus the time allowed for a reply. */
const silentMsMax = limits.rpcKeepaliveMs + limits.rpcConnectMs;
/** Silence is counted in timer ticks, so that a pause of this process does not count. */
const lookMs = silentMsMax / 12;

type GrpcCall = ClientDuplexStream<Uint8Array, Buffer>;

export class GrpcClientConnection implements ClientConnection {
  readonly #options: GrpcConnectionOptions;
  readonly #client: Client;
  #open: { readonly call: ClientCall; readonly stream: GrpcCall } | null = null;
  #phase: 'connecting' | 'ready' | 'retired' = 'connecting';
  #socket: Socket | null = null;
  #cause: unknown = null;

  constructor(options: GrpcConnectionOptions) {
    this.#options = options;
    const credentials = new OwnCredentials(options.isEncrypted, async (socket) => {
      this.#socket = socket;
      const secured = await options.secure(socket).catch((error) => {
        this.#cause = error;
        throw error;
      });
      return secured.on('error', (error) => this.close(error));
    });
    const scheme = options.target.startsWith('[') ? 'ipv6' : 'ipv4';
    this.#client = new Client(`${scheme}:${options.target}`, credentials, {
      'grpc.default_authority': options.address,
      'grpc.enable_channelz': 0,
      'grpc.enable_http_proxy': 0,
      'grpc.enable_retries': 0,
      'grpc.use_local_subchannel_pool': 1,
      'grpc.keepalive_time_ms': limits.rpcKeepaliveMs,
      // Effectively off, because grpc-js would count the time that this process is busy. See
      // #watch.
      'grpc.keepalive_timeout_ms': limits.callTimeoutMsMax,
      'grpc.max_receive_message_length': limits.rpcMessageBytesMax,
      'grpc-node.flow_control_window': limits.rpcWindowBytes,
    });
    this.#follow();
  }

  begin(call: ClientCall): void {
    const { ':path': path, ...headers } = call.headers;
    const metadata = new Metadata();
    for (const [name, value] of Object.entries(headers)) if (value) metadata.set(name, value);
    const stream: GrpcCall = this.#client.makeBidiStreamRequest(path, bufferOf, bufferOf, metadata);
    this.#open = { call, stream };
    const looks = this.#watch();
    stream.on('metadata', () => call.accepted());
    stream.on('data', (message) => call.receive(message));
    stream.on('drain', () => call.drained());
    stream.on('error', () => undefined); // `status` follows.
    stream.on('status', (status: StatusObject) => {
      looks.cancel();
      // Deliver the buffered messages before the status, even if the caller has paused.
      this.#open = null;
      stream.on('end', () => this.#ended(call, status)).resume();
    });
  }

  send(message: Uint8Array): boolean {
    if (this.#open === null) return false;
    const { call, stream } = this.#open;
    return stream.write(call.carriesFrames ? encodeBytesMessage([message]) : message);
  }

  halfClose(): void {
    this.#open?.stream.end();
  }

  cancel(): void {
    this.#open?.stream.cancel();
  }

  pause(isPaused: boolean): void {
    if (isPaused) this.#open?.stream.pause();
    else this.#open?.stream.resume();
  }

  close(reason?: Error): void {
    this.#cause ??= reason;
    this.#retire();
    this.#open?.call.lose(this.#options.address, this.#cause ?? null);
    this.#socket?.destroy();
  }

  /** Ends the connection when no bytes arrive, not even answers to the pings of grpc-js. */
  #watch(): TimerHandle {
    let [bytes, silentMs] = [this.#socket?.bytesRead, 0];
    return this.#options.timers.every(lookMs, () => {
      silentMs = this.#socket?.bytesRead === bytes ? silentMs + lookMs : 0;
      bytes = this.#socket?.bytesRead;
      if (silentMs === silentMsMax) this.close(silentFor(silentMsMax));
    });
  }

  /**
   * Follows the channel's state. A lost channel is not reconnected, so that the next connection
   * tries `themis/1` again.
   */
  #follow(): void {
    if (this.#phase === 'retired') return;
    const channel = this.#client.getChannel();
    const state = channel.getConnectivityState(this.#socket === null);
    const isReady = state === connectivityState.READY;
    if (this.#phase === 'ready' ? !isReady : state === connectivityState.TRANSIENT_FAILURE) {
      this.#retire();
      return;
    }
    channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, () => this.#follow());
    if (!isReady || this.#phase === 'ready') return;
    this.#phase = 'ready';
    this.#options.owner.free(this);
  }

  /** Accepts no new calls. An open call continues. */
  #retire(): void {
    if (this.#phase === 'retired') return;
    this.#phase = 'retired';
    this.#client.close();
    this.#options.owner.closed(this, this.#cause ?? null);
  }

  #ended(call: ClientCall, { code, details: message, metadata }: StatusObject): void {
    const [sent] = metadata.get(detailsHeader);
    const details = Buffer.isBuffer(sent) ? sent : null;
    if (code === 0) call.finish(null);
    else if (details !== null || !brokenCodes.has(code)) {
      call.finish(errorOf({ code, message, details }));
    } else if (message === 'Stream refused by server') {
      const why = 'The server takes no more calls on this connection.';
      call.finish(new ThemisError('THEMIS_UNAVAILABLE', why, undefined, { wasSent: false }));
    } else call.lose(this.#options.address, this.#cause ?? message);
    if (this.#phase !== 'ready') return;
    this.#options.owner.free(this, code === statusCodes.UNAUTHENTICATED);
  }
}

/** Leaves TLS to our own dialer, so that certificates are checked as they are for `themis/1`. */
class OwnCredentials extends ChannelCredentials {
  readonly #isEncrypted: boolean;
  readonly #secure: GrpcConnectionOptions['secure'];

  constructor(isEncrypted: boolean, secure: GrpcConnectionOptions['secure']) {
    super();
    this.#isEncrypted = isEncrypted;
    this.#secure = secure;
  }

  _isSecure(): boolean {
    return this.#isEncrypted;
  }

  _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  _createSecureConnector(): experimental.SecureConnector {
    return {
      connect: async (socket) => ({
        socket: await this.#secure(socket),
        secure: this.#isEncrypted,
      }),
      waitForReady: async () => undefined,
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => undefined,
    };
  }
}
