/** The client's end of a call. It ends once, with what the server says or what prevented that. */
import { ThemisError } from '../../base/index.js';
import type { TimerHandle, Timers } from '../../io/index.js';
import { errorOf } from '../error-status.js';
import { statusCodes } from '../status-codes.js';
import { type Header, headerOf } from './header-table.js';
import { Http2Stream, type StreamOwner } from './http2-stream.js';
import { httpError, statusOfTrailers, unreadable } from './response-status.js';

export interface ClientStreamListener {
  /** The server has begun to answer. */
  accepted(): void;
  /** Views of received memory: copy a small part of a message to retain it. */
  message(bytes: Buffer): void;
  /** There is room again after `send` returned false. */
  drained(): void;
  /** The last call; null when the call succeeded. */
  ended(error: Error | null): void;
}

export interface ClientStreamOwner extends StreamOwner {
  /** The caller reads no more answers. */
  cancel(stream: Http2ClientStream): void;
}

export class Http2ClientStream extends Http2Stream {
  /** The block of headers that begins the call. */
  readonly request: Uint8Array;
  readonly #owner: ClientStreamOwner;
  readonly #listener: ClientStreamListener;
  /** Headers that ended the answer; null before them. */
  trailers: readonly Header[] | null = null;
  #end: 'open' | 'closing' | 'closed' = 'open';
  #deadline: TimerHandle | null = null;
  #isAccepted = false;
  #hasEnded = false;

  /** It gets its number, and a window, when the connection has room for it. */
  constructor(request: Uint8Array, owner: ClientStreamOwner, listener: ClientStreamListener) {
    super(0, 0, owner);
    this.request = request;
    this.#owner = owner;
    this.#listener = listener;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  get isClosing(): boolean {
    return this.#end === 'closing';
  }

  /** All messages were sent, and that no more come. */
  get isClosed(): boolean {
    return this.#end === 'closed';
  }

  expireAfter(timeoutMs: number, timers: Timers): void {
    this.#deadline = timers.after(timeoutMs, () => {
      const message = `The server did not answer within ${timeoutMs} ms.`;
      this.cancel(new ThemisError('THEMIS_DEADLINE_EXCEEDED', message));
    });
  }

  /** Sends no more messages; the server's may go on. */
  close(): void {
    if (this.#end !== 'open') return;
    this.#end = 'closing';
    this.#owner.send(this);
  }

  /** Told when the end was written behind all messages. */
  closed(): void {
    this.#end = 'closed';
  }

  cancel(error?: Error): void {
    if (this.#hasEnded) return;
    this.fail(error ?? cancelled());
    this.#owner.cancel(this);
  }

  fail(error: Error | null): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#deadline?.cancel();
    this.dropHeld();
    this.#listener.ended(error);
  }

  /** Headers that do not end the call. */
  accept(headers: readonly Header[]): void {
    const status = headerOf(headers, ':status') ?? '';
    if (this.#isAccepted || status.startsWith('1')) return;
    this.#isAccepted = true;
    if (status !== '200') this.cancel(httpError(status));
    else if (!this.#hasEnded) this.#listener.accepted();
  }

  /** Answers take the memory that their callers asked for; limits.rpcMessageBytesMax each. */
  expect(): void {}

  message(bytes: Buffer): void {
    if (!this.#hasEnded) this.#listener.message(bytes);
  }

  protected drained(): void {
    this.#listener.drained();
  }

  protected completed(): void {
    const status = statusOfTrailers(this.trailers ?? []);
    this.fail(status.code === 0 ? null : errorOf(status));
  }

  protected failed(error: unknown): void {
    this.cancel(unreadable(error));
  }
}

function cancelled(): ThemisError {
  const message = 'The caller cancelled the call';
  return errorOf({ code: statusCodes.CANCELLED, message, details: null });
}
