/**
 * The manifest of a blob: the value that the log and the state store for a large value. It
 * identifies the fragments by their digests and does not record where they are.
 *
 *   offset  size  field
 *        0     4  magic         "TBLB"
 *        4     2  format        1, or 2 for a compressed value
 *        6     1  checksum      algorithm: 1 = CRC32C
 *        7     1  matrix        1 = Vandermonde, made systematic
 *        8     8  blob          generation * 2^32 + counter
 *       16     8  nonce         of the generation
 *       24     8  length        bytes of the value
 *       32     4  stripeBytes   bytes of the value in every stripe but the last
 *       36     4  blockBytes    of a fragment, under one checksum
 *       40     2  data          k
 *       42     2  parity        m
 *       44     4  zero
 *       48   4 n  digests       n = stripes x (k + m); that of fragment i of stripe s is the
 *                               (s x (k + m) + i)th: CRC32C of its identity and its block checksums
 *   48+4 n   4 f  frames        format 2 alone: stored bytes of each frame, by stripe (frames.ts)
 *      end     4  CRC32C of all before
 *
 * `length` and `stripeBytes` count bytes before compression, so clients need not know format 2.
 *
 * All integers are little-endian. A manifest is immutable, one value of the log and one record of
 * the state, so that a crash leaves it whole or not at all; the CRC detects later damage.
 *
 * Example: 1 MiB under 4 + 2 is one stripe with 6 digests: 76 bytes. 4 GiB: 24,628 bytes.
 */
import { must, readU64, ThemisError, viewOf, writeU64 } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { blobOffset } from '../state/index.ts';
import { type BlobLayout, frameCount, slotBytes, stripeCount } from './stripe-layout.ts';

export const nonceBytes = 8;

const magic = 0x424c4254;
const formats = { raw: 1, compressed: 2 } as const;
const checksumCrc32c = 1;
const matrixVandermonde = 1;
const lengthOffset = 24;
const headBytes = 48;
const crcBytes = 4;

export interface Manifest extends BlobLayout {
  readonly blob: number;
  /** `nonceBytes` long. */
  readonly nonce: Uint8Array;
  readonly blockBytes: number;
  /** stripes x (data + parity), by stripe, then by fragment. */
  readonly digests: Uint32Array;
}

/** Without the frames of a compressed value, which add up to 5 MiB. */
export function manifestBytes(layout: BlobLayout): number {
  return headBytes + 4 * digestCount(layout) + crcBytes;
}

/** Throws THEMIS_VALUE_TOO_LARGE for a value that no manifest can describe. */
export function checkBlobLength(layout: BlobLayout): void {
  const { length } = layout;
  if (length <= limits.blobBytesMax && manifestBytes(layout) <= limits.manifestBytesMax) return;
  const most = Math.min(limits.blobBytesMax, longestBlob(layout));
  const message = `The value has ${length} bytes; with this redundancy at most ${most} are kept. Split it.`;
  throw new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
}

/** Bytes of the value that a sound manifest describes. */
export function lengthOf(manifest: Uint8Array): number {
  return readU64(viewOf(manifest), lengthOffset);
}

export function encodeManifest(kernel: Kernel, manifest: Manifest): Uint8Array {
  const { digests, frames = [] } = manifest;
  const bytes = new Uint8Array(manifestBytes(manifest) + 4 * frames.length);
  const view = viewOf(bytes);
  view.setUint32(0, magic, true);
  view.setUint16(4, frames.length > 0 ? formats.compressed : formats.raw, true);
  bytes[6] = checksumCrc32c;
  bytes[7] = matrixVandermonde;
  writeU64(view, blobOffset, manifest.blob);
  bytes.set(manifest.nonce, 16);
  writeU64(view, lengthOffset, manifest.length);
  view.setUint32(32, manifest.stripeBytes, true);
  view.setUint32(36, manifest.blockBytes, true);
  view.setUint16(40, manifest.data, true);
  view.setUint16(42, manifest.parity, true);
  let end = headBytes;
  for (const words of [digests, frames]) {
    for (let i = 0; i < words.length; i++, end += 4) view.setUint32(end, words[i] as number, true);
  }
  view.setUint32(end, kernel.crc32c(bytes, 0, end, 0), true);
  return bytes;
}

