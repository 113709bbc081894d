/**
 * An HTTP/2 connection (RFC 9113) that carries gRPC and nothing else. Client and server share this
 * handling of frames, settings, windows and messages.
 *
 * A library for every use of HTTP/2 takes more of the event loop for an empty call than a durable
 * write does. Here frames are parsed in place, and all that a turn sends is written at once.
 *
 * Invariants:
 * - Unread input and unread answers are bounded; beyond the bounds the connection ends.
 * - A peer that broke the rules is told so by GOAWAY, and its connection closed: its state is lost.
 */
import { limits } from '../../config/index.js';
import type { ByteSocket, Timers } from '../../io/index.js';
import { ConnectionError, isConnectionError } from './connection-error.js';
import { FrameOutput, writeReset, writeWindowUpdate } from './frame-output.js';
import { FrameReader } from './frame-reader.js';
import {
  defaultFrameBytes,
  defaultWindowBytes,
  errorCodes,
  expectLength,
  flags,
  frameTypes,
  settings,
  unpadded,
  windowBytesMax,
} from './frames.js';
import { type HeaderBlock, HeaderBlocks } from './header-blocks.js';
import type { Http2Stream, StreamOwner } from './http2-stream.js';
import { prefixBytes } from './message-reader.js';

export abstract class Http2Connection<Stream extends Http2Stream> implements StreamOwner {
  readonly socket: ByteSocket;
  readonly #isServer: boolean;
  protected readonly output: FrameOutput;
  protected readonly streams = new Map<number, Stream>();
  readonly #headers = new HeaderBlocks();
  /** Streams that wait for a window or for the socket. */
  readonly #blocked = new Set<Http2Stream>();
  /** The number of the newest stream. */
  protected lastStream = 0;
  #sendWindow = defaultWindowBytes;
  protected streamSendWindow = defaultWindowBytes;
  #frameBytesMax = defaultFrameBytes;
  #receiveWindow = defaultWindowBytes;
  #released = 0;
  #socketError: Error | null = null;
  protected isClosed = false;

