/** Bounds concurrent streams; further ones wait in the order of their calls. */
import { ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';

interface StreamWaiter {
  readonly begin: () => void;
  readonly fail: (error: ThemisError) => void;
}

export class StreamLimiter {
  #running = 0;
  readonly #waiting = new Set<StreamWaiter>();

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
    let abort: () => void = () => undefined;
    try {
      await new Promise<void>((resolve, reject) => {
        const waiting = { begin: resolve, fail: reject };
        this.#waiting.add(waiting);
        abort = () => {
          // If the stream was just admitted, it handles the signal itself.
          if (this.#waiting.delete(waiting)) reject(abortedStream(signal));
        };
        signal?.addEventListener('abort', abort);
      });
    } finally {
      signal?.removeEventListener('abort', abort);
    }
  }

  /** Admits the next waiting stream. */
  leave(): void {
    for (const next of this.#waiting) {
      this.#waiting.delete(next);
      next.begin();
      return;
    }
    this.#running -= 1;
  }

  /** Rejects waiting streams. */
  close(error: ThemisError): void {
    for (const { fail } of this.#waiting) fail(error);
    this.#waiting.clear();
  }
}

export function abortedStream(signal?: AbortSignal): ThemisError {
  const message = 'The stream of a value was aborted; nothing of it is kept.';
  return new ThemisError('THEMIS_ABORTED', message, signal?.reason);
}
