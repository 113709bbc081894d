/** The messages of a call, as a connection that carries frames. */
import { isThemisError, ThemisError } from '../../../runtime/base/index.js';
import { type FramePort, noListener } from '../../../runtime/io/index.js';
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
    return this.#call.send(frame);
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
    this.#call.received();
    this.listener.received(bytes);
  }

  halfClosed(): void {
    this.#call.succeed();
  }

  drained(): void {
    this.listener.drained();
  }

  /**
   * Turns an authentication failure into a retryable error: the caller may have renewed its
   * certificate since the call began. If it has not, its next call is refused.
   */
  failed(error: unknown): void {
    if (isThemisError(error, 'THEMIS_UNAUTHENTICATED')) {
      this.#call.fail(new ThemisError('THEMIS_UNAVAILABLE', error.message, error));
    } else this.#call.fail(error);
  }
}
