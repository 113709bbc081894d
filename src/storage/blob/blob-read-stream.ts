/** Streams a value in verified chunks within memory that all downloads share. */
import { harmless } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Manifest } from './manifest.ts';
import { frameBytes, type StripeRange, stripeRanges } from './stripe-layout.ts';

export interface ByteRange {
  /** Inclusive; the default is 0. */
  readonly start?: number | undefined;
  /** Exclusive; the default and the maximum is the length of the value. */
  readonly end?: number | undefined;
}

/** The parts of a range, one for each stripe. */
export function partsOfRange(manifest: Manifest, wanted: ByteRange): StripeRange[] {
  const end = Math.min(wanted.end ?? Infinity, manifest.length);
  return stripeRanges(manifest, Math.min(wanted.start ?? 0, end), end);
}

/** A download holds a chunk at its consumer, one in its stream's buffer, and one that it reads. */
const heldChunks = 3;

/**
 * Yields the parts in chunks that double up to `downloadChunkBytesMax`. While the pool is empty, it
 * reads single blocks and none ahead, so that it never waits for another download. Without a pool,
 * each part is a chunk. Throws as `read`.
 */
export async function* readInChunks(
  parts: readonly StripeRange[],
  read: (range: StripeRange) => Promise<Buffer>,
  pool?: { freeBytes: number },
): AsyncGenerator<Buffer, void, undefined> {
  let lentBytes = 0;
  let bytes = pool === undefined ? Infinity : limits.fragmentBlockBytes;
  let previous: Promise<Buffer> | undefined;
  try {
    for (const { stripe, from, to: end } of parts) {
      for (let at = from; at < end;) {
        const wanted = Math.min(Math.max(2 * bytes, frameBytes), limits.downloadChunkBytesMax);
        if (pool !== undefined && heldChunks * wanted <= pool.freeBytes + lentBytes) {
          pool.freeBytes += lentBytes - heldChunks * wanted;
          [bytes, lentBytes] = [wanted, heldChunks * wanted];
        }
        const to = Math.min(end, at - (at % bytes) + bytes);
        const chunk = read({ stripe, from: at, to });
        chunk.catch(harmless('it is awaited below, in order'));
        if (previous !== undefined) yield await previous;
        // The first chunk is read alone: many readers want no more.
        previous = bytes > frameBytes ? chunk : undefined;
        if (previous === undefined) yield await chunk;
        at = to;
      }
    }
    if (previous !== undefined) yield await previous;
  } finally {
    if (pool !== undefined) pool.freeBytes += lentBytes;
  }
}
