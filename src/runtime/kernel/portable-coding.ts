/**
 * Coding in TypeScript, for `openMemory` and where neither the addon nor WebAssembly runs. It takes
 * four targets at a time: a table for each source has, for each byte, its four products in a word.
 */
import { blockProduct } from './block-product.ts';
import type { CodingKernel, PreparedProduct, ShardProduct } from './coding-kernel.ts';
import { product } from './galois-field.ts';
import { portableKernel } from './portable.ts';

const blockBytes = 4_096;
const targetsInWord = 4;
/** For each byte of a block, the sums of four targets. */
const words = new Int32Array(blockBytes);
const computed = new Uint8Array(blockBytes);

/** The table of one source, for the four targets from row `first` on. */
function tableOf({ coefficients, sources }: ShardProduct, first: number, source: number) {
  return Int32Array.from({ length: 256 }, (_, byte) => {
    let word = 0;
    for (let row = 0; row < targetsInWord; row++) {
      const coefficient = coefficients[(first + row) * sources.length + source] ?? 0;
      word |= product(coefficient, byte) << (8 * row);
    }
    return word;
  });
}

function addToWords(table: Int32Array, source: Uint8Array): void {
  for (let i = 0; i < source.length; i++) {
    words[i] = (words[i] as number) ^ (table[source[i] as number] as number);
  }
}

/** The bytes of one of the four targets. */
function cutFromWords(row: number, count: number): Uint8Array {
  for (let i = 0; i < count; i++) computed[i] = (words[i] as number) >>> (8 * row);
  return computed.subarray(0, count);
}

function prepare(shardProduct: ShardProduct): PreparedProduct {
  const { sources, targets } = shardProduct;
  const groups = Array.from({ length: Math.ceil(targets.length / targetsInWord) }, (_, group) => {
    const first = group * targetsInWord;
    const terms = Array.from(sources, (source, i) => ({
      source,
      table: tableOf(shardProduct, first, i),
    }));
    return { terms, targets: targets.subarray(first, first + targetsInWord) };
  });
  return blockProduct(
    portableKernel,
    shardProduct,
    blockBytes,
    (bytes, at, stride, count, take) => {
      for (const group of groups) {
        words.fill(0, 0, count);
        for (const { source, table } of group.terms) {
          const start = at + source * stride;
          addToWords(table, bytes.subarray(start, start + count));
        }
        for (const [row, target] of group.targets.entries()) take(target, cutFromWords(row, count));
      }
    },
  );
}

export const portableCoding: CodingKernel = Object.freeze({ name: 'portable', prepare });
