/** Reads several stripes of a value into one buffer, a few at a time. */
import { inParallel, must, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { BlobReader } from './blob-reader.ts';
import type { Manifest } from './manifest.ts';
import type { StripeRange } from './stripe-layout.ts';

export function checkReadable(bytes: number): void {
  if (bytes <= limits.blobReadBytesMax) return;
  const message =
    `${bytes} bytes are too many to read in one piece (${limits.blobReadBytesMax}); ` +
    'read a range or a stream.';
  throw new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
}

/**
 * Concatenates adjacent ranges. Throws the first error of a read.
 *
 * The buffer is allocated when the first bytes arrive: a young buffer is freed by a minor
 * collection, an old one needs a full collection.
 */
export async function readStripes(
  manifest: Manifest,
  ranges: readonly StripeRange[],
  reader: Pick<BlobReader, 'read'>,
): Promise<Buffer> {
  const length = ranges.reduce((sum, { from, to }) => sum + to - from, 0);
  let target: Buffer | null = null;
  // Unpooled: a slice of the pool would keep other buffers alive.
  const memory = (): Buffer => (target ??= Buffer.allocUnsafeSlow(length));
  let at = 0;
  // Waits for all reads even after a failure, since they write to the buffer.
  await inParallel(ranges.length, limits.blobStreamStripes, (index) => {
    const range = must(ranges[index], 'the range is one of them');
    const place = at;
    at += range.to - range.from;
    return reader.read(manifest, range, (bytes) => memory().set(bytes, place));
  });
  return memory();
}
