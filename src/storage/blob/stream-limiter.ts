/** Bounds concurrent streams; further ones wait in the order of their calls. */
import { Deferred, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';

export class StreamLimiter {
  #running = 0;
  readonly #waiting = new Set<Deferred>();

  /**
   * Resolves when the stream may start; `leave` must follow. Errors: THEMIS_OVERLOADED if too many
   * wait, THEMIS_ABORTED if the signal fires first, and the error passed to `close`.
   */
  async enter(signal?: AbortSignal): Promise<void> {
    if (this.#running < limits.blobStreamsMax) {
      this.#running += 1;
      return;
    }
    if (this.#waiting.size >= limits.blobStreamsWaitingMax) {
      const message =
        `${this.#running} streams are being written and ${this.#waiting.size} wait, the most ` +
        'there may be. Retry when some have ended.';
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    const admitted = new Deferred();
    this.#waiting.add(admitted);
    const abort = (): void => {
      // If the stream was just admitted, it handles the signal itself.
      if (this.#waiting.delete(admitted)) admitted.reject(abortedStream(signal));
    };
    try {
      signal?.addEventListener('abort', abort);
      await admitted.promise;
    } finally {
      signal?.removeEventListener('abort', abort);
    }
  }

  /** Admits the next waiting stream. */
  leave(): void {
    for (const next of this.#waiting) {
      this.#waiting.delete(next);
      next.resolve();
      return;
    }
    this.#running -= 1;
  }

  /** Rejects waiting streams. */
  close(error: ThemisError): void {
    for (const { reject } of this.#waiting) reject(error);
    this.#waiting.clear();
  }
}

export function abortedStream(signal?: AbortSignal): ThemisError {
  const message = 'The stream of a value was aborted; nothing of it is kept.';
  return new ThemisError('THEMIS_ABORTED', message, signal?.reason);
}
