/** The server's end of a connection: takes calls, and answers them with a status. */
import { ThemisError } from '../../base/index.js';
import { limits } from '../../config/index.js';
import type { ByteSocket, Timers } from '../../io/index.js';
import type { Peer, ServerStream } from '../server-stream.js';
import { ConnectionError } from './connection-error.js';
import { writeReset } from './frame-output.js';
import { errorCodes, flags, frameTypes, settings, windowBytesMax } from './frames.js';
import type { HeaderBlock } from './header-blocks.js';
import { Http2Connection } from './http2-connection.js';
import { Http2ServerStream, type ServerStreamOwner } from './http2-server-stream.js';
import type { PartialMessages } from './partial-messages.js';
import { responseHeaders, trailersOf } from './response-headers.js';

export interface Http2ServerConnectionOptions {
  readonly peer: Peer;
  readonly timers: Timers;
  readonly partialMessages: PartialMessages;
  readonly onCall: (stream: ServerStream) => void;
  readonly onClose: () => void;
}

export class Http2ServerConnection
  extends Http2Connection<Http2ServerStream>
  implements ServerStreamOwner
{
  readonly #options: Http2ServerConnectionOptions;
  /** Calls that the client reset, less those that it let end. */
  #resets = 0;
  #drain: 'no' | 'announced' | 'draining' = 'no';

  constructor(socket: ByteSocket, options: Http2ServerConnectionOptions) {
    super(socket, true, options.timers);
    this.#options = options;
    this.greet([[settings.maxStreams, limits.rpcStreamsMax]]);
  }

  get peer(): Peer {
    return this.#options.peer;
  }

  get partialMessages(): PartialMessages {
    return this.#options.partialMessages;
  }

  /** Lets calls end and takes no new ones; the connection closes behind the last one. */
  drain(): void {
    if (this.#drain !== 'no') return;
    this.#drain = 'announced';
    // Calls may be on their way. The answer to a ping comes behind them.
    this.goAway(windowBytesMax, errorCodes.none, '');
    this.ping();
  }

  accept(stream: Http2ServerStream): void {
    stream.isAccepted = true;
    this.output.head(responseHeaders.length, frameTypes.headers, flags.endHeaders, stream.id);
    this.output.bytes(responseHeaders);
  }

  protected receiveHeaders(block: HeaderBlock): void {
    const { stream: id, isLast } = block;
    if (id % 2 === 0) throw new ConnectionError(errorCodes.protocol, 'a stream has no odd number');
    const known = this.streams.get(id);
    if (known !== undefined) {
      if (known.isHalfClosed || !isLast) {
        throw new ConnectionError(errorCodes.protocol, 'headers came twice');
      }
      this.halfClose(known);
    } else if (id > this.lastStream) this.#begin(block);
    else throw new ConnectionError(errorCodes.streamClosed, 'a stream was used again');
  }

  #begin({ stream: id, headers, isLast }: HeaderBlock): void {
    this.lastStream = id;
    this.expectReader();
    if (this.streams.size >= limits.rpcStreamsMax || this.#drain === 'draining') {
      writeReset(this.output, id, errorCodes.refused);
      return;
    }
    const stream = new Http2ServerStream(id, headers, this.streamSendWindow, this);
    if (!(stream.header('content-type') ?? '').startsWith('application/grpc')) {
      writeReset(this.output, id, errorCodes.protocol);
      return;
    }
    this.streams.set(id, stream);
    this.#options.onCall(stream);
    if (isLast) this.halfClose(stream);
  }

  protected receiveReset(stream: Http2ServerStream): void {
    if (stream.status !== null) return;
    this.#resets++;
    abandon(stream);
    if (this.#resets > limits.rpcResetsMax) {
      throw new ConnectionError(errorCodes.calm, 'too many calls were cancelled');
    }
  }

  protected receiveSettings(): void {}

  protected receivePong(): void {
    if (this.#drain !== 'announced') return;
    this.#drain = 'draining';
    this.goAway(this.lastStream, errorCodes.none, '');
    this.removed();
  }

  /** The client closes the connection by itself. */
  protected receiveGoAway(): void {}

  protected writeEnd(stream: Http2ServerStream): void {
    const trailers = trailersOf(stream);
    const flag = flags.endHeaders | flags.endStream;
    this.output.head(trailers.length, frameTypes.headers, flag, stream.id);
    this.output.bytes(trailers);
    // The client should not go on sending what nobody reads.
    if (!stream.isHalfClosed) writeReset(this.output, stream.id, errorCodes.none);
    this.forget(stream);
    if (this.#resets > 0) this.#resets--;
    this.removed();
  }

  protected removed(): void {
    if (this.#drain === 'draining' && this.streams.size === 0 && !this.isClosed) this.end();
  }

  protected closed(streams: readonly Http2ServerStream[]): void {
    for (const stream of streams) if (stream.status === null) abandon(stream);
    this.#options.onClose();
  }
}

function abandon(stream: Http2ServerStream): void {
  stream.listener.failed(new ThemisError('THEMIS_ABORTED', 'The client has gone.'));
}
