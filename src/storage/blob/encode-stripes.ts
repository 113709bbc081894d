/**
 * Encodes stripes in place in the slab: compression, padding, parity, block checksums and headers.
 * Each fragment is then written to its device unchanged.
 */
import { limits } from '../../runtime/config/index.ts';
import { sealFragment } from '../device/index.ts';
import { compressStripe } from './frames.ts';
import { fragmentLength, type StripeInSlot, strideOf, sumOf } from './stripe-layout.ts';
import type { PostedSlab, TaskContext } from './task-context.ts';

/** Its length is at least 1. */
export interface StripeToEncode extends StripeInSlot {
  readonly compresses?: boolean;
}

export interface EncodeArgument {
  readonly slab: PostedSlab;
  readonly clusterId: Uint8Array;
  /** The nonce of the writing generation. */
  readonly nonce: Uint8Array;
  readonly blockBytes: number;
  readonly stripes: readonly StripeToEncode[];
}

export function encodeStripes(argument: EncodeArgument, context: TaskContext): Uint32Array[] {
  return argument.stripes.map((stripe) => encodeStripe(stripe, argument, context));
}

/** Returns the digests of the stripe's fragments, then its frames if it `compresses`. */
export function encodeStripe(
  stripe: StripeToEncode,
  argument: Omit<EncodeArgument, 'stripes'>,
  context: TaskContext,
): Uint32Array {
  const slab = context.slabOf(argument.slab);
  const frames = stripe.compresses ? compressStripe(context.kernel, slab.bytes, stripe) : null;
  const length = frames === null ? stripe.length : sumOf(frames);
  const { data, parity, offset } = stripe;
  const words = new Uint32Array(data + parity + (frames?.length ?? 0));
  words.set(frames ?? [], data + parity);
  const { blockBytes, clusterId, nonce } = argument;
  const bytes = fragmentLength(stripe, length);
  const stride = strideOf(bytes);
  padStripe(slab.bytes, { ...stripe, length }, bytes, stride);
  const blocks = Math.ceil(bytes / blockBytes);
  const checksums = new Uint32Array((data + parity) * blocks);
  const start = offset + limits.blockBytes;
  if (parity > 0) {
    const coder = context.coderOf(stripe);
    coder.encodeWithChecksums(slab, start, stride, bytes, blockBytes, checksums);
  } else {
    for (let block = 0; block < blocks; block++) {
      const from = block * blockBytes;
      const rest = Math.min(blockBytes, bytes - from);
      checksums[block] = context.kernel.crc32c(slab.bytes, start + from, rest, 0);
    }
  }
  for (let number = 0; number < data + parity; number++) {
    words[number] = sealFragment(
      context.kernel,
      slab.bytes,
      offset + number * stride,
      {
        clusterId,
        nonce,
        blob: stripe.blob,
        stripe: stripe.stripe,
        number,
        data,
        parity,
        stripeBytes: length,
        bytes,
        blockBytes,
      },
      checksums.subarray(number * blocks, (number + 1) * blocks),
    );
  }
  return words;
}

/** Zeroes the padding, since slots are reused. */
function padStripe(slab: Uint8Array, stripe: StripeToEncode, bytes: number, stride: number): void {
  const { data, offset, length } = stripe;
  for (let number = Math.floor(length / bytes); number < data; number++) {
    const start = offset + number * stride + limits.blockBytes;
    slab.fill(0, start + Math.max(length - number * bytes, 0), start + bytes);
  }
}
