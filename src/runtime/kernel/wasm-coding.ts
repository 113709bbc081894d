/**
 * Coding in WebAssembly with 128-bit vectors, for machines without the addon.
 *
 * The module works in a small memory of its own, one for each thread: V8 reserves 10 GiB of address
 * space for every WebAssembly.Memory. Shards are copied there in blocks:
 *
 *   | 4 targets | all sources |     blockBytes each
 *
 * Targets are summed up four at a time, a source after the other, and copied back. The last
 * step of a block may reach beyond its end; the extra bytes are not copied back.
 */
import { alignUp, must } from '../base/index.js';
import { limits } from '../config/index.js';
import { blockProduct } from './block-product.js';
import type { CodingKernel, PreparedProduct, ShardProduct } from './coding-kernel.js';
import { product } from './galois-field.js';
import { portableKernel } from './portable.js';
import { codingModule, stepBytes, tiles } from './wasm-module.js';
import { allocatePages, instantiate, pageBytes } from './web-assembly.js';

/** Targets at once. */
const outputs = 4;
/** Bytes of each shard in a block; a multiple of stepBytes. */
const blockBytes = 8_192;
const sourcesAt = outputs * blockBytes;
const memoryBytes = sourcesAt + limits.shardsMax * blockBytes;

type WasmFunction = (...numbers: readonly number[]) => void;

/** The module's functions, and the memory that they work in. */
interface Instance {
  readonly bytes: Uint8Array;
  /** Two for each tile: one that writes, one that adds. */
  readonly tiles: readonly WasmFunction[];
}

/** One call of a tile: targets summed up over one source, or over several. */
interface WasmPass {
  /** Index of the tile that writes; the next one adds. */
  readonly tile: number;
  /** Addresses of targets and sources, the length (set for each call), and the coefficients. */
  readonly numbers: number[];
  readonly lengthAt: number;
}

/** Up to four targets, and the passes that sum them up. */
interface WasmGroup {
  readonly targets: readonly number[];
  readonly passes: readonly WasmPass[];
}

/** Products of a coefficient with four powers of two, from 2^first on, one a byte. */
function powers(coefficient: number, first: number): number {
  let word = 0;
  for (let i = 0; i < 4; i++) word |= product(coefficient, 1 << (first + i)) << (8 * i);
  return word;
}

function groupOf({ coefficients, sources, targets }: ShardProduct, first: number): WasmGroup {
  const rows = Array.from(targets.subarray(first, first + outputs), (_, output) => first + output);
  const fitting = [...tiles.entries()].filter(([, [height]]) => height === rows.length);
  const passes: WasmPass[] = [];
  for (let j = 0; j < sources.length;) {
    const left = sources.length - j;
    const [tile, [, width]] = must(
      fitting.find(([, [, candidate]]) => candidate <= left),
      'for every number of targets there is a tile with one source',
    );
    const numbers = rows.map((_, output) => output * blockBytes);
    for (let i = j; i < j + width; i++) numbers.push(sourcesAt + i * blockBytes);
    const lengthAt = numbers.push(0) - 1;
    for (const row of rows) {
      for (let i = j; i < j + width; i++) {
        const coefficient = coefficients[row * sources.length + i] as number;
        numbers.push(powers(coefficient, 0), powers(coefficient, 4));
      }
    }
    passes.push({ tile: 2 * tile, numbers, lengthAt });
    j += width;
  }
  return { targets: rows.map((row) => targets[row] as number), passes };
}

/** Sums the sources that were copied up into the outputs. */
function sum(instance: Instance, { passes }: WasmGroup, length: number): void {
  for (const [i, { tile, numbers, lengthAt }] of passes.entries()) {
    numbers[lengthAt] = length;
    const call = instance.tiles[i > 0 ? tile + 1 : tile] as WasmFunction;
    Reflect.apply(call, undefined, numbers);
  }
}

function prepare(instance: Instance, shardProduct: ShardProduct): PreparedProduct {
  const { bytes } = instance;
  const groups: WasmGroup[] = [];
  for (let first = 0; first < shardProduct.targets.length; first += outputs) {
    groups.push(groupOf(shardProduct, first));
  }
  return blockProduct(portableKernel, shardProduct, blockBytes, (slab, at, stride, count, take) => {
    for (const [i, source] of shardProduct.sources.entries()) {
      const start = at + source * stride;
      bytes.set(slab.subarray(start, start + count), sourcesAt + i * blockBytes);
    }
    for (const group of groups) {
      sum(instance, group, alignUp(count, stepBytes));
      for (const [output, target] of group.targets.entries()) {
        take(target, bytes.subarray(output * blockBytes, output * blockBytes + count));
      }
    }
  });
}

function newInstance(): Instance {
  const memory = allocatePages(Math.ceil(memoryBytes / pageBytes));
  // The module is our own: what it exports are functions of these names.
  const exported = instantiate(codingModule(), memory) as Readonly<Record<string, WasmFunction>>;
  const functionOf = (name: string): WasmFunction => must(exported[name], name);
  return {
    bytes: new Uint8Array(memory.buffer),
    tiles: tiles.flatMap(([targets, sources]) => [
      functionOf(`multiply${targets}x${sources}`),
      functionOf(`add${targets}x${sources}`),
    ]),
  };
}

let instance: Instance | null = null;

/**
 * The coding kernel in WebAssembly. Throws WebAssembly's error if this runtime lacks vectors, or if
 * there is no address space for a memory.
 */
export function wasmCoding(): CodingKernel {
  instance ??= newInstance();
  const own = instance;
  return Object.freeze({
    name: wasmCodingName,
    prepare: (shardProduct: ShardProduct) => prepare(own, shardProduct),
  });
}

export const wasmCodingName = 'wasm';