  /** `isServer`: the peer is a client, and begins with the preface. */
  constructor(socket: ByteSocket, isServer: boolean, timers: Timers) {
    this.socket = socket;
    this.#isServer = isServer;
    this.output = new FrameOutput(socket, timers);
    const reader = new FrameReader(isServer, (type, flag, stream, payload) => {
      if (!this.isClosed) this.#receive(type, flag, stream, payload);
    });
    socket.on('data', (chunk: Buffer) => {
      try {
        reader.push(chunk);
      } catch (error) {
        this.#fail(error);
      }
    });
    socket.on('drain', () => this.#sendBlocked());
    socket.on('error', (error) => {
      this.#socketError = error; // `close` follows.
    });
    socket.on('close', () => this.#close(this.#socketError));
  }

  protected abstract receiveHeaders(block: HeaderBlock): void;
  /** The peer ended a stream, which is not among `streams` any more. */
  protected abstract receiveReset(stream: Stream, code: number): void;
  protected abstract receiveSettings(values: ReadonlyMap<number, number>): void;
  protected abstract receivePong(): void;
  protected abstract receiveGoAway(lastStream: number, code: number): void;
  /** Closes this end of a stream of which everything was sent. */
  protected abstract writeEnd(stream: Stream): void;
  /** A stream has ended. */
  protected abstract removed(): void;
  /** The connection has ended, and left these streams open. */
  protected abstract closed(streams: readonly Stream[], error: unknown): void;

  destroy(): void {
    this.socket.destroy();
  }

  /** Ends the connection behind what was written, unless nobody reads that. */
  end(): void {
    this.output.flush();
    this.socket.setTimeout(limits.rpcEndMs, () => this.socket.destroy());
    this.socket.destroySoon();
  }

  /** Says what the peer may send. */
  protected greet(own: readonly (readonly [name: number, value: number])[]): void {
    const values = [
      ...own,
      [settings.initialWindow, limits.rpcWindowBytes],
      [settings.maxHeaders, limits.rpcHeaderBytesMax],
    ] as const;
    const frame = Buffer.alloc(6 * values.length);
    values.forEach(([name, value], i) => {
      frame.writeUInt16BE(name, 6 * i);
      frame.writeUInt32BE(value, 6 * i + 2);
    });
    this.output.head(frame.length, frameTypes.settings, 0, 0);
    this.output.bytes(frame);
    this.#receiveWindow = limits.rpcConnectionWindowBytes;
    writeWindowUpdate(this.output, 0, limits.rpcConnectionWindowBytes - defaultWindowBytes);
  }

  protected ping(): void {
    this.output.head(8, frameTypes.ping, 0, 0);
    this.output.u32(0);
    this.output.u32(0);
  }

  protected goAway(lastStream: number, code: number, why: string): void {
    const text = Buffer.from(why);
    this.output.head(8 + text.length, frameTypes.goAway, 0, 0);
    this.output.u32(lastStream);
    this.output.u32(code);
    this.output.bytes(text);
  }

  #receive(type: number, flag: number, id: number, payload: Buffer): void {
    this.#headers.check(type, id);
    switch (type) {
      case frameTypes.data:
        this.#receiveData(flag, id, payload);
        break;
      case frameTypes.headers:
        if (id === 0) throw new ConnectionError(errorCodes.protocol, 'headers of no stream');
        this.#endHeaders(this.#headers.begin(flag, id, payload));
        break;
      case frameTypes.continuation:
        this.#endHeaders(this.#headers.continue(flag, payload));
        break;
      case frameTypes.reset:
        expectLength(payload, 4);
        this.#receiveReset(id, payload.readUInt32BE(0));
        break;
      case frameTypes.settings:
        this.#receiveSettings(flag, id, payload);
        break;
      case frameTypes.ping:
        expectLength(payload, 8);
        this.#receivePing(flag, id, payload);
        break;
      case frameTypes.windowUpdate:
        expectLength(payload, 4);
        this.#receiveWindowUpdate(id, payload.readUInt32BE(0) & windowBytesMax);
        break;
      case frameTypes.priority:
        if (id === 0) throw new ConnectionError(errorCodes.protocol, 'a priority of no stream');
        if (payload.length !== 5) writeReset(this.output, id, errorCodes.frameSize);
        break;
      case frameTypes.push:
        throw new ConnectionError(errorCodes.protocol, 'nobody may push');
      case frameTypes.goAway:
        if (payload.length < 8) throw new ConnectionError(errorCodes.frameSize, 'GOAWAY is short');
        this.receiveGoAway(payload.readUInt32BE(0) & windowBytesMax, payload.readUInt32BE(4));
        break;
      default:
      // Of later versions.
    }
  }

  #receiveData(flag: number, id: number, payload: Buffer): void {
    this.#receiveWindow -= payload.length;
    const stream = this.streams.get(id);
    if (stream === undefined) {
      this.expectKnown(id);
      this.#releaseConnection(payload.length);
      return;
    }
    stream.receiveWindow -= payload.length;
    if (this.#receiveWindow < 0 || stream.receiveWindow < 0) {
      throw new ConnectionError(errorCodes.flowControl, 'more data came than was allowed');
    }
    if (stream.isHalfClosed) {
      throw new ConnectionError(errorCodes.streamClosed, 'data came behind the end of a stream');
    }
    const data = unpadded(flag, payload);
    // Padding takes room in the windows, too.
    if (data.length < payload.length) this.release(stream, payload.length - data.length);
    if (data.length > 0) stream.received(data);
    if ((flag & flags.endStream) !== 0) this.halfClose(stream);
  }

