/** Streams a value in verified chunks at constant memory, a few stripes ahead of the consumer. */
import { assert, harmless, must } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Manifest } from './manifest.ts';
import { type StripeRange, stripeRanges } from './stripe-layout.ts';

export interface ByteRange {
  /** Inclusive; the default is 0. */
  readonly start?: number | undefined;
  /** Exclusive; the default and the maximum is the length of the value. */
  readonly end?: number | undefined;
}

export function clamped({ length }: Manifest, { start = 0, end = length }: ByteRange) {
  assert(start >= 0 && end >= 0, 'ranges were checked at the edge');
  return { start: Math.min(start, end, length), end: Math.min(end, length) };
}

/** The parts of a range, one for each stripe. */
export function partsOfRange(manifest: Manifest, wanted: ByteRange): StripeRange[] {
  const { start, end } = clamped(manifest, wanted);
  return stripeRanges(manifest, start, end);
}

/** Yields one chunk for each range. Throws as `read`. */
export async function* readInChunks(
  ranges: readonly StripeRange[],
  read: (range: StripeRange) => Promise<Buffer>,
): AsyncGenerator<Buffer, void, undefined> {
  const ahead: Promise<Buffer>[] = [];
  for (let next = 0; next < ranges.length || ahead.length > 0;) {
    while (next < ranges.length && ahead.length < limits.blobStreamStripes) {
      const range = must(ranges[next], 'the range is one of them');
      const chunk = read(range);
      chunk.catch(harmless('it is awaited below, in order'));
      ahead.push(chunk);
      next += 1;
    }
    yield await must(ahead.shift(), 'something was asked for');
  }
}
