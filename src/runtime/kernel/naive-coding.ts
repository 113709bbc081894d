/**
 * The oracle of coding: one byte at a time, multiplied bit by bit as the definition of the field
 * has it. To be read and to be compared against, never to be fast.
 */
import { blockProduct } from './block-product.ts';
import type { CodingKernel, PreparedProduct, ShardProduct } from './coding-kernel.ts';
import { naiveKernel } from './naive.ts';

const blockBytes = 4_096;

/** a x b modulo x^8 + x^4 + x^3 + x^2 + 1: b's bits, highest first, by Horner's rule. */
function product(a: number, b: number): number {
  let sum = 0;
  for (let bit = 7; bit >= 0; bit--) {
    sum = (sum << 1) ^ (sum & 0x80 ? 0x11d : 0);
    if ((b >>> bit) & 1) sum ^= a;
  }
  return sum;
}

function prepare(shardProduct: ShardProduct): PreparedProduct {
  const { coefficients, sources, targets } = shardProduct;
  /** Byte `at` of target i as it should be, where shard j starts at offset + j x stride. */
  function expected(bytes: Uint8Array, i: number, at: number, stride: number): number {
    let sum = 0;
    for (const [j, source] of sources.entries()) {
      const coefficient = coefficients[i * sources.length + j] as number;
      sum ^= product(coefficient, bytes[at + source * stride] as number);
    }
    return sum;
  }

  return blockProduct(naiveKernel, shardProduct, blockBytes, (bytes, at, stride, count, take) => {
    const computed = new Uint8Array(count);
    for (const [i, target] of targets.entries()) {
      for (let byte = 0; byte < count; byte++) {
        computed[byte] = expected(bytes, i, at + byte, stride);
      }
      take(target, computed);
    }
  });
}

export const naiveCoding: CodingKernel = Object.freeze({ name: 'naive', prepare });
