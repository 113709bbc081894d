/**
 * Encrypts and authenticates short texts with AES-256-GCM. The nonce is an HMAC of the text, so
 * equal texts are sealed alike, and different ones never share a nonce.
 *
 * Sealed bytes are the nonce, the tag, and the encrypted text with its padding: a one, and zeros.
 */
import { createCipheriv, createDecipheriv, createHmac, hash } from 'node:crypto';
import { harmless } from '../../runtime/base/index.ts';

const algorithm = 'aes-256-gcm';
const nonceBytes = 12;
const headBytes = nonceBytes + 16;
/** The length of the result reveals that of the text only in steps of this size. */
const paddedBytes = 32;

/** Only the same secret and context unseal the result. The secret is random. */
export function sealed(secret: string, context: Buffer, text: Buffer): Buffer {
  const padded = Buffer.alloc(paddedBytes * Math.ceil((text.length + 1) / paddedBytes));
  padded[text.copy(padded)] = 1;
  const mac = createHmac('sha256', secret).update(`${context.length}:`).update(context);
  const nonce = mac.update(text).digest().subarray(0, nonceBytes);
  const cipher = createCipheriv(algorithm, keyOf(secret), nonce).setAAD(context);
  const encrypted = [cipher.update(padded), cipher.final()];
  return Buffer.concat([nonce, cipher.getAuthTag(), ...encrypted]);
}

/** Null unless `sealed` has returned these bytes. */
export function unsealed(secret: string, context: Buffer, bytes: Buffer): Buffer | null {
  if (bytes.length <= headBytes) return null;
  const decipher = createDecipheriv(algorithm, keyOf(secret), bytes.subarray(0, nonceBytes));
  decipher.setAAD(context).setAuthTag(bytes.subarray(nonceBytes, headBytes));
  try {
    const padded = Buffer.concat([decipher.update(bytes.subarray(headBytes)), decipher.final()]);
    return padded.subarray(0, padded.lastIndexOf(1));
  } catch (error) {
    harmless('the caller refuses the cursor')(error);
    return null;
  }
}

function keyOf(secret: string): Buffer {
  return hash('sha256', secret, 'buffer');
}