  #endHeaders(block: HeaderBlock | null): void {
    if (block !== null) this.receiveHeaders(block);
  }

  /** The peer sends no more on the stream. */
  protected halfClose(stream: Stream): void {
    stream.halfClosed();
  }

  #receiveReset(id: number, code: number): void {
    const stream = this.streams.get(id);
    if (stream === undefined) {
      this.expectKnown(id);
      return;
    }
    this.forget(stream);
    this.receiveReset(stream, code);
    this.removed();
  }

  #receiveSettings(flag: number, id: number, payload: Buffer): void {
    if (id !== 0) throw new ConnectionError(errorCodes.protocol, 'settings belong to no stream');
    if (payload.length % 6 !== 0 || ((flag & flags.ack) !== 0 && payload.length > 0)) {
      throw new ConnectionError(errorCodes.frameSize, 'settings are cut off');
    }
    if ((flag & flags.ack) !== 0) return;
    const values = new Map<number, number>();
    for (let at = 0; at < payload.length; at += 6) {
      values.set(payload.readUInt16BE(at), payload.readUInt32BE(at + 2));
    }
    this.#apply(values);
    this.output.head(0, frameTypes.settings, flags.ack, 0);
    this.expectReader();
    this.receiveSettings(values);
    this.#sendBlocked();
  }

  #apply(values: ReadonlyMap<number, number>): void {
    const window = values.get(settings.initialWindow) ?? this.streamSendWindow;
    if (window > windowBytesMax) {
      throw new ConnectionError(errorCodes.flowControl, 'a window is too large');
    }
    for (const stream of this.streams.values()) stream.sendWindow += window - this.streamSendWindow;
    this.streamSendWindow = window;
    const frameBytes = values.get(settings.maxFrame) ?? this.#frameBytesMax;
    if (frameBytes < defaultFrameBytes || frameBytes >= 2 ** 24) {
      throw new ConnectionError(errorCodes.protocol, 'frames cannot have that length');
    }
    this.#frameBytesMax = frameBytes;
  }

  #receivePing(flag: number, id: number, payload: Buffer): void {
    if (id !== 0) throw new ConnectionError(errorCodes.protocol, 'a ping belongs to no stream');
    if ((flag & flags.ack) !== 0) {
      this.receivePong();
      return;
    }
    this.output.head(8, frameTypes.ping, flags.ack, 0);
    this.output.bytes(payload);
    this.expectReader();
  }

  #receiveWindowUpdate(id: number, bytes: number): void {
    const stream = this.streams.get(id);
    if (id !== 0 && stream === undefined) {
      this.expectKnown(id);
      return;
    }
    if (bytes === 0) throw new ConnectionError(errorCodes.protocol, 'a window grew by nothing');
    if (stream === undefined) this.#sendWindow += bytes;
    else stream.sendWindow += bytes;
    if ((stream?.sendWindow ?? this.#sendWindow) > windowBytesMax) {
      throw new ConnectionError(errorCodes.flowControl, 'a window is too large');
    }
    if (stream === undefined) this.#sendBlocked();
    else if (this.#blocked.has(stream)) this.send(stream);
  }

  protected expectKnown(id: number): void {
    if (id > 0 && id <= this.lastStream) return;
    throw new ConnectionError(errorCodes.protocol, `there is no stream ${id}`);
  }

  /** Disconnects a peer that requests answers and never reads them. */
  protected expectReader(): void {
    if (this.output.waitingBytes < 2 * limits.rpcWaitingBytesMax) return;
    throw new ConnectionError(errorCodes.calm, 'answers are not read');
  }

  send(stream: Http2Stream): void {
    const own = this.streams.get(stream.id);
    if (this.isClosed || own === undefined) return;
    while (own.waiting.length > 0) {
      if (this.output.isFull || !this.#sendPart(own)) {
        this.#blocked.add(own);
        return;
      }
    }
    this.#blocked.delete(own);
    if (own.isClosing) this.writeEnd(own);
  }

  /** One frame with as much of the first message as windows allow; false for nothing. */
  #sendPart(stream: Stream): boolean {
    const message = stream.waiting[0] as Uint8Array;
    const rest = prefixBytes + message.length - stream.sentBytes;
    const length = Math.min(rest, this.#frameBytesMax, stream.sendWindow, this.#sendWindow);
    // A prefix is never cut.
    if (length < Math.min(rest, prefixBytes)) return false;
    this.output.head(length, frameTypes.data, 0, stream.id);
    const from = Math.max(0, stream.sentBytes - prefixBytes);
    if (stream.sentBytes === 0) this.output.messagePrefix(message.length);
    stream.sentBytes += length;
    this.output.bytes(message.subarray(from, stream.sentBytes - prefixBytes));
    stream.sendWindow -= length;
    this.#sendWindow -= length;
    if (length === rest) stream.sent();
    return true;
  }

  #sendBlocked(): void {
    for (const stream of [...this.#blocked]) this.send(stream);
  }

  release(stream: Http2Stream, bytes: number): void {
    this.#releaseConnection(bytes);
    if (stream.isHalfClosed || stream.hasEnded) return;
    stream.releasedBytes += bytes;
    if (stream.releasedBytes < limits.rpcWindowBytes / 2) return;
    writeWindowUpdate(this.output, stream.id, stream.releasedBytes);
    stream.receiveWindow += stream.releasedBytes;
    stream.releasedBytes = 0;
  }

  #releaseConnection(bytes: number): void {
    this.#released += bytes;
    if (this.#released < limits.rpcConnectionWindowBytes / 2) return;
    writeWindowUpdate(this.output, 0, this.#released);
    this.#receiveWindow += this.#released;
    this.#released = 0;
  }

  protected forget(stream: Stream): void {
    this.streams.delete(stream.id);
    this.#blocked.delete(stream);
  }

  #fail(error: unknown): void {
    const code = isConnectionError(error) ? error.http2Code : errorCodes.protocol;
    // A client is told which of its streams were begun; a server begins none.
    const lastStream = this.#isServer ? this.lastStream : 0;
    this.goAway(lastStream, code, error instanceof Error ? error.message : '');
    // A peer that does not read would keep the connection open forever.
    if (this.output.waitingBytes > limits.rpcHeaderBytesMax) this.socket.destroy();
    this.output.flush();
    this.socket.destroySoon();
    this.#close(error);
  }

  #close(error: unknown): void {
    if (this.isClosed) return;
    this.isClosed = true;
    const streams = [...this.streams.values()];
    this.streams.clear();
    this.#blocked.clear();
    this.closed(streams, error);
  }
}