/** Throws THEMIS_STATE_CORRUPT for a damaged or impossible manifest, and THEMIS_FORMAT_NEWER. */
export function decodeManifest(kernel: Kernel, bytes: Uint8Array): Manifest {
  const length = bytes.length;
  if (length < headBytes + crcBytes) throw damaged(`it has ${length} bytes`);
  const view = viewOf(bytes);
  if (view.getUint32(0, true) !== magic) throw damaged('its magic number is wrong');
  const crc = view.getUint32(length - crcBytes, true);
  if (kernel.crc32c(bytes, 0, length - crcBytes, 0) !== crc) throw damaged('its checksum is wrong');
  const format = view.getUint16(4, true);
  if (format !== formats.raw && format !== formats.compressed) {
    const message = `A manifest has format ${format}; this version knows ${formats.compressed}. Upgrade.`;
    throw new ThemisError('THEMIS_FORMAT_NEWER', message);
  }
  const manifest = {
    blob: readU64(view, blobOffset),
    nonce: bytes.slice(16, 16 + nonceBytes),
    length: readU64(view, lengthOffset),
    stripeBytes: view.getUint32(32, true),
    blockBytes: view.getUint32(36, true),
    data: view.getUint16(40, true),
    parity: view.getUint16(42, true),
  };
  const why = bytes[6] !== checksumCrc32c ? 'its checksums are unknown' : whyImpossible(manifest);
  if (why !== null) throw damaged(why);
  if (bytes[7] !== matrixVandermonde) throw damaged('its matrix is unknown');
  const count = digestCount(manifest);
  const wordCount = count + (format === formats.raw ? 0 : allFrames(manifest));
  if (length !== headBytes + 4 * wordCount + crcBytes) {
    throw damaged(`${length} bytes do not hold ${count} digests`);
  }
  const words = new Uint32Array(wordCount);
  for (let i = 0; i < words.length; i++) words[i] = view.getUint32(headBytes + 4 * i, true);
  if (format === formats.raw) return { ...manifest, digests: words };
  return { ...manifest, digests: words.subarray(0, count), frames: words.subarray(count) };
}

function whyImpossible(manifest: BlobLayout & { blob: number; blockBytes: number }): string | null {
  const { blob, length, data, parity, stripeBytes, blockBytes } = manifest;
  if (!Number.isSafeInteger(blob) || blob < 1) return 'its blob is none';
  if (data < 1 || data + parity > limits.shardsMax) return `it has ${data} + ${parity} fragments`;
  const unit = data * limits.blockBytes;
  if (stripeBytes < unit || stripeBytes % unit !== 0)
    return `its stripes have ${stripeBytes} bytes`;
  if (slotBytes(manifest, stripeBytes) > limits.blobSlotBytesMax)
    return 'its stripes are too large';
  if (blockBytes < limits.blockBytes || (blockBytes & (blockBytes - 1)) !== 0) {
    return `its blocks have ${blockBytes} bytes`;
  }
  return length > limits.blobBytesMax ? `its value has ${length} bytes` : null;
}

function digestCount(layout: BlobLayout): number {
  return stripeCount(layout) * (layout.data + layout.parity);
}

function allFrames({ length, stripeBytes }: BlobLayout): number {
  const full = Math.floor(length / stripeBytes);
  return full * frameCount(stripeBytes) + frameCount(length % stripeBytes);
}

function longestBlob({ data, parity, stripeBytes }: BlobLayout): number {
  const digests = Math.floor((limits.manifestBytesMax - headBytes - crcBytes) / 4);
  return Math.floor(digests / (data + parity)) * stripeBytes;
}

function damaged(why: string): ThemisError {
  const message = `The manifest of a value is damaged: ${why}; close and reopen to rebuild the state.`;
  return new ThemisError('THEMIS_STATE_CORRUPT', message);
}

export function digestOf(
  { data, parity, digests }: Manifest,
  { stripe, number }: { readonly stripe: number; readonly number: number },
): number {
  return must(digests[stripe * (data + parity) + number], 'a digest for each fragment');
}
