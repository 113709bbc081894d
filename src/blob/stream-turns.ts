/** Streams take turns: some are written at once, more wait in the order of their calls. */
import { ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';

interface StreamWaiter {
  readonly begin: () => void;
  readonly fail: (error: ThemisError) => void;
}

export class StreamTurns {
  #running = 0;
  readonly #waiting = new Set<StreamWaiter>();

  /**
   * Resolves when a stream may be written; `leave` ends its turn. Errors: THEMIS_OVERLOADED when
   * too many wait, THEMIS_ABORTED when the signal fires before, and what `close` is given.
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
          // The turn may have come in the same moment: then the stream itself is aborted.
          if (this.#waiting.delete(waiting)) reject(abortedStream(signal));
        };
        signal?.addEventListener('abort', abort);
      });
    } finally {
      signal?.removeEventListener('abort', abort);
    }
  }

  /** The next stream in line takes the place of one that ended. */
  leave(): void {
    for (const next of this.#waiting) {
      this.#waiting.delete(next);
      next.begin();
      return;
    }
    this.#running -= 1;
  }

  /** Fails those that wait. */
  close(error: ThemisError): void {
    for (const { fail } of this.#waiting) fail(error);
    this.#waiting.clear();
  }
}

/** The error of a stream whose caller gave it up. */
export function abortedStream(signal?: AbortSignal): ThemisError {
  const message = 'The stream of a value was aborted; nothing of it is kept.';
  return new ThemisError('THEMIS_ABORTED', message, signal?.reason);
}
