/** The shards of keys and ranges under one slot map. */

import type { KeyRange } from '../../runtime/base/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { type SlotMap, slotOf } from './slot-map.ts';

const braces = /^[^{]*\{[^}]+\}/;

export class KeyShards {
  readonly slots: SlotMap;
  readonly #kernel: Kernel;

  constructor(slots: SlotMap, kernel: Kernel) {
    this.slots = slots;
    this.#kernel = kernel;
  }

  shardOf(key: Uint8Array): number {
    return this.slots.only ?? this.slots.ownerOf(slotOf(key, this.#kernel));
  }

  /** The one shard of all keys of a range, or null. */
  shardOfRange(range: KeyRange): number | null {
    if (this.slots.only !== null) return this.slots.only;
    const slot = slotOfRange(range, this.#kernel);
    return slot === null ? null : this.slots.ownerOf(slot);
  }

  /** The shards that may have keys of a range. */
  shardsOf(range: KeyRange): readonly number[] {
    const only = this.shardOfRange(range);
    return only === null ? this.slots.shards : [only];
  }
}

/**
 * The slot of all keys of a range, or null if its bounds do not prove that there is only one. Keys
 * with the same part in braces have one slot, and all keys between two bounds share the common
 * prefix of the bounds.
 */
export function slotOfRange({ gte, gt, lte, lt }: KeyRange, kernel: Kernel): number | null {
  const low = gte ?? gt;
  const high = lte ?? lt;
  if (low === undefined || high === undefined) return null;
  let shared = 0;
  while (shared < low.length && low[shared] === high[shared]) shared++;
  if (shared === low.length && shared === high.length) return slotOf(low, kernel);
  const prefix = Buffer.from(low.subarray(0, shared));
  return braces.test(prefix.toString('latin1')) ? slotOf(prefix, kernel) : null;
}
