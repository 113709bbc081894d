/** Memory of a server for messages that have not arrived whole. */
import { ThemisError } from '../../base/index.js';
import { limits } from '../../config/index.js';

export class PartialMessages {
  #bytes = 0;

  /** Throws THEMIS_OVERLOADED when there is no room. */
  add(bytes: number): void {
    if (this.#bytes > 0 && this.#bytes + bytes > limits.rpcPartialBytesMax) {
      throw overloaded('Too many large messages arrive at once');
    }
    this.#bytes += bytes;
  }

  remove(bytes: number): void {
    this.#bytes -= bytes;
  }
}

export function overloaded(why: string): ThemisError {
  const retryAfterMs = limits.rpcRetryAfterMs;
  return new ThemisError('THEMIS_OVERLOADED', `${why}; try again.`, undefined, { retryAfterMs });
}
