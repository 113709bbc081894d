/**
 * A digest of a set of entries: their count, and the sum of their checksums. It ignores order and
 * versions, so a copy has the digest of its source, and parts can be added up.
 * native/leveldb/record_check.cc computes the same.
 */
import type { Kernel } from '../../../runtime/kernel/index.ts';

export class EntryDigest {
  readonly #kernel: Kernel;
  #entries = 0;
  #sum = 0;

  constructor(kernel: Kernel) {
    this.#kernel = kernel;
  }

  /** `expiresMs` is 0 without a TTL. */
  add(key: Uint8Array, value: Uint8Array, expiresMs: number): void {
    const seed = (key.length + (expiresMs >>> 0) + Math.floor(expiresMs / 2 ** 32)) >>> 0;
    const ofKey = this.#kernel.crc32c(key, 0, key.length, seed);
    // A CRC is linear: unmixed, two keys that swap their values would often keep their sum.
    const product = Math.imul(this.#kernel.crc32c(value, 0, value.length, ofKey), 0x9e37_79b1);
    this.addPart(1, product ^ (product >>> 15));
  }

  addPart(entries: number, sum: number): void {
    this.#entries += entries;
    this.#sum = (this.#sum + sum) | 0;
  }

  equals(other: EntryDigest): boolean {
    return this.#entries === other.#entries && this.#sum === other.#sum;
  }
}
