/**
 * Coding in TypeScript. Four targets at a time: a table for each source has, for each byte, its
 * four products in one word, so that one lookup does the work of four.
 *
 * Shards are taken in blocks that stay in the first cache, together with the words in which the
 * four targets of a block are summed up, one word for each byte. The last sources of a block cut
 * the words into outputs, the bytes of one target each. Memory is read four bytes at a time,
 * through a DataView, which takes any alignment.
 */
import { must, viewOf } from '../base/index.js';
import { blockProduct } from './block-product.js';
import type { CodingKernel, PreparedProduct, ShardProduct } from './coding-kernel.js';
import { product } from './galois-field.js';
import { portableKernel } from './portable.js';

const blockBytes = 4_096;
/** Targets in a word, one a byte. */
const outputCount = 4;

/** One source of a group: its position and its table. */
interface Term {
  readonly source: number;
  readonly table: Int32Array;
}

/** Two sources that are taken in one pass over a block: more would not leave registers enough. */
type TermPair = readonly [Term, Term];

/** Up to four targets, and the passes that sum them up. */
interface PortableGroup {
  readonly targets: readonly number[];
  readonly passes: readonly TermPair[];
}

/** table[b]: output i is the i-th coefficient times b. */
function tableOf(coefficients: readonly number[]): Int32Array {
  const table = new Int32Array(256);
  for (const [output, coefficient] of coefficients.entries()) {
    for (let byte = 0; byte < 256; byte++) {
      table[byte] = (table[byte] as number) | (product(coefficient, byte) << (8 * output));
    }
  }
  return table;
}

/** The group of targets first ... first+3; an odd source is joined by one that adds nothing. */
function groupOf({ coefficients, sources, targets }: ShardProduct, first: number): PortableGroup {
  const rows = Array.from(
    targets.subarray(first, first + outputCount),
    (_, output) => first + output,
  );
  const terms = Array.from(sources, (source, j) => {
    const column = rows.map((row) => coefficients[row * sources.length + j] as number);
    return { source, table: tableOf(column) };
  });
  const nothing: Term = { source: sources[0] as number, table: tableOf([]) };
  const passes: TermPair[] = [];
  for (let j = 0; j < terms.length; j += 2) {
    const [a = nothing, b = nothing] = terms.slice(j, j + 2);
    passes.push([a, b]);
  }
  return { targets: rows.map((row) => targets[row] as number), passes };
}

/** The entry of a table for the byte of `word` that starts at bit `shift`. */
function at4(table: Int32Array, word: number, shift: number): number {
  return table[(word >>> shift) & 0xff] as number;
}

/** words[i] = the products of bytes a + i and b + i, for i < count, a multiple of four. */
function setPair(
  words: Int32Array,
  count: number,
  view: DataView,
  a: number,
  b: number,
  ta: Int32Array,
  tb: Int32Array,
): void {
  for (let i = 0; i < count; i += 4) {
    const x = view.getInt32(a + i, true);
    const y = view.getInt32(b + i, true);
    words[i] = at4(ta, x, 0) ^ at4(tb, y, 0);
    words[i + 1] = at4(ta, x, 8) ^ at4(tb, y, 8);
    words[i + 2] = at4(ta, x, 16) ^ at4(tb, y, 16);
    words[i + 3] = at4(ta, x, 24) ^ at4(tb, y, 24);
  }
}

/** Like setPair, but adds to the words. */
function addPair(
  words: Int32Array,
  count: number,
  view: DataView,
  a: number,
  b: number,
  ta: Int32Array,
  tb: Int32Array,
): void {
  for (let i = 0; i < count; i += 4) {
    const x = view.getInt32(a + i, true);
    const y = view.getInt32(b + i, true);
    words[i] = (words[i] as number) ^ at4(ta, x, 0) ^ at4(tb, y, 0);
    words[i + 1] = (words[i + 1] as number) ^ at4(ta, x, 8) ^ at4(tb, y, 8);
    words[i + 2] = (words[i + 2] as number) ^ at4(ta, x, 16) ^ at4(tb, y, 16);
    words[i + 3] = (words[i + 3] as number) ^ at4(ta, x, 24) ^ at4(tb, y, 24);
  }
}

/** The computed bytes of one target in a block. */
class ByteOutput {
  readonly bytes = new Uint8Array(blockBytes);
  readonly view = new DataView(this.bytes.buffer);
}

