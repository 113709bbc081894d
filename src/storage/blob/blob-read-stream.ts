/** Streams a value in verified chunks at constant memory, a few stripes ahead of the consumer. */
import { harmless, must } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Manifest } from './manifest.js';
import { type StripeRange, stripeRanges } from './stripe-layout.js';

/** Yields bytes [start, end) of a value, one chunk for each stripe. Throws as `read`. */
export async function* readInChunks(
  manifest: Manifest,
  start: number,
  end: number,
  read: (range: StripeRange) => Promise<Buffer>,
): AsyncGenerator<Buffer, void, undefined> {
  const ranges = stripeRanges(manifest, start, end);
  const ahead: Promise<Buffer>[] = [];
  for (let next = 0; next < ranges.length || ahead.length > 0; ) {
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
