/** Full jitter: clients that failed together do not retry together. */
import { limits } from '../config/index.js';
import type { RandomStream } from '../io/index.js';

/** Milliseconds to wait before a retry. The first retry is number 0. */
export function retryDelayMs(
  random: RandomStream,
  retry: number,
  firstMs: number = limits.retryDelayMs,
  longestMs: number = limits.retryDelayMsMax,
): number {
  return random.float() * Math.min(longestMs, firstMs * 2 ** retry);
}
