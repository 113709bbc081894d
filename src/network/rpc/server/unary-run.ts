/** A call with one request and one answer. */
import { isThemisError, messageOf, ThemisError } from '../../../runtime/base/index.js';
import type { ServerStreamListener } from '../server-stream.js';
import type { MethodOf } from './method.js';
import type { ServerCall } from './server-call.js';

export class UnaryRun implements ServerStreamListener {
  readonly #method: MethodOf<'unary'>;
  readonly #call: ServerCall;
  #request: Buffer | null = null;
  #isRunning = false;

  constructor(method: MethodOf<'unary'>, call: ServerCall) {
    this.#method = method;
    this.#call = call;
  }

  message(bytes: Buffer): void {
    this.#call.received();
    if (this.#request !== null) this.#call.fail(wrongCount('two'));
    this.#request = bytes;
  }

  halfClosed(): void {
    if (this.#request === null) throw wrongCount('none');
    const response = this.#method.run(this.#request, this.#call);
    if (response instanceof Promise) {
      this.#isRunning = true;
      response.then(
        (bytes) => this.#answer(bytes),
        (error) => this.#call.fail(error),
      );
    } else this.#answer(response);
  }

  drained(): void {}

  /** A running handler cannot be stopped, so the call's outcome is reported as unknown. */
  failed(error: unknown): void {
    if (this.#isRunning && !isThemisError(error, 'THEMIS_ABORTED')) {
      const message = `${messageOf(error)} The call had begun, and may have taken effect.`;
      this.#call.fail(new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, error));
    } else this.#call.fail(error);
  }

  #answer(response: Uint8Array): void {
    if (this.#call.hasEnded) return;
    this.#call.send(response);
    this.#call.succeed();
  }
}

export function wrongCount(count: string): ThemisError {
  return new ThemisError('THEMIS_MESSAGE_INVALID', `The call takes one message; ${count} came.`);
}
