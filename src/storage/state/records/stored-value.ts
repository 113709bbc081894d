/**
 * A stored value: its bytes, or the manifest of a blob whose bytes lie on devices.
 *
 * The state stores a manifest like any value and reads one field of it: the number of the blob, an
 * integer below 2^53 at a fixed offset. The rest is opaque here.
 */
import { readU64, viewOf } from '../../../runtime/base/index.ts';

/** Where the number of the blob lies in a manifest, as a little-endian u64. */
export const blobOffset = 8;
export const manifestBytesMin = blobOffset + 8;

/**
 * Bytes in front of a value that expires, in commands and in the state: the time when it does, in
 * milliseconds of the wall clock since 1970, as a little-endian u64.
 */
export const expiryBytes = 8;

/**
 * The largest valid Date, in milliseconds since 1970. No message can encode a later expiry, so a
 * stored one is clamped to this value when read.
 */
export const expiresMsMax = 8.64e15;

/** A reference to a value that is stored on devices. */
export class BlobReference {
  readonly manifest: Buffer;

  constructor(manifest: Buffer) {
    this.manifest = manifest;
  }

  get blob(): number {
    return blobOf(this.manifest);
  }
}

export type StoredValue = Buffer | BlobReference;

/** Stands for a value that exists, in a read with `keysOnly`. */
export const omittedValue: Buffer = Buffer.alloc(0);

/** The result of `hasMany` as that of a `getMany` with `keysOnly`. */
export function omittedValues(found: readonly boolean[]): (Buffer | undefined)[] {
  return found.map((isFound) => (isFound ? omittedValue : undefined));
}

/** `expiresMs` is there only for a value that expires: milliseconds since 1970. */
export type VersionedEntry = [key: Buffer, value: StoredValue, expiresMs?: number];

/** Whether a value with this expiry reads as absent; `expiresMs` is 0 if it never expires. */
export interface HasExpired {
  (expiresMs: number, key: Uint8Array): boolean;
  /** Values that expire after this time need no call. Absent if each expiry must be reported. */
  readonly liveAfterMs?: () => number;
}

/** Judges every value by one reading of the wall clock. */
export function expiredBy(wallMs: number): (expiresMs: number) => boolean {
  return (expiresMs) => expiresMs !== 0 && expiresMs <= wallMs;
}

/** The number of the blob that a manifest names. */
export function blobOf(manifest: Uint8Array): number {
  return readU64(viewOf(manifest), blobOffset);
}
