/** Random strings that cost nothing to make: slices of one long string of base64. */
import { createCipheriv } from 'node:crypto';
import { mix32 } from './random.ts';

/** Longer than the window of a compressor, which therefore finds no slice twice. */
const poolLength = 2 ** 24;

let pool: string | null = null;

/** The same arguments give the same string, in every process. */
export function randomText(number: number, version: number, length: number): string {
  pool ??= createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16))
    .update(Buffer.alloc((poolLength * 3) / 4))
    .toString('base64');
  const at = mix32(mix32(number) ^ version) % (poolLength - length);
  return pool.slice(at, at + length);
}
