/** A call with one request and many answers, made only as fast as the client reads them. */
import { Waiters } from '../../../runtime/base/index.js';
import type { ServerStreamListener } from '../server-stream.js';
import type { MethodOf } from './method.js';
import type { ServerCall } from './server-call.js';
import { wrongCount } from './unary-run.js';

export class ListRun implements ServerStreamListener {
  readonly #method: MethodOf<'list' | 'feed'>;
  readonly #call: ServerCall;
  #request: Buffer | null = null;
  /** Wakes the handler when there is room for the next answer. */
  readonly #room = new Waiters();

  constructor(method: MethodOf<'list' | 'feed'>, call: ServerCall) {
    this.#method = method;
    this.#call = call;
    call.onEnd = () => this.#room.wake();
  }

  message(bytes: Buffer): void {
    this.#call.received();
    if (this.#request !== null) this.#call.fail(wrongCount('two'));
    this.#request = bytes;
  }

  halfClosed(): void {
    if (this.#request === null) throw wrongCount('none');
    this.#run(this.#request).catch((error) => this.#call.fail(error));
  }

  drained(): void {
    this.#room.wake();
  }

  failed(error: unknown): void {
    this.#call.fail(error);
  }

  async #run(request: Buffer): Promise<void> {
    for await (const response of this.#method.run(request, this.#call)) {
      if (this.#call.hasEnded) return;
      if (!this.#call.send(response)) await this.#room.wait();
    }
    this.#call.succeed();
  }
}
