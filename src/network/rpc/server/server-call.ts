/** A call in progress on a server, as handlers and interceptors see it. */

import { isBytes, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import type { ClientShare, ShareHolding } from '../../resilience/index.ts';
import { confinedError } from '../../session/index.ts';
import { statusOf } from '../error-status.ts';
import {
  type CallStatus,
  type Peer,
  relayedHeader,
  type ServerStream,
  startHeader,
  succeeded,
} from '../server-stream.ts';

export interface ServerCallDeps {
  readonly clock: Clock;
  readonly message: (call: ServerCall, direction: 'received' | 'sent') => void;
  /** Called once for every call. */
  readonly ended: (call: ServerCall, status: CallStatus, error: unknown) => void;
}

export class ServerCall {
  readonly path: string;
  readonly peer: Peer;
  readonly startedMs: number;
  /** In the clock's monotonic time; Infinity for none. */
  readonly deadlineMs: number;
  readonly #stream: ServerStream;
  readonly #deps: ServerCallDeps;
  #abort: AbortController | null = null;
  #hasEnded = false;
  /** The memory for the next answer. */
  #reserved: ShareHolding | undefined;
  /** The decoded request of a unary call, for the audit log. */
  request: unknown;
  /** Released at the end of the call. */
  holding: ShareHolding | null = null;
  /** Called once, with the error unless the call succeeded. */
  onEnd: (error: unknown) => void = ignore;

  constructor(stream: ServerStream, timeoutMs: number, deps: ServerCallDeps) {
    this.path = stream.headers[':path'];
    this.peer = stream.peer;
    this.#stream = stream;
    this.#deps = deps;
    this.startedMs = deps.clock.monotonicMs();
    this.deadlineMs = this.startedMs + timeoutMs;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  get tookMs(): number {
    return this.#deps.clock.monotonicMs() - this.startedMs;
  }

  /** Aborted when the call has ended, whether the handler is done or not. */
  get signal(): AbortSignal {
    this.#abort ??= new AbortController();
    if (this.#hasEnded) this.#abort.abort();
    return this.#abort.signal;
  }

  /** The caller's W3C Trace Context header, if it is valid. */
  get traceparent(): string | undefined {
    const value = this.#stream.headers['traceparent'];
    return value !== undefined && traceparentPattern.test(value) ? value : undefined;
  }

  /** Identifies the calling node's process, if the caller is a node that sent it. */
  get start(): string | undefined {
    return this.#stream.headers[startHeader];
  }

  /** See `relayedHeader`. Unchecked: only a node may send it. */
  get relayed(): string | undefined {
    return this.#stream.headers[relayedHeader];
  }

  /**
   * Reserves memory for the next answer, unless the call has some. Null if it need not wait.
   * Throws THEMIS_OVERLOADED, and fails with THEMIS_ABORTED if the call has ended.
   */
  reserve(bytes: number): Promise<void> | null {
    if (this.#reserved !== undefined) return null;
    const memory = this.peer.share.wait('answers', bytes);
    return memory instanceof Promise
      ? memory.then((one) => void this.#keep(one))
      : this.#keep(memory);
  }

  /** Runs a read whose size is unknown before: see AnswerReads. */
  readAnswer<T>(read: () => Promise<T>, keys = 1): Promise<T> {
    const reserved = this.peer.share.answers?.run<T>({
      keys: keys > 1 ? keys : undefined,
      read: () => (this.#hasEnded ? Promise.reject(endedEarly()) : read()),
      bytesOf: bytesOfAnswer,
      made: (_, memory) => this.#keep(memory),
    });
    return reserved ?? read();
  }

  #keep(memory: ShareHolding): null {
    if (this.#hasEnded) {
      memory.release();
      throw endedEarly();
    }
    this.#reserved = memory;
    return null;
  }

  /** Sends a message; false when the caller should wait for `drained`. */
  send(message: Uint8Array): boolean {
    this.#deps.message(this, 'sent');
    const memory = this.#reserved;
    this.#reserved = undefined;
    return this.#stream.send(message, memory);
  }

  /** Counts a message that has arrived. */
  received(): void {
    this.#deps.message(this, 'received');
  }

  /** Ends the call; nothing happens if it has ended. */
  succeed(): void {
    this.#end(succeeded, null);
  }

  fail(error: unknown): void {
    if (this.#hasEnded) return;
    this.#end(statusOf(this.peer.confinement ? confinedError(error) : error), error);
  }

  /** Fails the call as a lost connection would: a running handler may still take effect. */
  abandon(reason: Error): void {
    this.#stream.listener.failed(reason);
  }

  #end(status: CallStatus, error: unknown): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.holding?.release();
    this.#reserved?.release();
    this.#stream.finish(status);
    this.#deps.ended(this, status, error);
    this.#abort?.abort();
    this.onEnd(error);
  }
}

/** Memory of a field beside its bytes. */
const fieldBytes = 16;

/** About the length of a message when it is encoded. */
export function bytesOfAnswer(field: unknown): number {
  if (isBytes(field) || typeof field === 'string') return fieldBytes + field.length;
  if (typeof field !== 'object' || field === null) return fieldBytes;
  return Object.values(field).reduce<number>((sum, one) => sum + bytesOfAnswer(one), fieldBytes);
}

const traceparentPattern = /^[0-9a-f]{2}-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}/;

function ignore(): void {}

function endedEarly(): ThemisError {
  return new ThemisError('THEMIS_ABORTED', 'The call has ended before its answer.');
}

/** The longest message, one between nodes, always fits alone. */
const bytesMax = Math.max(
  limits.rpcPartialBytesMax,
  limits.transportBytesMax + 2 * limits.frameBytesMax,
);

/** Memory of a server for messages that have not arrived whole. */
export class PartialMessages {
  #bytes = 0;

  /** Returns the function that frees the memory. Throws THEMIS_OVERLOADED when there is no room. */
  add(bytes: number, share: ClientShare): () => void {
    if (this.#bytes + bytes > bytesMax) {
      throw overloaded('Too many large messages arrive at once');
    }
    const holding = share.take('unfinishedMessages', bytes);
    this.#bytes += bytes;
    return () => {
      this.#bytes -= bytes;
      holding.release();
    };
  }
}

export function overloaded(why: string): ThemisError {
  const retryAfterMs = limits.rpcRetryAfterMs;
  return new ThemisError('THEMIS_OVERLOADED', `${why}; try again.`, undefined, { retryAfterMs });
}
