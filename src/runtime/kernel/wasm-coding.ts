/**
 * Coding in WebAssembly with 128-bit vectors (coding.wat), for machines without the addon.
 *
 * The module works in a small memory of its own, one for each thread: V8 reserves 10 GiB of address
 * space for every WebAssembly.Memory. Shards are copied there in blocks:
 *
 *   | one target | the tables of all coefficients | all sources |
 *
 * The last step of a block may reach beyond its end; the extra bytes are not copied back.
 */
import { alignUp, KiB } from '../base/index.ts';
import { limits } from '../config/index.ts';
import { blockProduct } from './block-product.ts';
import type { CodingKernel, PreparedProduct, ShardProduct } from './coding-kernel.ts';
import { product } from './galois-field.ts';
import { codingBase64 } from './generated/coding.ts';
import { portableKernel } from './portable.ts';

type Add = (source: number, table: number, length: number) => void;

/** Only the types for browsers declare it. */
declare const WebAssembly: {
  Memory: new (pages: { initial: number; maximum: number }) => { buffer: ArrayBuffer };
  Module: new (bytes: Uint8Array) => object;
  Instance: new (module: object, imports: object) => { exports: { add: Add } };
};

export const wasmCodingName = 'wasm';

const pageBytes = 64 * KiB;
const stepBytes = 32;
const blockBytes = 8 * KiB;
const tableBytes = 32;
const tablesAt = blockBytes;
const sourcesAt = tablesAt + 256 * tableBytes;

function prepare(bytes: Uint8Array, add: Add, shardProduct: ShardProduct): PreparedProduct {
  const { coefficients, sources, targets } = shardProduct;
  return blockProduct(portableKernel, shardProduct, blockBytes, (slab, at, stride, count, take) => {
    for (const [i, source] of sources.entries()) {
      const start = at + source * stride;
      bytes.set(slab.subarray(start, start + count), sourcesAt + i * blockBytes);
    }
    const length = alignUp(count, stepBytes);
    for (const [row, target] of targets.entries()) {
      bytes.fill(0, 0, length);
      for (let i = 0; i < sources.length; i++) {
        const coefficient = coefficients[row * sources.length + i] as number;
        add(sourcesAt + i * blockBytes, tablesAt + coefficient * tableBytes, length);
      }
      take(target, bytes.subarray(0, count));
    }
  });
}

function newKernel(): CodingKernel {
  const pages = Math.ceil((sourcesAt + limits.shardsMax * blockBytes) / pageBytes);
  const memory = new WebAssembly.Memory({ initial: pages, maximum: pages });
  const module = new WebAssembly.Module(Buffer.from(codingBase64, 'base64'));
  const { add } = new WebAssembly.Instance(module, { kernel: { memory } }).exports;
  const bytes = new Uint8Array(memory.buffer);
  for (let coefficient = 0; coefficient < 256; coefficient++) {
    const table = tablesAt + coefficient * tableBytes;
    for (let bits = 0; bits < 16; bits++) {
      bytes[table + bits] = product(coefficient, bits);
      bytes[table + 16 + bits] = product(coefficient, bits << 4);
    }
  }
  return Object.freeze({
    name: wasmCodingName,
    prepare: (shardProduct: ShardProduct) => prepare(bytes, add, shardProduct),
  });
}

let kernel: CodingKernel | undefined;

/** Throws WebAssembly's error if this runtime lacks vectors, or address space for a memory. */
export function wasmCoding(): CodingKernel {
  kernel ??= newKernel();
  return kernel;
}
