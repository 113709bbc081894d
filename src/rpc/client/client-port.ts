/** The client's end of a call that carries messages both ways, as a port. */
import { type FramePort, noListener } from '../../io/index.js';
import type { ClientStreamListener, Http2ClientStream } from '../http2/http2-client-stream.js';

export class ClientPort implements FramePort, ClientStreamListener {
  readonly #stream: Http2ClientStream;
  readonly #onOpen: () => void;
  listener = noListener;

  /** `onOpen` is called when the peer has accepted the call. */
  constructor(open: (listener: ClientStreamListener) => Http2ClientStream, onOpen: () => void) {
    this.#onOpen = onOpen;
    this.#stream = open(this);
  }

  send(message: Uint8Array): boolean {
    return this.#stream.send(message);
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  end(): void {
    // A paused stream would not report its end.
    this.#stream.resume();
    this.#stream.close();
  }

  accepted(): void {
    this.#onOpen();
  }

  message(bytes: Buffer): void {
    this.listener.received(bytes);
  }

  drained(): void {
    this.listener.drained();
  }

  ended(error: Error | null): void {
    this.listener.ended(error);
  }
}
