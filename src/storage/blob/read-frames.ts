/** Reads ranges of a compressed value: the stored frames that they touch, then their bytes. */
import type { Kernel } from '../../runtime/kernel/index.ts';
import type { BlobCompute } from './blob-tasks.ts';
import { decompressFrames } from './frames.ts';
import type { Manifest } from './manifest.ts';
import { spanOf } from './piece-plan.ts';
import type { SharedSlab } from './shared-slab.ts';
import type { StripeRange } from './stripe-layout.ts';

export interface FrameReadDeps {
  readonly kernel: Kernel;
  readonly compute: BlobCompute;
  readonly slab: SharedSlab;
}

/** A range of the value from the fragments of other nodes; `readStored` verifies them. */
export async function readFrames(
  { kernel, compute, slab }: FrameReadDeps,
  manifest: Manifest,
  range: StripeRange,
  readStored: (range: StripeRange) => Promise<Buffer>,
): Promise<Buffer> {
  const { frames, length, from, to, ...span } = spanOf(manifest, range);
  const stored = await readStored(span.stored);
  // One frame takes about as long as a message to a thread and its answer.
  if (frames.length === 1) {
    const frame = Buffer.allocUnsafeSlow(length);
    decompressFrames(kernel, stored, frames, frame);
    return frame.subarray(from, to);
  }
  return slab.withSlot(length, async (offset) => {
    await compute.run('decompress-frames', { slab: slab.posted, offset, length, stored, frames });
    return Buffer.from(slab.bytes.subarray(offset + from, offset + to));
  });
}
