/**
 * Finds repeated keys within bounded memory. It keeps 52 bits of a hash of each key, in buckets.
 * When they outgrow the bound, it discards the last bucket, and a further round has to take that.
 */
import { hash } from 'node:crypto';
import { MiB } from '../../runtime/base/index.ts';

export const bucketCount = 256;
/** Enough for three million keys in one round. */
export const fingerprintBytesMax = 64 * MiB;

/** A hash table with linear probing, in which 0 marks a free slot. */
interface FingerprintBucket {
  slots: Float64Array;
  count: number;
}

export function fingerprint(key: Buffer): number {
  return Number.parseInt(hash('sha256', key).slice(0, 13), 16) || 1;
}

export class FingerprintRound {
  readonly #first: number;
  readonly #bytesMax: number;
  readonly #buckets: FingerprintBucket[];
  #bytes = 0;

  /** Takes the buckets from `first` on. */
  constructor(first: number, bytesMax: number) {
    this.#first = first;
    this.#bytesMax = bytesMax;
    this.#buckets = Array.from({ length: bucketCount - first }, () => ({
      slots: new Float64Array(0),
      count: 0,
    }));
  }

  /** The first bucket of the next round; `bucketCount` if none is needed. */
  get end(): number {
    return this.#first + this.#buckets.length;
  }

  /** True if this round has had the fingerprint before. */
  repeats(print: number): boolean {
    const at = (print % bucketCount) - this.#first;
    const bucket = at < 0 ? undefined : this.#buckets[at];
    if (bucket === undefined) return false;
    if (4 * bucket.count >= 3 * bucket.slots.length) this.#grow(bucket);
    const slot = slotFor(bucket.slots, print);
    if (bucket.slots[slot] === print) return true;
    bucket.slots[slot] = print;
    bucket.count++;
    return false;
  }

  #grow(bucket: FingerprintBucket): void {
    const slots = new Float64Array(Math.max(4, 2 * bucket.slots.length));
    for (const print of bucket.slots) if (print !== 0) slots[slotFor(slots, print)] = print;
    this.#bytes += slots.byteLength - bucket.slots.byteLength;
    bucket.slots = slots;
    while (this.#bytes > this.#bytesMax && this.#buckets.length > 1)
      this.#bytes -= this.#buckets.pop()?.slots.byteLength ?? 0;
  }
}

/** The slot that has the fingerprint, or else the free slot for it. */
function slotFor(slots: Float64Array, print: number): number {
  const mask = slots.length - 1;
  let slot = Math.floor(print / bucketCount) & mask;
  while (slots[slot] !== 0 && slots[slot] !== print) slot = (slot + 1) & mask;
  return slot;
}
