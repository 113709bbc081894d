/**
 * The one slot of all keys of a range, where its bounds show it. Keys with the same part in braces
 * have one slot, and all keys between two bounds share the common prefix of the bounds.
 */
import type { Kernel } from '../kernel/index.js';
import { slotOf } from '../metadata/index.js';
import type { KeyRange } from '../state/index.js';

const braces = /^[^{]*\{[^}]+\}/;

/** Null when the keys of the range may have several slots. */
export function slotOfRange({ gte, gt, lte, lt }: KeyRange, kernel: Kernel): number | null {
  const low = gte ?? gt;
  const high = lte ?? lt;
  if (low === undefined || high === undefined) return null;
  let shared = 0;
  while (shared < low.length && low[shared] === high[shared]) shared++;
  const prefix = Buffer.from(low.subarray(0, shared));
  return braces.test(prefix.toString('latin1')) ? slotOf(prefix, kernel) : null;
}
