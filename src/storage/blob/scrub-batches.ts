/** Divides the stripes of consecutive values among the steps of a scrub. */
import { limits } from '../../runtime/config/index.js';
import { slotBytesOf, type ValueStripe } from './device-fragment-hosts.js';
import type { Manifest } from './manifest.js';
import { stripeCount } from './stripe-layout.js';

export interface ScrubBatch {
  readonly stripes: readonly ValueStripe[];
  /** The first blob that has stripes in a later batch; Infinity in the last batch. */
  readonly nextBlob: number;
}

/**
 * A batch has up to `stripesMax` stripes and `repairTaskBytes`, or one larger stripe. Values
 * without any stripe give one empty batch.
 */
export function* scrubBatches(
  manifests: readonly Manifest[],
  stripesMax: number,
): Generator<ScrubBatch> {
  let stripes: ValueStripe[] = [];
  let bytes = 0;
  for (const manifest of manifests) {
    for (let stripe = 0; stripe < stripeCount(manifest); stripe++) {
      const stripeBytes = slotBytesOf({ manifest, stripe });
      const isFull = stripes.length === stripesMax || bytes + stripeBytes > limits.repairTaskBytes;
      if (isFull && stripes.length > 0) {
        yield { stripes, nextBlob: manifest.blob };
        [stripes, bytes] = [[], 0];
      }
      stripes.push({ manifest, stripe });
      bytes += stripeBytes;
    }
  }
  yield { stripes, nextBlob: Number.POSITIVE_INFINITY };
}
