/** A call with one request and one answer, or a list of answers. */
import {
  isBytes,
  isThemisError,
  messageOf,
  ThemisError,
  Waiters,
} from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { ServerStreamListener } from '../server-stream.js';
import type { MethodOf } from './method.js';
import type { ServerCall } from './server-call.js';

export class RequestRun implements ServerStreamListener {
  readonly #method: MethodOf<'unary' | 'list' | 'feed'>;
  readonly #call: ServerCall;
  #request: Buffer | null = null;
  #isRunning = false;
  /** Wakes the handler of a list when there is room for the next answer. */
  #room: Waiters | null = null;

  constructor(method: MethodOf<'unary' | 'list' | 'feed'>, call: ServerCall) {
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
    const response = this.#run(this.#request);
    if (response instanceof Promise) {
      this.#isRunning = true;
      response.then(
        (bytes) => this.#answer(bytes),
        (error) => this.#call.fail(error),
      );
    } else if (isBytes(response)) this.#answer(response);
    else this.#list(response).catch((error) => this.#call.fail(error));
  }

  drained(): void {
    this.#room?.wake();
  }

  /** A running unary handler cannot be stopped, so the call's outcome is reported as unknown. */
  failed(error: unknown): void {
    if (this.#isRunning && !isThemisError(error, 'THEMIS_ABORTED')) {
      const message = `${messageOf(error)} The call had begun, and may have taken effect.`;
      this.#call.fail(new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, error));
    } else this.#call.fail(error);
  }

  /** The request counts until its handler has ended, which may be after the call's deadline. */
  #run(request: Buffer): ReturnType<MethodOf<'unary' | 'list'>['run']> {
    const bytes = request.length + limits.writerWaitingBytes;
    const { share } = this.#call.peer;
    const { release } = share.take('requests', bytes);
    share.called(request.length);
    let response: ReturnType<MethodOf<'unary' | 'list'>['run']> | undefined;
    try {
      const begun = this.#method.run(request, this.#call);
      response = begun;
      return begun instanceof Promise ? share.write(request.length, () => begun) : begun;
    } finally {
      if (response instanceof Promise) response.then(release, release);
      else release();
    }
  }

  #answer(response: Uint8Array): void {
    if (this.#call.hasEnded) return;
    this.#call.send(response);
    this.#call.succeed();
  }

  /** The answers are made only as fast as the client reads them. */
  async #list(responses: AsyncIterable<Uint8Array>): Promise<void> {
    this.#room = new Waiters();
    this.#call.onEnd = () => this.drained();
    for await (const response of responses) {
      if (this.#call.hasEnded) return;
      if (!this.#call.send(response)) await this.#room.wait();
    }
    this.#call.succeed();
  }
}

function wrongCount(count: string): ThemisError {
  return new ThemisError('THEMIS_MESSAGE_INVALID', `The call takes one message; ${count} came.`);
}
