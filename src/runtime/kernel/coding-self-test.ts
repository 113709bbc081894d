/**
 * The self-test that a coding kernel must pass before use: parity digests that other
 * implementations confirm, reconstructions, and each kind of call. Otherwise a faulty coder would
 * go unnoticed until data is lost.
 */
import { Coder } from './coder.ts';
import type { CodingKernel } from './coding-kernel.ts';
import { portableKernel } from './portable.ts';
import { Slab } from './slab.ts';

interface Known {
  readonly data: number;
  readonly parity: number;
  /** Bytes in a shard. */
  readonly length: number;
  /** CRC32C of each parity shard, as klauspost/reedsolomon and ISA-L give it. */
  readonly parityCrcs: readonly number[];
}

/** The data are the low bytes of a xorshift32 stream: see fill. */
const known: readonly Known[] = [
  { data: 3, parity: 2, length: 7, parityCrcs: [0xbec6288b, 0xc93f2195] },
  { data: 4, parity: 2, length: 1000, parityCrcs: [0x1a362f5e, 0x0f988f2e] },
  {
    data: 29,
    parity: 5,
    length: 333,
    parityCrcs: [0x32ff0cdc, 0x8a1aa1bf, 0x728b2154, 0x3ebdc9b9, 0xdee89d8b],
  },
  { data: 17, parity: 3, length: 1048, parityCrcs: [0x3f77e413, 0x1375867d, 0xea2d876c] },
];

function fill(bytes: Uint8Array): void {
  let state = 0x9e3779b9;
  for (let i = 0; i < bytes.length; i++) {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    bytes[i] = state;
  }
}

/** A deliberately unaligned start for the stripe. */
const offset = 3;

/** A stripe whose data shards are filled. */
interface Stripe {
  readonly slab: Slab;
  readonly coder: Coder;
  readonly length: number;
  /** The correct data and parity. */
  readonly expected: Uint8Array;
}

function shardOf({ slab, length }: Stripe, shard: number): Uint8Array {
  const start = offset + shard * length;
  return slab.bytes.subarray(start, start + length);
}

function isRight(stripe: Stripe, shard: number): boolean {
  const { expected, length } = stripe;
  const right = expected.subarray(shard * length, (shard + 1) * length);
  return Buffer.compare(shardOf(stripe, shard), right) === 0;
}

/** Erases as many shards as there is parity, from `first` on; true if all are reconstructed. */
function recovers(stripe: Stripe, first: number): boolean {
  const { slab, coder, length } = stripe;
  const lost = Array.from({ length: coder.parity }, (_, i) => (first + i) % coder.shards);
  let wanted = 0n;
  for (const shard of lost) {
    shardOf(stripe, shard).fill(0xa5);
    wanted |= 1n << BigInt(shard);
  }
  const present = ((1n << BigInt(coder.shards)) - 1n) ^ wanted;
  coder.reconstruct(slab, offset, length, length, present, wanted);
  return lost.every((shard) => isRight(stripe, shard));
}

/** Changes a byte in the middle of a parity shard and checks that `verify` locates it. */
function findsChange(stripe: Stripe): boolean {
  const { slab, coder, length } = stripe;
  const at = length >>> 1;
  const shard = shardOf(stripe, coder.shards - 1);
  if (coder.verify(slab, offset, length, length) !== -1) return false;
  shard[at] = (shard[at] as number) ^ 0x10;
  const found = coder.verify(slab, offset, length, length);
  shard[at] = (shard[at] as number) ^ 0x10;
  return found === at;
}

/** Runs one known-answer test; returns the failure, or null. */
function failureOf(kernel: CodingKernel, slab: Slab, entry: Known): string | null {
  const { data, parity, length, parityCrcs } = entry;
  const coder = new Coder({ data, parity }, kernel);
  try {
    const stripeBytes = slab.bytes.subarray(offset, offset + coder.shards * length);
    stripeBytes.fill(0xa5);
    fill(stripeBytes.subarray(0, data * length));
    const blocks = Math.ceil(length / 100);
    const results = new Uint32Array(coder.shards * blocks);
    coder.encode(slab, offset, length, length);
    const expected = Uint8Array.from(stripeBytes);
    const stripe: Stripe = { slab, coder, length, expected };
    for (const [i, crc] of parityCrcs.entries()) {
      const shard = shardOf(stripe, data + i);
      if (portableKernel.crc32c(shard, 0, length, 0) !== crc) return `parity ${i} is wrong`;
    }
    stripeBytes.fill(0xa5, data * length);
    coder.encodeWithChecksums(slab, offset, length, length, 100, results);
    if (Buffer.compare(stripeBytes, expected) !== 0) return 'parity with checksums is wrong';
    for (const [i, crc] of results.entries()) {
      const start = (i % blocks) * 100;
      const block = Math.min(100, length - start);
      const shard = shardOf(stripe, Math.floor(i / blocks));
      if (portableKernel.crc32c(shard, start, block, 0) !== crc) return `checksum ${i} is wrong`;
    }
    if (!recovers(stripe, 0)) return 'lost data comes back wrong';
    if (!recovers(stripe, data - 1)) return 'lost data and parity come back wrong';
    return findsChange(stripe) ? null : 'verification is wrong';
  } finally {
    coder.close();
  }
}

/** Null if the kernel passes, otherwise a description of the failure. */
export function codingSelfTest(kernel: CodingKernel): string | null {
  const bytes = known.map(({ data, parity, length }) => (data + parity) * length);
  const slab = Slab.allocate(offset + Math.max(...bytes));
  try {
    for (const entry of known) {
      const failure = failureOf(kernel, slab, entry);
      if (failure !== null) return `${entry.data}+${entry.parity}: ${failure}`;
    }
    return null;
  } finally {
    slab.close();
  }
}
