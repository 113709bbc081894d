/** The answers of a call in their order, received only as fast as they are taken. */
import { Waiters } from '../../base/index.js';
import type { ClientStreamListener, Http2ClientStream } from '../http2/http2-client-stream.js';

export class Answers implements ClientStreamListener {
  readonly #stream: Http2ClientStream;
  readonly #waiting: Buffer[] = [];
  /** Null while the call is open. */
  #end: { readonly error: Error | null } | null = null;
  readonly #changes = new Waiters();

  constructor(open: (listener: ClientStreamListener) => Http2ClientStream) {
    this.#stream = open(this);
  }

  /** Null after the last answer. Rejects with the call's error. */
  async next(): Promise<Buffer | null> {
    for (;;) {
      const answer = this.#waiting.shift();
      if (answer !== undefined) return answer;
      if (this.#end !== null) break;
      const changed = this.#changes.wait();
      this.#stream.resume();
      await changed;
    }
    if (this.#end.error !== null) throw this.#end.error;
    return null;
  }

  cancel(): void {
    this.#stream.cancel();
  }

  accepted(): void {}

  message(bytes: Buffer): void {
    this.#waiting.push(bytes);
    this.#stream.pause();
    this.#changes.wake();
  }

  drained(): void {}

  ended(error: Error | null): void {
    this.#end = { error };
    this.#changes.wake();
  }
}
