/**
 * The map that a store is compared with. It holds only a version for each key, 4 bytes, and derives
 * keys and values from numbers. Keys sort as their numbers do.
 */
import { seededRandom } from '../../src/runtime/io/time/random-seeded.ts';

/** By the number of the key: the write that set its value, counted from 1; 0 for no value. */
export type Versions = Uint32Array;

/** A write of one key. Version 0 deletes it. */
export type Change = readonly [index: number, version: number];

const poolBytes = 1 << 20;
/** Longer than a plain store keeps in its log, so that the value goes to the devices. */
const largeBytes = 70_000;
const largeOneIn = 10_000;

/** Values are cut from this text. Snappy shortens it by about a quarter. */
const pool = (() => {
  const bytes = Buffer.alloc(poolBytes);
  seededRandom(0).stream('values').fill(bytes);
  for (let at = 0; at < poolBytes; at += 256) bytes.fill(0, at, at + 64);
  return bytes.toString('base64');
})();

/** The finalizer of MurmurHash3. */
function mix(number: number): number {
  const first = Math.imul(number ^ (number >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return (second ^ (second >>> 16)) >>> 0;
}

/** A bound that is no key: it sorts between the key of this number and the key before. */
export function boundBefore(index: number): string {
  return `k${String(index).padStart(8, '0')}`;
}

export function keyAt(index: number): string {
  return `${boundBefore(index)}/${pool.slice(100, 100 + (mix(index) % 16))}`;
}

/** Begins with the key's number and the version, so that a wrong value shows where it is from. */
export function valueAt(index: number, version: number, meanBytes: number): string {
  const hash = mix(mix(index) + version);
  // Of 16 values, 4 are a few bytes long, 11 up to 1.5 times the mean, and 1 up to 16 times.
  const kind = hash % 16;
  const bytesMax = kind < 4 ? 8 : kind < 15 ? 1.5 * meanBytes : 16 * meanBytes;
  const bytes = hash % largeOneIn === 0 ? largeBytes : Math.floor((hash / 2 ** 32) * bytesMax);
  const start = mix(hash) % poolBytes;
  return `${index}@${version} ${pool.slice(start, start + bytes)}`;
}
