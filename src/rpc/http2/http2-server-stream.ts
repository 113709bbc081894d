/** The server's end of a call. */

import type { CallStatus, Peer, ServerStream, ServerStreamListener } from '../server-stream.js';
import { type Header, headerOf } from './header-table.js';
import { Http2Stream, type StreamOwner } from './http2-stream.js';
import type { PartialMessages } from './partial-messages.js';

export interface ServerStreamOwner extends StreamOwner {
  readonly peer: Peer;
  readonly partialMessages: PartialMessages;
  /** Sends the headers of the response. */
  accept(stream: Http2ServerStream): void;
}

const noListener: ServerStreamListener = {
  message: () => undefined,
  halfClosed: () => undefined,
  drained: () => undefined,
  failed: () => undefined,
};

export class Http2ServerStream extends Http2Stream implements ServerStream {
  readonly path: string;
  readonly #headers: readonly Header[];
  readonly #owner: ServerStreamOwner;
  listener = noListener;
  isAccepted = false;
  /** Null until the call has ended. */
  status: CallStatus | null = null;
  /** Of a message that has not arrived whole. */
  #expectedBytes = 0;

  constructor(
    id: number,
    headers: readonly Header[],
    sendWindow: number,
    owner: ServerStreamOwner,
  ) {
    super(id, sendWindow, owner);
    this.path = headerOf(headers, ':path') ?? '';
    this.#headers = headers;
    this.#owner = owner;
  }

  get peer(): Peer {
    return this.#owner.peer;
  }

  get hasEnded(): boolean {
    return this.status !== null;
  }

  get isClosing(): boolean {
    return this.status !== null;
  }

  header(name: string): string | undefined {
    return headerOf(this.#headers, name);
  }

  accept(): void {
    if (!this.isAccepted && this.status === null) this.#owner.accept(this);
  }

  override send(message: Uint8Array): boolean {
    this.accept();
    return super.send(message);
  }

  finish(status: CallStatus): void {
    if (this.status !== null) return;
    this.status = status;
    this.dropHeld();
    this.expect(0);
    this.#owner.send(this);
  }

  expect(bytes: number): void {
    const { partialMessages } = this.#owner;
    partialMessages.remove(this.#expectedBytes);
    this.#expectedBytes = 0;
    if (bytes === 0 || this.status !== null) return;
    partialMessages.add(bytes);
    this.#expectedBytes = bytes;
  }

  message(bytes: Buffer): void {
    if (this.status === null) this.listener.message(bytes);
  }

  protected drained(): void {
    this.listener.drained();
  }

  protected completed(): void {
    this.listener.halfClosed();
  }

  protected failed(error: unknown): void {
    this.listener.failed(error);
  }
}
