/**
 * Reed-Solomon coding of stripes in a slab: data + parity shards, of which any `data` give back
 * all others.
 *
 *      offset        + stride          + 2 stride
 *      | shard 0     | shard 1         | ...           shard data+parity-1 |
 *      <-- length -->
 *
 * Shards 0 ... data-1 are the data, the rest is parity; shard i is `length` bytes of the slab from
 * offset + i x stride on. All numbers are bytes. The parity is determined by the shape alone: every
 * tier writes the same, and so do Backblaze's, klauspost's and MinIO's codecs.
 *
 * Every call is synchronous. A call that is refused, with THEMIS_KERNEL_ARGUMENT, has read and
 * written nothing. Arguments are checked here, so that all tiers refuse the same calls with the
 * same words; the addon checks them again. A Coder belongs to its thread; several threads may work
 * on one slab as long as none writes bytes that another one uses.
 */
import { ThemisError } from '../base/index.ts';
import { limits } from '../config/index.ts';
import type { CodingKernel, PreparedProduct } from './coding-kernel.ts';
import { parityRows } from './coding-matrix.ts';
import { PlanCache } from './plan-cache.ts';
import { type CodeMatrix, reconstruction } from './reconstruction.ts';
import { refuse, Slab } from './slab.ts';

export interface CoderShape {
  /** Data shards, from 1. */
  readonly data: number;
  /** Parity shards, from 1; data + parity are at most shardsMax (256). */
  readonly parity: number;
}

interface Recent {
  readonly present: bigint;
  readonly wanted: bigint;
  readonly plan: PreparedProduct;
}

/** Positions first ... first+count-1. */
function positions(first: number, count: number): Uint16Array {
  return Uint16Array.from({ length: count }, (_, i) => first + i);
}

export class Coder {
  readonly parity: number;
  /** data + parity. */
  readonly shards: number;
  readonly #code: CodeMatrix;
  readonly #encoding: PreparedProduct;
  readonly #plans: PlanCache;
  /** The plan of the latest reconstruction; it is the last one that the cache would drop. */
  #recent: Recent | null = null;
  #closed = false;

  /** Throws THEMIS_KERNEL_ARGUMENT when there is no code of that shape. */
  constructor({ data, parity }: CoderShape, kernel: CodingKernel) {
    checkShape(data, parity);
    const code = { data, parity, rows: parityRows(data, parity) };
    this.parity = parity;
    this.shards = data + parity;
    this.#code = code;
    this.#encoding = kernel.prepare({
      coefficients: code.rows,
      sources: positions(0, data),
      targets: positions(data, parity),
    });
    const bounds = {
      plansMax: limits.codingPlansMax,
      coefficientsMax: limits.codingCoefficientsMax,
    };
    this.#plans = new PlanCache(bounds, (product) => kernel.prepare(product));
  }

  /** Writes the parity shards. */
  encode(slab: Slab, offset: number, stride: number, length: number): void {
    this.#check(slab, offset, stride, length);
    this.#encoding.multiply(slab, offset, stride, length);
  }

  /**
   * Writes the parity shards, and in the same pass the CRC32C of every block of `block` bytes (the
   * last one of a shard is what remains) of every shard: results[i x blocks + b] is that of
   * block b of shard i, with blocks = ceil(length / block). `results` may be longer.
   */
  encodeWithChecksums(
    slab: Slab,
    offset: number,
    stride: number,
    length: number,
    block: number,
    results: Uint32Array,
  ): void {
    this.#check(slab, offset, stride, length);
    checkBlocks(length, this.shards, block, results);
    this.#encoding.multiplyChecksums(slab, offset, stride, length, block, results);
  }

  /**
   * Compares the parity shards with the parity of the data shards, writing nothing. Returns -1 if
   * they agree, otherwise the offset within a shard of the first difference. The shards alone
   * cannot show which of them is wrong.
   */
  verify(slab: Slab, offset: number, stride: number, length: number): number {
    this.#check(slab, offset, stride, length);
    return this.#encoding.verify(slab, offset, stride, length);
  }

  /**
   * Writes the wanted shards, data or parity, from those that are present; other shards are neither
   * read nor written. In both masks bit i stands for shard i. When more than `data` are present,
   * data shards are read before parity, low numbers before high. Throws THEMIS_SHARDS_MISSING,
   * naming the missing, when fewer are. The plan for a pattern is made once and kept.
   */
  reconstruct(
    slab: Slab,
    offset: number,
    stride: number,
    length: number,
    present: bigint,
    wanted: bigint,
  ): void {
    this.#check(slab, offset, stride, length);
    const plan = this.#planFor(present, wanted);
    plan?.multiply(slab, offset, stride, length);
  }

  /** Frees the prepared plans. Later calls fail with THEMIS_CLOSED. Idempotent. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#encoding.close();
    this.#plans.clear();
  }

  /** Null when no shard is wanted. The previous call's pattern needs no cache lookup. */
  #planFor(present: bigint, wanted: bigint): PreparedProduct | null {
    if (present === this.#recent?.present && wanted === this.#recent.wanted) {
      return this.#recent.plan;
    }
    checkMasks(present, wanted, this.shards);
    if (wanted === 0n) return null;
    const key = (present << BigInt(limits.shardsMax)) | wanted;
    const plan = this.#plans.get(key, () => reconstruction(this.#code, present, wanted));
    this.#recent = { present, wanted, plan };
    return plan;
  }

  #check(slab: Slab, offset: number, stride: number, length: number): void {
    if (this.#closed) throw new ThemisError('THEMIS_CLOSED', 'The coder was closed. Make another.');
    checkStripe(slab, offset, stride, length, this.shards);
  }
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

