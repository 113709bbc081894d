/**
 * Coding in WebAssembly with 128-bit vectors, for machines without the addon.
 *
 * The module works in a small memory of its own, one for each thread: V8 reserves 10 GiB of address
 * space for every WebAssembly.Memory. Shards are copied there in blocks:
 *
 *   | 4 targets | a target to compare with | all sources |     blockBytes each
 *
 * Targets are summed up four at a time, a source after the other, and copied back. The rest of
 * a shard after the last whole step goes to portable code.
 */
import { must } from '../base/index.js';
import { limits } from '../config/index.js';
import type { CodingKernel, PreparedProduct, ShardProduct } from './coding-kernel.js';
import { product } from './galois-field.js';
import { portableKernel } from './portable.js';
import { portableCoding } from './portable-coding.js';
import { withChecksums } from './shard-checksums.js';
import type { Slab } from './slab.js';
import { codingModule, stepBytes, tiles } from './wasm-module.js';
import { allocatePages, instantiate, pageBytes } from './web-assembly.js';

/** Targets at once. */
const lanes = 4;
/** Bytes of each shard in a block. */
const blockBytes = 8_192;
const comparedAt = lanes * blockBytes;
const sourcesAt = comparedAt + blockBytes;
const memoryBytes = sourcesAt + limits.shardsMax * blockBytes;

type WasmFunction = (...numbers: readonly number[]) => number | undefined;

/** The module's functions, and the memory that they work in. */
interface Instance {
  readonly bytes: Uint8Array;
  /** Two for each tile: one that writes, one that adds. */
  readonly tiles: readonly WasmFunction[];
  readonly compare: WasmFunction;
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

/** A block of shards: shard i has `length` bytes, a multiple of stepBytes, from at + i x stride. */
interface Block {
  readonly at: number;
  readonly stride: number;
  readonly length: number;
}

/** Products of a coefficient with four powers of two, from 2^first on, one a byte. */
function powers(coefficient: number, first: number): number {
  let word = 0;
  for (let i = 0; i < 4; i++) word |= product(coefficient, 1 << (first + i)) << (8 * i);
  return word;
}

function groupOf({ coefficients, sources, targets }: ShardProduct, first: number): WasmGroup {
  const rows = Array.from(targets.subarray(first, first + lanes), (_, lane) => first + lane);
  const fitting = [...tiles.entries()].filter(([, [height]]) => height === rows.length);
  const passes: WasmPass[] = [];
  for (let j = 0; j < sources.length; ) {
    const left = sources.length - j;
    const [tile, [, width]] = must(
      fitting.find(([, [, candidate]]) => candidate <= left),
      'for every number of targets there is a tile with one source',
    );
    const numbers = rows.map((_, lane) => lane * blockBytes);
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

/** Sums the sources that were copied up into the lanes. */
function sum(instance: Instance, { passes }: WasmGroup, length: number): void {
  for (const [i, { tile, numbers, lengthAt }] of passes.entries()) {
    numbers[lengthAt] = length;
    const call = instance.tiles[i > 0 ? tile + 1 : tile] as WasmFunction;
    Reflect.apply(call, undefined, numbers);
  }
}

/** The first byte in which a lane differs from `expected`, or -1. */
function difference({ bytes, compare }: Instance, lane: number, expected: Uint8Array): number {
  const { length } = expected;
  const start = lane * blockBytes;
  bytes.set(expected, comparedAt);
  let at = compare(start, comparedAt, length, length) as number;
  if (at === length) return -1;
  while (bytes[start + at] === expected[at]) at += 1;
  return at;
}

function prepare(instance: Instance, shardProduct: ShardProduct): PreparedProduct {
  const { bytes } = instance;
  const groups: WasmGroup[] = [];
  for (let first = 0; first < shardProduct.targets.length; first += lanes) {
    groups.push(groupOf(shardProduct, first));
  }
  let portable: PreparedProduct | undefined;

  /** Tables for the bytes after the last whole step; most shards have none. */
  function remainder(): PreparedProduct {
    portable ??= portableCoding.prepare(shardProduct);
    return portable;
  }

  function copySources(slab: Slab, block: Block): void {
    for (const [i, source] of shardProduct.sources.entries()) {
      bytes.set(shardOf(slab, source, block), sourcesAt + i * blockBytes);
    }
  }

  function multiplyBlock(slab: Slab, block: Block): void {
    copySources(slab, block);
    for (const group of groups) {
      sum(instance, group, block.length);
      for (const [lane, target] of group.targets.entries()) {
        const start = lane * blockBytes;
        shardOf(slab, target, block).set(bytes.subarray(start, start + block.length));
      }
    }
  }

  function verifyBlock(slab: Slab, block: Block): number {
    copySources(slab, block);
    let first = block.length;
    for (const group of groups) {
      sum(instance, group, block.length);
      for (const [lane, target] of group.targets.entries()) {
        const different = difference(instance, lane, shardOf(slab, target, block));
        if (different >= 0) first = Math.min(first, different);
      }
    }
    return first === block.length ? -1 : first;
  }

  return withChecksums(portableKernel, shardProduct, {
    multiply(slab, offset, stride, length, streaming) {
      const whole = length - (length % stepBytes);
      for (let done = 0; done < whole; done += blockBytes) {
        const block = { at: offset + done, stride, length: Math.min(blockBytes, whole - done) };
        multiplyBlock(slab, block);
      }
      if (whole === length) return;
      remainder().multiply(slab, offset + whole, stride, length - whole, streaming);
    },
    verify(slab, offset, stride, length) {
      const whole = length - (length % stepBytes);
      for (let done = 0; done < whole; done += blockBytes) {
        const block = { at: offset + done, stride, length: Math.min(blockBytes, whole - done) };
        const different = verifyBlock(slab, block);
        if (different >= 0) return done + different;
      }
      if (whole === length) return -1;
      const rest = remainder().verify(slab, offset + whole, stride, length - whole);
      return rest < 0 ? -1 : whole + rest;
    },
    close: () => portable?.close(),
  });
}

function shardOf({ bytes }: Slab, shard: number, { at, stride, length }: Block): Uint8Array {
  const start = at + shard * stride;
  return bytes.subarray(start, start + length);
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
    compare: functionOf('compare'),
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
