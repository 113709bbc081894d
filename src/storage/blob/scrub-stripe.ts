/** The compute task of the scrub: verifies every fragment of some stripes, and their parity. */
import { must } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { PlacedFragment, VolumeExtent } from '../device/index.ts';
import type { FragmentFinding } from './read-pieces.ts';
import { fragmentLength, type StripeInSlot, strideOf } from './stripe-layout.ts';
import type { PostedSlab, TaskContext } from './task-context.ts';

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

/**
 * Each stripe has a slot of its own in one slab. Fragments that are adjacent on a device share one
 * read, which bypasses the page cache.
 */
export function scrubStripes(
  stripes: readonly StripeToCheck[],
  context: TaskContext,
): StripeCheck[] {
  const first = must(stripes[0], 'a task has a stripe');
  const slab = context.slabOf(first.slab);
  const placed = stripes.map(placedFragments);
  const checks = context.readerOf(first.clusterId).checkMany(placed.flat(), slab.bytes);
  return stripes.map((stripe, at) => {
    const { data, parity, length, offset } = stripe;
    const fragments = must(placed[at], 'fragments for each stripe');
    const findings = checks.splice(0, fragments.length).flatMap((check, i) => {
      const { number } = must(fragments[i], 'a fragment for each check').expected;
      return check.kind === 'ok' ? [] : [{ number, ...check }];
    });
    const sound = fragments.length - findings.length;
    const bytes = fragmentLength(stripe, length);
    const stride = strideOf(bytes);
    const isWhole = sound === data + parity && parity > 0;
    const start = offset + limits.blockBytes;
    const parityDiffers =
      isWhole && context.coderOf(stripe).verify(slab, start, stride, bytes) >= 0;
    return { findings, bytes: fragments.length * stride, sound, parityDiffers };
  });
}

function placedFragments(toCheck: StripeToCheck): PlacedFragment[] {
  const { blob, stripe, length, offset, digests, places } = toCheck;
  const stride = strideOf(fragmentLength(toCheck, length));
  return places.flatMap((place, number) => {
    if (place === null) return [];
    const digest = must(digests[number], 'a digest for each fragment');
    const expected = { blob, stripe, number, digest };
    // The manifest decides the size, so that no read can leave its part of the slot.
    return { place: { ...place, bytes: stride }, expected, at: offset + number * stride };
  });
}