function checkShape(data: number, parity: number): void {
  const { shardsMax } = limits;
  if (!isCount(data) || data < 1) refuse(`data ${String(data)} is not a count of shards, from 1.`);
  if (!isCount(parity) || parity < 1) {
    refuse(`parity ${String(parity)} is not a count of shards, from 1.`);
  }
  if (data + parity > shardsMax) {
    refuse(
      `${data} data and ${parity} parity shards are more than ${shardsMax}, the field's size.`,
    );
  }
}

function checkByteCount(name: string, value: number): void {
  if (!isCount(value)) refuse(`${name} ${String(value)} is not a count of bytes.`);
}

/** Shards 0 ... shards-1, each `length` bytes from offset + i x stride on, lie in the slab. */
function checkStripe(
  slab: Slab,
  offset: number,
  stride: number,
  length: number,
  shards: number,
): void {
  if (!(slab instanceof Slab)) refuse('slab is not a Slab.');
  if (slab.closed) refuse('The slab was closed. Pass one that is open.');
  checkByteCount('offset', offset);
  checkByteCount('stride', stride);
  checkByteCount('length', length);
  if (stride < length) {
    refuse(`Shards of ${length} bytes every ${stride} overlap. Pass a stride >= length.`);
  }
  if (offset + (shards - 1) * stride + length <= slab.byteLength) return;
  refuse(
    `${shards} shards of ${length} bytes every ${stride} from ${offset} on leave the ` +
      `${slab.byteLength} bytes of the slab.`,
  );
}

function checkBlocks(length: number, shards: number, block: number, results: Uint32Array): void {
  if (!Number.isSafeInteger(block) || block < 1) {
    refuse(`block ${String(block)} is not a count of bytes, from 1.`);
  }
  if (!(results instanceof Uint32Array)) refuse('results is not a Uint32Array.');
  const needed = shards * Math.ceil(length / block);
  if (results.length < needed) {
    refuse(`results has ${results.length} elements; ${needed} are needed, one for each block.`);
  }
}

function checkMask(name: string, mask: bigint, shards: number): void {
  if (typeof mask === 'bigint' && mask >= 0n && mask >> BigInt(shards) === 0n) return;
  refuse(`${name} ${String(mask)} is not a mask of ${shards} shards, a bigint.`);
}

/** Masks of shards, bit i for shard i. No wanted shard may be present. */
function checkMasks(present: bigint, wanted: bigint, shards: number): void {
  checkMask('present', present, shards);
  checkMask('wanted', wanted, shards);
  if ((present & wanted) !== 0n) {
    refuse('A shard that is wanted is also present. Leave out of `present` what is in doubt.');
  }
}
