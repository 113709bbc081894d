/** Full jitter: clients that failed together do not retry together. */
import { limits } from '../config/index.js';
import type { RandomStream } from '../io/index.js';

/** Milliseconds to wait before a retry. The first retry is number 0. */
export function retryDelayMs(random: RandomStream, retry: number): number {
  return random.float() * Math.min(limits.retryDelayMsMax, limits.retryDelayMs * 2 ** retry);
}
