/** A call of grpc-js as a stream of the server. */
import { constants, type ServerHttp2Stream } from 'node:http2';
import { Metadata, type ServerInterceptingCallInterface } from '@grpc/grpc-js';
import { bufferOf, isThemisError, type ShortLivedSet } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle } from '../../../runtime/io/index.ts';
import type { ShareHolding } from '../../resilience/index.ts';
import { headBytes, tooLong } from '../bare/records.ts';
import { encodeBytesMessage } from '../bytes-message.ts';
import { detailsHeader } from '../error-status.ts';
import type { CallHeaders, CallStatus, Peer, ServerStream } from '../server-stream.ts';
import { clientGone, type ServerConnectionDeps, unheard } from './server-connection.ts';

export interface GrpcStreamDeps extends ServerConnectionDeps {
  /** The open calls of the connection. */
  readonly streams: ShortLivedSet<GrpcStream>;
}

/** The minimum memory counted for a chunk: grpc-js keeps an object for each, however short. */
const chunkBytesMin = 256;

export class GrpcStream implements ServerStream {
  readonly headers: CallHeaders;
  readonly peer: Peer;
  readonly #call: ServerInterceptingCallInterface;
  readonly #stream: ServerHttp2Stream;
  readonly #deps: GrpcStreamDeps;
  listener = unheard;
  messageBytesMax = limits.rpcMessageBytesMax;
  carriesFrames = false;
  #hasEnded = false;
  #isPaused = false;
  #isReading = false;
  #isInLoop = false;
  #isAwaited = false;
  #waitingBytes = 0;
  #lastBytes = 0;
  #waitingBytesMax = limits.rpcListWaitingBytesMax;
  /** One function for each chunk since the last whole message. */
  readonly #freePartial: (() => void)[] = [];
  /** The memory of the waiting messages. `#unread` replaces it when the call stalls. */
  readonly #reserved = new Set<ShareHolding>();
  /** Runs while many or reserved bytes wait, and none of them leaves. */
  #stallTimer: TimerHandle | null = null;
  /** The waiting bytes of a stalled call. They outlast `finish`. */
  #unread: ShareHolding | null = null;

  /** Reads nothing before `resume`. */
  constructor(
    call: ServerInterceptingCallInterface,
    stream: ServerHttp2Stream,
    headers: CallHeaders,
    deps: GrpcStreamDeps,
  ) {
    this.headers = headers;
    this.peer = deps.peer;
    this.#call = call;
    this.#stream = stream;
    this.#deps = deps;
    deps.streams.add(this);
    stream.on('data', ({ length }) => this.#guarded(() => this.#reserve(length)));
    stream.on('close', () => this.#releaseAnswers());
    call.start({
      onReceiveMetadata: () => undefined,
      onReceiveMessage: (message) => this.#guarded(() => this.#take(message)),
      onReceiveHalfClose: () => this.#guarded(() => this.listener.halfClosed()),
      onCancel: () => this.#guarded(() => this.listener.failed(clientGone())),
    });
  }

  /** Called only for bidirectional calls. A connection has few, so they get a larger buffer. */
  accept(): void {
    this.#waitingBytesMax = limits.rpcWaitingBytesMax;
    this.#call.sendMetadata(new Metadata());
  }

  send(sent: Uint8Array, memory?: ShareHolding): boolean {
    if (this.#hasEnded || this.#stream.destroyed) {
      memory?.release();
      return false;
    }
    if (memory !== undefined) this.#reserved.add(memory);
    const message = this.carriesFrames ? encodeBytesMessage([sent]) : sent;
    const bytes = headBytes + message.length;
    this.#waitingBytes += bytes;
    this.#lastBytes = bytes;
    this.#call.sendMessage(message, () => {
      this.#waitingBytes -= bytes;
      if (memory !== undefined && this.#reserved.delete(memory)) memory.release();
      this.#endStall();
      this.#watchStall();
      if (!this.#isAwaited || this.#waitingBytes >= this.#waitingBytesMax / 2) return;
      this.#isAwaited = false;
      this.#guarded(() => this.listener.drained());
    });
    this.#watchStall();
    this.#isAwaited ||= this.#waitingBytes >= this.#waitingBytesMax;
    return !this.#isAwaited;
  }

  finish({ code, message, details }: CallStatus): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#deps.streams.delete(this);
    this.#release();
    let metadata: Metadata | null = null;
    if (details !== null) {
      metadata = new Metadata();
      metadata.set(detailsHeader, bufferOf(details));
    }
    // Round-trip through UTF-8: grpc-js throws on an unpaired surrogate.
    this.#call.sendStatus({ code, details: message && Buffer.from(message).toString(), metadata });
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#isInLoop) return;
    // grpc-js delivers a waiting message within `startRead`: a chunk of many must not recurse.
    this.#isInLoop = true;
    while (!this.#isReading && !this.#isPaused && !this.#hasEnded) {
      this.#isReading = true;
      this.#call.startRead();
    }
    this.#isInLoop = false;
  }

  /** A session bounds its own answers, and must survive a pause of its client. */
  #watchStall(): void {
    const isCounted = this.#reserved.size > 0 || this.#waitingBytes >= limits.rpcStalledBytesMin;
    if (!isCounted || this.carriesFrames || this.#stream.destroyed) return;
    this.#stallTimer ??= this.#deps.timers.after(limits.rpcStalledMs, () => this.#countUnread());
  }

  #countUnread(): void {
    this.#releaseAnswers();
    // A status would queue behind the unread answers. gRPC reads this code as RESOURCE_EXHAUSTED.
    const reset = (): void => this.#stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    // A handler that waits to go on still has its last answer, and the encoding of it.
    const heldBytes = this.#hasEnded ? 0 : 2 * this.#lastBytes;
    try {
      this.#unread = this.peer.share.take('unreadAnswers', this.#waitingBytes + heldBytes);
      this.#unread.revoke = reset;
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_OVERLOADED')) throw error;
      reset();
    }
  }

  #releaseAnswers(): void {
    this.#endStall();
    for (const memory of this.#reserved) memory.release();
    this.#reserved.clear();
  }

  #endStall(): void {
    this.#stallTimer?.cancel();
    this.#stallTimer = null;
    this.#unread?.release();
    this.#unread = null;
  }

  #reserve(length: number): void {
    const bytes = Math.max(length, chunkBytesMin);
    this.#freePartial.push(this.#deps.partialMessages.add(bytes, this.peer.share));
  }

  #take(message: Buffer): void {
    this.#isReading = false;
    this.#release();
    if (message.length > this.messageBytesMax) throw tooLong(message.length, this.messageBytesMax);
    this.listener.message(message);
    if (!this.#isPaused) this.resume();
  }

  #release(): void {
    for (const free of this.#freePartial.splice(0)) free();
  }

  #guarded(task: () => void): void {
    if (this.#hasEnded) return;
    try {
      task();
    } catch (error) {
      this.listener.failed(error);
    }
  }
}
