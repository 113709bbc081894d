/** The messages of a call, as a connection that carries frames. */
import { type FramePort, noListener } from '../../io/index.js';
import type { ServerStream, ServerStreamListener } from '../server-stream.js';
import type { ServerCall } from './server-call.js';

export class StreamPort implements FramePort, ServerStreamListener {
  readonly #stream: ServerStream;
  readonly #call: ServerCall;
  listener = noListener;

  constructor(stream: ServerStream, call: ServerCall) {
    this.#stream = stream;
    this.#call = call;
    call.onEnd = (error) => this.listener.ended(error instanceof Error ? error : null);
  }

  send(frame: Uint8Array): boolean {
    return this.#stream.send(frame);
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  end(): void {
    this.#call.succeed();
  }

  message(bytes: Buffer): void {
    this.listener.received(bytes);
  }

  halfClosed(): void {
    this.#call.succeed();
  }

  drained(): void {
    this.listener.drained();
  }

  failed(error: unknown): void {
    this.#call.fail(error);
  }
}
