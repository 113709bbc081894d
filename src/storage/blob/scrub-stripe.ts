/** The compute task of the scrub: verifies every fragment of some stripes, and their parity. */
import { must } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { VolumeExtent } from '../device/index.js';
import type { FragmentFinding } from './read-pieces.js';
import { fragmentLength, type StripeInSlot, strideOf } from './stripe-layout.js';
import type { PostedSlab, TaskContext } from './task-context.js';

/** Its slot holds the whole stripe, headers included. */
export interface StripeToCheck extends StripeInSlot {
  readonly slab: PostedSlab;
  readonly clusterId: Uint8Array;
  /** For each fragment, from the manifest. */
  readonly digests: Uint32Array;
  /** For each fragment; null for one that is missing or not to be read. */
  readonly places: readonly (VolumeExtent | null)[];
}

export interface StripeCheck {
  /** Damaged or unreadable fragments. */
  readonly findings: readonly FragmentFinding[];
  /** Bytes that were read from devices. */
  readonly bytes: number;
  /** Number of sound fragments. */
  readonly sound: number;
  /** All fragments are sound, but the parity does not match the data. */
  readonly parityDiffers: boolean;
}

/** Checks one stripe after the other, so they may share a slot. Bypasses the page cache. */
export function scrubStripes(
  stripes: readonly StripeToCheck[],
  context: TaskContext,
): StripeCheck[] {
  return stripes.map((stripe) => scrubStripe(stripe, context));
}

function scrubStripe(argument: StripeToCheck, context: TaskContext): StripeCheck {
  const { blob, stripe, data, parity, length, offset, digests, places } = argument;
  const slab = context.slabOf(argument.slab);
  const reader = context.readerOf(argument.clusterId);
  const bytes = fragmentLength(argument, length);
  const stride = strideOf(bytes);
  const findings: FragmentFinding[] = [];
  let read = 0;
  let sound = 0;
  for (const [number, place] of places.entries()) {
    if (place === null) continue;
    read += place.bytes;
    const digest = must(digests[number], 'a digest for each fragment');
    const found = reader.check(place, { blob, stripe, number, digest });
    if (found.kind !== 'ok') {
      findings.push({ number, ...found });
      continue;
    }
    sound += 1;
    slab.bytes.set(found.bytes.subarray(0, stride), offset + number * stride);
  }
  const isWhole = sound === data + parity && parity > 0;
  const start = offset + limits.blockBytes;
  const parityDiffers =
    isWhole && context.coderOf(argument).verify(slab, start, stride, bytes) >= 0;
  return { findings, bytes: read, sound, parityDiffers };
}
