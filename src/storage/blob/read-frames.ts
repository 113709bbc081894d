/** Reads ranges of a compressed value: the stored frames that they touch, then their bytes. */
import type { Kernel } from '../../runtime/kernel/index.ts';
import type { BlobCompute } from './blob-tasks.ts';
import { decompressFrames } from './frames.ts';
import type { Manifest } from './manifest.ts';
import { readStripes } from './read-stripes.ts';
import type { SharedSlab } from './shared-slab.ts';
import {
  frameBytes,
  frameCount,
  framesOf,
  type StripeRange,
  sumOf,
  valueLength,
} from './stripe-layout.ts';

export interface FrameReadDeps {
  readonly kernel: Kernel;
  readonly compute: BlobCompute;
  readonly slab: SharedSlab;
}

/** The whole frames around a range. */
interface FrameSpan {
  readonly stored: StripeRange;
  readonly frames: Uint32Array;
  /** Bytes of the value in these frames, and the range within those bytes. */
  readonly length: number;
  readonly from: number;
  readonly to: number;
}

/** Concatenates adjacent ranges of the value. `readStored` returns verified bytes of a stripe. */
export function readFrames(
  { kernel, compute, slab }: FrameReadDeps,
  manifest: Manifest,
  ranges: readonly StripeRange[],
  readStored: (range: StripeRange) => Promise<Buffer>,
): Promise<Buffer> {
  return readStripes(manifest, ranges, {
    read: async (_, range, deliver) => {
      const span = spanOf(manifest, range);
      const { frames, length, from, to } = span;
      const stored = await readStored(span.stored);
      if (stored.length === length) return deliver(stored.subarray(from, to));
      // One frame takes about as long as a message to a thread and its answer.
      if (frames.length === 1) return deliver(decompressSpan(kernel, span, stored));
      await slab.withSlot(length, async (offset) => {
        await compute.run('decompress-frames', {
          slab: slab.posted,
          offset,
          length,
          stored,
          frames,
        });
        deliver(slab.bytes.subarray(offset + from, offset + to));
      });
    },
  });
}

export function spanOf(manifest: Manifest, { stripe, from, to }: StripeRange): FrameSpan {
  const [first, end] = [Math.floor(from / frameBytes), frameCount(to)];
  const all = framesOf(manifest, stripe);
  const stored = { stripe, from: sumOf(all.subarray(0, first)), to: sumOf(all.subarray(0, end)) };
  const base = first * frameBytes;
  const length = Math.min(end * frameBytes, valueLength(manifest, stripe)) - base;
  return { stored, frames: all.slice(first, end), length, from: from - base, to: to - base };
}

/** The range of a span, decompressed in this thread. */
export function decompressSpan(kernel: Kernel, span: FrameSpan, stored: Uint8Array): Uint8Array {
  const bytes = Buffer.allocUnsafeSlow(span.length);
  decompressFrames(kernel, stored, span.frames, bytes);
  return bytes.subarray(span.from, span.to);
}
