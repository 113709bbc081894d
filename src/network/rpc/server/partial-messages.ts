/** Memory of a server for messages that have not arrived whole. */
import { ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';

/** The longest message, one between nodes, always fits alone. */
const bytesMax = Math.max(
  limits.rpcPartialBytesMax,
  limits.transportBytesMax + 2 * limits.frameBytesMax,
);

export class PartialMessages {
  #bytes = 0;

  /** Throws THEMIS_OVERLOADED when there is no room. */
  add(bytes: number): void {
    if (this.#bytes + bytes > bytesMax) {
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
