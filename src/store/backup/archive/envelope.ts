/**
 * The envelope of every object of an archive. Its check covers the archive's id and the object's
 * name, so an object that was moved or comes from another archive fails it.
 *
 *   offset  size  field
 *        0     4  magic    "THAR"
 *        4     1  version  1
 *        5     1  cipher   0 none, 1 AES-256-GCM
 *        6     2  zero
 *   without a cipher: the contents, then the SHA-256 of id, name, a zero byte and all bytes before
 *   with one: a random salt of 32 bytes, the encrypted contents, and a tag of 16 bytes over id,
 *   name, a zero byte and the first 8 bytes. The key is HMAC-SHA-256(archive's key, salt) and is
 *   used once, so the nonce is zero.
 */
import { createCipheriv, createDecipheriv, createHash, createHmac, randomBytes } from 'node:crypto';
import type { ReusedBytes } from './reused-bytes.js';

const [headerBytes, saltBytes, tagBytes, hashBytes] = [8, 32, 16, 32];
const nonce = Buffer.alloc(12);

export class ObjectEnvelope {
  readonly #id: string;
  readonly #key: Buffer | null;
  readonly #header: Buffer;

  constructor(id: string, key: Buffer | null) {
    this.#id = id;
    this.#key = key;
    this.#header = Buffer.from([...Buffer.from('THAR'), 1, key === null ? 0 : 1, 0, 0]);
  }

  seal(name: string, contents: readonly Uint8Array[], into?: ReusedBytes): Buffer {
    const join = (parts: Uint8Array[]): Buffer => into?.join(parts) ?? Buffer.concat(parts);
    if (this.#key === null) {
      return join([this.#header, ...contents, this.#hashOf(name, contents)]);
    }
    const salt = randomBytes(saltBytes);
    const cipher = createCipheriv('aes-256-gcm', keyOf(this.#key, salt), nonce);
    cipher.setAAD(this.#context(name));
    const encrypted = contents.map((part) => cipher.update(part));
    return join([this.#header, salt, ...encrypted, cipher.final(), cipher.getAuthTag()]);
  }

  /** The contents; null if the object fails its check. */
  open(name: string, sealed: Buffer): Buffer | null {
    const least = headerBytes + (this.#key === null ? hashBytes : saltBytes + tagBytes);
    if (sealed.length < least || !this.#header.equals(sealed.subarray(0, headerBytes))) return null;
    if (this.#key === null) {
      const contents = sealed.subarray(headerBytes, -hashBytes);
      return this.#hashOf(name, [contents]).equals(sealed.subarray(-hashBytes)) ? contents : null;
    }
    const salt = sealed.subarray(headerBytes, headerBytes + saltBytes);
    const decipher = createDecipheriv('aes-256-gcm', keyOf(this.#key, salt), nonce);
    decipher.setAAD(this.#context(name)).setAuthTag(sealed.subarray(-tagBytes));
    const contents = decipher.update(sealed.subarray(headerBytes + saltBytes, -tagBytes));
    try {
      decipher.final();
      return contents;
    } catch {
      return null;
    }
  }

  #context(name: string): Buffer {
    return Buffer.concat([Buffer.from(`${this.#id}${name}\0`), this.#header]);
  }

  #hashOf(name: string, contents: readonly Uint8Array[]): Buffer {
    const hash = createHash('sha256').update(this.#context(name));
    for (const part of contents) hash.update(part);
    return hash.digest();
  }
}

/** Identifies a sealed object by the last 16 bytes of its hash or authentication tag. */
export function fingerprintOf(sealed: Buffer): string {
  return sealed.toString('hex', sealed.length - tagBytes);
}

function keyOf(key: Buffer, salt: Buffer): Buffer {
  return createHmac('sha256', key).update(salt).digest();
}
