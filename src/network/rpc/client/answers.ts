/** The responses of a call, in order. The connection is paused until the caller reads them. */
import { Waiters } from '../../../runtime/base/index.js';
import type { FrameListener } from '../../../runtime/io/index.js';
import type { ClientCall } from './client-call.js';

export class Answers implements FrameListener {
  readonly #call: ClientCall;
  readonly #waiting: Uint8Array[] = [];
  /** Null while the call is open. */
  #end: { readonly error: Error | null } | null = null;
  readonly #changes = new Waiters();

  constructor(call: ClientCall) {
    this.#call = call;
    call.listener = this;
  }

  /** Null after the last answer. Rejects with the call's error. */
  async next(): Promise<Uint8Array | null> {
    for (;;) {
      const answer = this.#waiting.shift();
      if (answer !== undefined) return answer;
      if (this.#end !== null) break;
      const changed = this.#changes.wait();
      this.#call.resume();
      await changed;
    }
    if (this.#end.error !== null) throw this.#end.error;
    return null;
  }

  cancel(): void {
    this.#call.cancel();
  }

  received(bytes: Uint8Array): void {
    this.#waiting.push(bytes);
    this.#call.pause();
    this.#changes.wake();
  }

  drained(): void {}

  ended(error: Error | null): void {
    this.#end = { error };
    this.#changes.wake();
  }
}
