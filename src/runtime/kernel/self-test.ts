/**
 * The self-test that a kernel must pass before use: the vectors of RFC 3720 (B.4), and lengths that
 * enter every path of every tier. A faulty checksum routine would reject good data and, worse,
 * accept corrupt data.
 *
 * Every thread runs this, so the expected results are constants rather than computed by another
 * kernel.
 */
import type { Kernel } from './kernel.ts';

/** Bytes, their CRC32C. Hexadecimal, lowest offset first. */
const vectors: readonly (readonly [string, number])[] = [
  ['00'.repeat(32), 0x8a9136aa],
  ['ff'.repeat(32), 0x62a8ab43],
  ['000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f', 0x46dd794e],
  ['313233343536373839', 0xe3069283],
];

/**
 * Pairs of a length and the CRC32C of that many bytes of `sample`, from offset 1. The lengths reach
 * every code path of the addon's CRC, each with bytes left over.
 */
const lengths: readonly (readonly [number, number])[] = [
  [0, 0x00000000],
  [1, 0x9fc37f14],
  [15, 0x377c6ddb],
  [16, 0xb3715fcb],
  [63, 0x860b2fee],
  [191, 0x079c2dfc],
  [200, 0x6e904690],
  [255, 0x8f0e37df],
  [263, 0x38df0397],
  [1_031, 0xb9c75c7e],
  [6_161, 0x7ae2aaa6],
  [8_221, 0xd3faf264],
];
const bytesMax = 8_221;

/** Bytes without a pattern, from a multiplicative generator. */
function sample(): Uint8Array {
  const bytes = new Uint8Array(bytesMax + 1);
  let state = 0x2545f491;
  for (let i = 0; i < bytes.length; i++) {
    state = Math.imul(state, 0x41c64e6d) + 0x3039;
    bytes[i] = state >>> 16;
  }
  return bytes;
}

function hex(crc: number): string {
  return crc.toString(16).padStart(8, '0');
}

/** Null if the kernel passes, otherwise a description of the failure. */
export function selfTest(kernel: Pick<Kernel, 'crc32c' | 'crc32cRanges'>): string | null {
  for (const [text, expected] of vectors) {
    const bytes = Uint8Array.from(Buffer.from(text, 'hex'));
    const crc = kernel.crc32c(bytes, 0, bytes.length, 0);
    if (crc !== expected) return `CRC32C of ${text} is ${hex(expected)}, not ${hex(crc)}`;
  }
  const bytes = sample();
  for (const [length, expected] of lengths) {
    const crc = kernel.crc32c(bytes, 1, length, 0);
    if (crc !== expected) return `CRC32C of ${length} bytes is wrong: ${hex(crc)}`;
  }
  const ranges = Uint32Array.from(lengths.flatMap(([length]) => [1, length]));
  const results = new Uint32Array(lengths.length);
  kernel.crc32cRanges(bytes, ranges, lengths.length, results);
  const wrong = lengths.findIndex(([, expected], i) => results[i] !== expected);
  return wrong < 0 ? null : `CRC32C of range ${wrong} is wrong: ${hex(results[wrong] as number)}`;
}
