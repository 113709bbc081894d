/**
 * Encrypts and authenticates short texts, with a synthetic IV as in RFC 5297: the tag is a keyed
 * hash of the text, and the key stream is a keyed hash of the tag. The hashes are one-shot calls,
 * because a Cipher object would take as long as the read of a page.
 *
 * Sealed bytes are the tag, and then the encrypted text with its padding: a one, and zeros.
 */
import { hash, timingSafeEqual } from 'node:crypto';
import { copyBytes, ScratchBytes } from '../../runtime/base/index.js';

/** Half of a SHA-256, so the hash of a longer text cannot be derived from it. */
const tagBytes = 16;
/** Of SHA-512. */
const streamBlockBytes = 64;
/** The length of the result reveals that of the text only in steps of this size. */
const paddedBytes = 32;
const scratch = new ScratchBytes();

/** Only the same secret and context unseal the result. The secret is random ASCII. */
export function sealed(secret: string, context: Buffer, text: Buffer): Buffer {
  const input = keyedInput(secret, context.length, context.length + text.length);
  copyBytes(input, input.length - text.length - context.length, context, 0, context.length);
  copyBytes(input, input.length - text.length, text, 0, text.length);
  const length = tagBytes + paddedBytes * Math.ceil((text.length + 1) / paddedBytes);
  const bytes = Buffer.allocUnsafe(length).fill(0);
  bytes.write(hash('sha256', input, 'binary'), 0, tagBytes, 'latin1');
  copyBytes(bytes, tagBytes, text, 0, text.length);
  bytes[tagBytes + text.length] = 1;
  applyKeyStream(secret, bytes);
  return bytes;
}

/** Null unless `sealed` has returned these bytes. */
export function unsealed(secret: string, context: Buffer, given: Buffer): Buffer | null {
  const bytes = Buffer.from(given);
  applyKeyStream(secret, bytes);
  const text = bytes.subarray(tagBytes, Math.max(tagBytes, bytes.lastIndexOf(1)));
  const again = sealed(secret, context, text);
  return again.length === given.length && timingSafeEqual(again, given) ? text : null;
}

function applyKeyStream(secret: string, bytes: Buffer): void {
  for (let start = tagBytes; start < bytes.length; start += streamBlockBytes) {
    const input = keyedInput(secret, start, tagBytes);
    copyBytes(input, input.length - tagBytes, bytes, 0, tagBytes);
    const block = hash('sha512', input, 'binary');
    const end = Math.min(bytes.length, start + streamBlockBytes);
    for (let at = start; at < end; at++)
      bytes[at] = (bytes[at] as number) ^ block.charCodeAt(at - start);
  }
}

/** The secret, a number of 32 bits, and then `room` bytes for the caller. The next call reuses it. */
function keyedInput(secret: string, number: number, room: number): Uint8Array {
  const input = scratch.take(secret.length + 4 + room);
  for (let at = 0; at < secret.length; at++) input[at] = secret.charCodeAt(at);
  for (let at = 0; at < 4; at++) input[secret.length + at] = number >>> (8 * at);
  return input;
}
