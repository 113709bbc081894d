/** How much redundancy a large value has, by the fragments that nodes say they have. */
import { type Manifest, stripeCount } from '../../blob/index.js';
import type { Holder } from './stripe-gathering.js';

/**
 * How many more fragments the value may lose: its parity when it is whole, and less than 0 when a
 * stripe has too few to be read.
 */
export function spareOf(manifest: Manifest, holders: readonly Holder[]): number {
  const { data, parity } = manifest;
  const width = data + parity;
  let spare = parity;
  for (let first = 0; first < width * stripeCount(manifest); first += width) {
    let count = 0;
    for (let at = first; at < first + width; at++) {
      if (holders.some(({ found }) => found[at] === 1)) count += 1;
    }
    spare = Math.min(spare, count - data);
  }
  return spare;
}
