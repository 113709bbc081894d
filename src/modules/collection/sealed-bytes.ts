/**
 * Encrypts and authenticates short texts, with a synthetic IV (the scheme of RFC 5297): the tag is
 * a keyed hash of the text, and the key stream is a keyed hash of the tag. The hashes are one-shot
 * calls, because a Cipher and an Hmac object would add a third to the time of a page.
 *
 * Sealed bytes are the tag, and then the encrypted text. Strings have a character for each byte.
 */
import { hash, timingSafeEqual } from 'node:crypto';

/** Half of a SHA-256, so the hash of a longer text cannot be derived from it. */
const tagBytes = 16;
/** Of SHA-512. */
const streamBlockBytes = 64;
/** The length of the result reveals that of the text only in steps of this size. */
const paddedBytes = 32;

/** Only the same secret and context unseal the result. */
export function sealed(secret: string, context: string, text: string): Buffer {
  const length = paddedBytes * Math.ceil((text.length + 1) / paddedBytes);
  const digest = hash('sha256', `${secret} tag ${context.length} ${context}${text}`, 'binary');
  const tag = digest.slice(0, tagBytes);
  const bytes = Buffer.from(tag + `${text}\x01`.padEnd(length, '\0'), 'latin1');
  applyKeyStream(secret, tag, bytes);
  return bytes;
}

/** Null unless `sealed` has returned these bytes. */
export function unsealed(secret: string, context: string, given: Buffer): string | null {
  const bytes = Buffer.from(given);
  applyKeyStream(secret, bytes.toString('latin1', 0, tagBytes), bytes);
  const text = bytes.toString('latin1', tagBytes, Math.max(tagBytes, bytes.lastIndexOf(1)));
  const again = sealed(secret, context, text);
  return again.length === given.length && timingSafeEqual(again, given) ? text : null;
}

function applyKeyStream(secret: string, tag: string, bytes: Buffer): void {
  for (let start = tagBytes; start < bytes.length; start += streamBlockBytes) {
    const block = hash('sha512', `${secret} stream ${start} ${tag}`, 'binary');
    const end = Math.min(bytes.length, start + streamBlockBytes);
    for (let at = start; at < end; at++)
      bytes[at] = (bytes[at] as number) ^ block.charCodeAt(at - start);
  }
}
