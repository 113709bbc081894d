/** One budget for the caches of a node's groups, or for those of the plain stores of a process. */
import { limits } from '../../../runtime/config/index.ts';
import { MemoryShares, type SharedBuffer } from './memory-shares.ts';
import type { ReadCacheMeter } from './read-cache.ts';

/** Receives the reads of one cache, by which the budget is divided. */
export interface CacheUse {
  hit(): void;
  /** May resize, and so empty, any cache of the budget. */
  missed(): void;
  leave(): void;
}

export class CacheBudget {
  readonly #bytesMax: () => number;
  readonly #shares: MemoryShares;
  #misses = 0;

  /** `bytesMax` is called for each division. */
  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax;
    this.#shares = new MemoryShares(bytesMax());
  }

  join(cache: SharedBuffer): CacheUse {
    const share = this.#shares.add(cache);
    return {
      hit: () => {
        share.use++;
      },
      missed: () => {
        share.use++;
        if (++this.#misses % limits.cacheMissesPerDivision !== 0) return;
        this.#shares.divide(this.#bytesMax());
      },
      leave: () => this.#shares.delete(cache),
    };
  }
}

/** Wraps `meter`, so that cache reads also count as use of a budget. */
export function usingMemory(meter: ReadCacheMeter, memory: () => CacheUse): ReadCacheMeter {
  const both = ({ hits, misses }: ReadCacheMeter['values']) => ({
    hits: {
      inc: () => {
        hits.inc();
        memory().hit();
      },
    },
    misses: {
      inc: () => {
        misses.inc();
        memory().missed();
      },
    },
  });
  return { values: both(meter.values), ranges: both(meter.ranges) };
}
