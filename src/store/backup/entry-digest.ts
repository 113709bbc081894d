/** One digest over ordered entries: keys, and values or their identities. */
import { createHash } from 'node:crypto';

export class EntryDigest {
  readonly #hash = createHash('sha256');
  readonly #lengths = Buffer.alloc(16);

  /** For a large value, `value` is its identity as a string. `expiresMs` is 0 without a TTL. */
  add(key: Uint8Array, value: Uint8Array | string, expiresMs: number): void {
    this.#lengths.writeUInt32LE(key.length, 0);
    this.#lengths.writeInt32LE(typeof value === 'string' ? -1 : value.length, 4);
    this.#lengths.writeDoubleLE(expiresMs, 8);
    this.#hash.update(this.#lengths).update(key).update(value);
  }

  end(): string {
    return this.#hash.digest('hex');
  }
}
