/**
 * The envelope of every object of an archive. Its check covers the archive's id and the object's
 * name, so an object that was moved or comes from another archive fails it.
 *
 *   offset  size  field
 *        0     4  magic    "THAR"
 *        4     1  version  1; 2 if the contents are compressed with Brotli, 3 with zstd
 *        5     1  cipher   0 none, 1 AES-256-GCM
 *        6     2  zero
 *   without a cipher: the contents, then the SHA-256 of id, name, a zero byte and all bytes before
 *   with one: a random salt of 32 bytes, the encrypted contents, and a tag of 16 bytes over id,
 *   name, a zero byte and the first 8 bytes. The key is HMAC-SHA-256(archive's key, salt) and is
 *   used once, so the nonce is zero.
 */
import { createCipheriv, createDecipheriv, createHash, createHmac, randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import * as zlib from 'node:zlib';
import { KiB, SerialQueue } from '../../../runtime/base/index.ts';
import type { ReusedBytes } from './reused-bytes.ts';

const [headerBytes, saltBytes, tagBytes, hashBytes] = [8, 32, 16, 32];
const versionOffset = 4;
const nonce = Buffer.alloc(12);
/** Fewer bytes cost the event loop less than the way to a thread and back. */
const threadBytesMin = 64 * KiB;

export type EnvelopeVersion = 1 | 2 | 3;

const { BROTLI_PARAM_QUALITY, ZSTD_c_compressionLevel } = zlib.constants;
const compressions = {
  2: {
    params: { [BROTLI_PARAM_QUALITY]: 1 },
    compress: [zlib.brotliCompressSync, promisify(zlib.brotliCompress)],
    decompress: [zlib.brotliDecompressSync, promisify(zlib.brotliDecompress)],
  },
  3: {
    params: { [ZSTD_c_compressionLevel]: 1 },
    compress: [zlib.zstdCompressSync, promisify(zlib.zstdCompress)],
    decompress: [zlib.zstdDecompressSync, promisify(zlib.zstdDecompress)],
  },
} as const;

export class ObjectEnvelope {
  readonly #id: string;
  readonly #key: Buffer | null;
  /** Takes one of libuv's threads at a time, and leaves the others to the store. */
  readonly #thread = new SerialQueue();

  constructor(id: string, key: Buffer | null) {
    this.#id = id;
    this.#key = key;
  }

  async seal(
    name: string,
    parts: readonly Uint8Array[],
    version: EnvelopeVersion,
    into?: ReusedBytes,
  ) {
    const join = (all: readonly Uint8Array[]): Buffer => into?.join(all) ?? Buffer.concat(all);
    const contents = version === 1 ? parts : [await this.#coded(join(parts), version, 'compress')];
    const header = this.#headerOf(version);
    const context = this.#context(name, header);
    if (this.#key === null) return join([header, ...contents, hashOf(context, contents)]);
    const salt = randomBytes(saltBytes);
    const cipher = createCipheriv('aes-256-gcm', keyOf(this.#key, salt), nonce).setAAD(context);
    const encrypted = contents.map((part) => cipher.update(part));
    return join([header, salt, ...encrypted, cipher.final(), cipher.getAuthTag()]);
  }

  /** The contents; null if the object fails its check. */
  async open(name: string, sealed: Buffer): Promise<Buffer | null> {
    const version = ([2, 3] as const).find((one) => one === sealed[versionOffset]) ?? 1;
    const contents = this.#checked(name, sealed, this.#headerOf(version));
    if (contents === null || version === 1) return contents;
    return this.#coded(contents, version, 'decompress');
  }

  #checked(name: string, sealed: Buffer, header: Buffer): Buffer | null {
    const least = headerBytes + (this.#key === null ? hashBytes : saltBytes + tagBytes);
    if (sealed.length < least || !header.equals(sealed.subarray(0, headerBytes))) return null;
    const context = this.#context(name, header);
    if (this.#key === null) {
      const contents = sealed.subarray(headerBytes, -hashBytes);
      return hashOf(context, [contents]).equals(sealed.subarray(-hashBytes)) ? contents : null;
    }
    const salt = sealed.subarray(headerBytes, headerBytes + saltBytes);
    const decipher = createDecipheriv('aes-256-gcm', keyOf(this.#key, salt), nonce);
    decipher.setAAD(context).setAuthTag(sealed.subarray(-tagBytes));
    const contents = decipher.update(sealed.subarray(headerBytes + saltBytes, -tagBytes));
    try {
      decipher.final();
      return contents;
    } catch {
      return null;
    }
  }

  #coded(bytes: Buffer, version: 2 | 3, direction: 'compress' | 'decompress') {
    const [here, inThread] = compressions[version][direction];
    const options = direction === 'compress' ? { params: compressions[version].params } : {};
    if (bytes.length < threadBytesMin) return here(bytes, options);
    return this.#thread.take(() => inThread(bytes, { ...options, chunkSize: 16 * threadBytesMin }));
  }

  #headerOf(version: number): Buffer {
    return Buffer.from([...Buffer.from('THAR'), version, this.#key === null ? 0 : 1, 0, 0]);
  }

  #context(name: string, header: Buffer): Buffer {
    return Buffer.concat([Buffer.from(`${this.#id}${name}\0`), header]);
  }
}

function hashOf(context: Buffer, contents: readonly Uint8Array[]): Buffer {
  const hash = createHash('sha256').update(context);
  for (const part of contents) hash.update(part);
  return hash.digest();
}

/** Identifies a sealed object by the last 16 bytes of its hash or authentication tag. */
export function fingerprintOf(sealed: Buffer): string {
  return sealed.toString('hex', sealed.length - tagBytes);
}

function keyOf(key: Buffer, salt: Buffer): Buffer {
  return createHmac('sha256', key).update(salt).digest();
}