type Outputs = readonly [ByteOutput, ByteOutput, ByteOutput, ByteOutput];

/**
 * As addPair, but the sums go to the outputs, of which the first `targets` matter, and not back to
 * the words: a transposition of four by four bytes at a time.
 */
function cutPair(
  words: Int32Array,
  count: number,
  view: DataView,
  a: number,
  b: number,
  ta: Int32Array,
  tb: Int32Array,
  [{ view: l0 }, { view: l1 }, { view: l2 }, { view: l3 }]: Outputs,
  targets: number,
): void {
  for (let i = 0; i < count; i += 4) {
    const x = view.getInt32(a + i, true);
    const y = view.getInt32(b + i, true);
    const w0 = (words[i] as number) ^ at4(ta, x, 0) ^ at4(tb, y, 0);
    const w1 = (words[i + 1] as number) ^ at4(ta, x, 8) ^ at4(tb, y, 8);
    const w2 = (words[i + 2] as number) ^ at4(ta, x, 16) ^ at4(tb, y, 16);
    const w3 = (words[i + 3] as number) ^ at4(ta, x, 24) ^ at4(tb, y, 24);
    // Outputs 0 and 2 of two words, then outputs 1 and 3.
    const even01 = (w0 & 0xff00ff) | ((w1 & 0xff00ff) << 8);
    const even23 = (w2 & 0xff00ff) | ((w3 & 0xff00ff) << 8);
    const odd01 = ((w0 >>> 8) & 0xff00ff) | (w1 & 0xff00ff00);
    const odd23 = ((w2 >>> 8) & 0xff00ff) | (w3 & 0xff00ff00);
    l0.setInt32(i, (even01 & 0xffff) | (even23 << 16), true);
    l1.setInt32(i, (odd01 & 0xffff) | (odd23 << 16), true);
    if (targets <= 2) continue;
    l2.setInt32(i, (even01 >>> 16) | (even23 & 0xffff0000), true);
    l3.setInt32(i, (odd01 >>> 16) | (odd23 & 0xffff0000), true);
  }
}

/** Sums of the current block. Calls never overlap, so they can share it. */
const words = new Int32Array(blockBytes);
const outputs: Outputs = [new ByteOutput(), new ByteOutput(), new ByteOutput(), new ByteOutput()];

/** Computes `count` bytes of the group's targets, from `at` on, into the outputs. */
function sum(
  view: DataView,
  at: number,
  stride: number,
  count: number,
  group: PortableGroup,
): void {
  const whole = count & ~3;
  const { passes } = group;
  const last = passes.length - 1;
  if (last === 0) words.fill(0, 0, whole);
  for (let i = 0; i <= last; i++) {
    const [{ source: a, table: ta }, { source: b, table: tb }] = passes[i] as TermPair;
    const [p, q] = [at + a * stride, at + b * stride];
    if (i === last) cutPair(words, whole, view, p, q, ta, tb, outputs, group.targets.length);
    else if (i === 0) setPair(words, whole, view, p, q, ta, tb);
    else addPair(words, whole, view, p, q, ta, tb);
  }
  for (let i = whole; i < count; i++) sumByte(view, at + i, stride, i, group);
}

/** Computes byte `i` of the outputs, for the up to three bytes after a shard's last whole word. */
function sumByte(
  view: DataView,
  at: number,
  stride: number,
  i: number,
  group: PortableGroup,
): void {
  let word = 0;
  for (const [a, b] of group.passes) {
    word ^= at4(a.table, view.getUint8(at + a.source * stride), 0);
    word ^= at4(b.table, view.getUint8(at + b.source * stride), 0);
  }
  for (const [output, { bytes }] of outputs.entries()) bytes[i] = word >>> (8 * output);
}

function prepare(shardProduct: ShardProduct): PreparedProduct {
  const groups: PortableGroup[] = [];
  for (let first = 0; first < shardProduct.targets.length; first += outputCount) {
    groups.push(groupOf(shardProduct, first));
  }
  return blockProduct(portableKernel, shardProduct, blockBytes, (slab, at, stride, count, take) => {
    const view = viewOf(slab);
    for (const group of groups) {
      sum(view, at, stride, count, group);
      for (const [i, target] of group.targets.entries()) {
        take(target, must(outputs[i], 'an output').bytes.subarray(0, count));
      }
    }
  });
}

export const portableCoding: CodingKernel = Object.freeze({ name: 'portable', prepare });
