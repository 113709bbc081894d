/**
 * Encodes stripes in place in the slab: padding, parity, block checksums and headers. Each fragment
 * is then written to its device unchanged.
 */
import { limits } from '../../runtime/config/index.js';
import type { Slab } from '../../runtime/kernel/index.js';
import { sealFragment } from '../device/index.js';
import type { Code } from './redundancy.js';
import { fragmentLength, strideOf } from './stripe-layout.js';
import type { PostedSlab, TaskContext } from './task-context.js';

/** A stripe whose data fragments are filled. */
export interface StripeToEncode extends Code {
  /** Offset of its slot in the slab. */
  readonly offset: number;
  readonly blob: number;
  readonly stripe: number;
  /** Bytes of the value in this stripe; at least 1. */
  readonly length: number;
}

export interface EncodeArgument {
  readonly slab: PostedSlab;
  readonly clusterId: Uint8Array;
  /** The nonce of the writing generation. */
  readonly nonce: Uint8Array;
  readonly blockBytes: number;
  readonly stripes: readonly StripeToEncode[];
}

/** The digests of all fragments, by stripe in the order given, then by fragment. */
export function encodeStripes(argument: EncodeArgument, context: TaskContext): Uint32Array {
  const slab = context.slabOf(argument.slab);
  const widths = argument.stripes.map(({ data, parity }) => data + parity);
  const digests = new Uint32Array(widths.reduce((sum, width) => sum + width, 0));
  let at = 0;
  for (const stripe of argument.stripes) {
    encodeStripe(stripe, argument, slab, context, digests, at);
    at += stripe.data + stripe.parity;
  }
  return digests;
}

function encodeStripe(
  stripe: StripeToEncode,
  argument: EncodeArgument,
  slab: Slab,
  context: TaskContext,
  digests: Uint32Array,
  firstDigest: number,
): void {
  const { data, parity, offset, length } = stripe;
  const { blockBytes, clusterId, nonce } = argument;
  const bytes = fragmentLength(stripe, length);
  const stride = strideOf(bytes);
  padStripe(slab.bytes, stripe, bytes, stride);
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
    digests[firstDigest + number] = sealFragment(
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
}

/** Zeroes the padding, since slots are reused. */
function padStripe(slab: Uint8Array, stripe: StripeToEncode, bytes: number, stride: number): void {
  const { data, offset, length } = stripe;
  for (let number = Math.floor(length / bytes); number < data; number++) {
    const start = offset + number * stride + limits.blockBytes;
    slab.fill(0, start + Math.max(length - number * bytes, 0), start + bytes);
  }
}
