/**
 * The checks of a Coder's arguments, once for all tiers, so that all refuse the same calls with
 * the same words before anything is read or written. (The addon checks again by itself.)
 */
import { limits } from '../config/index.js';
import { refuse, Slab } from './slab.js';

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

export function checkShape(data: number, parity: number): void {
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
export function checkStripe(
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

export function checkStores(stores: string): void {
  if (stores !== 'cached' && stores !== 'streaming') {
    refuse(`stores ${String(stores)} is neither cached nor streaming.`);
  }
}

export function checkBlocks(
  length: number,
  shards: number,
  block: number,
  results: Uint32Array,
): void {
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
export function checkMasks(present: bigint, wanted: bigint, shards: number): void {
  checkMask('present', present, shards);
  checkMask('wanted', wanted, shards);
  if ((present & wanted) !== 0n) {
    refuse('A shard that is wanted is also present. Leave out of `present` what is in doubt.');
  }
}
