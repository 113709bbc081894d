/**
 * The read cache of a plain store. Stores without `cacheBytes` share one budget for the process.
 * Threads cannot resize each other's caches, so each thread with such stores takes an equal part.
 */
import { limits } from '../../../runtime/config/index.ts';
import type { CacheCalls } from '../../../runtime/kernel/index.ts';
import {
  CacheBudget,
  ReadCache,
  type ReadCacheMeter,
  usingMemory,
} from '../../../storage/state/index.ts';
import type { Backend } from '../backend/backend.ts';

export interface PlainCache {
  readonly cache: ReadCache;
  /** Frees the cached values. The blocks are freed with the state. */
  readonly close: () => void;
}

/** The addon's counter of threads, once for each open store of this thread that has the addon. */
const counters: NonNullable<CacheCalls['addCacheSharers']>[] = [];
const budget = new CacheBudget(() => Math.floor(limits.plainCacheBytes / (counters[0]?.(0) ?? 1)));

export function openPlainCache(
  { cacheBytes, cacheCalls }: Pick<Backend, 'cacheBytes' | 'cacheCalls'>,
  meter: ReadCacheMeter,
): PlainCache {
  if (cacheBytes !== undefined) {
    const cache = new ReadCache(cacheBytes, meter, cacheCalls);
    return { cache, close: () => cache.values.resize(0) };
  }
  const counter = cacheCalls?.addCacheSharers;
  if (counter !== undefined && counters.push(counter) === 1) counter(1);
  const sharingMeter = usingMemory(meter, () => use);
  const cache = new ReadCache(0, sharingMeter, cacheCalls);
  const use = budget.join(cache);
  const close = (): void => {
    cache.values.resize(0);
    use.leave();
    if (counter === undefined) return;
    counters.pop();
    if (counters.length === 0) counter(-1);
  };
  return { cache, close };
}
