/**
 * Reads of fragments by the addon, in libuv's thread pool. It reads directly into the target,
 * verifies the bytes there and reconstructs lost fragments. device/fragment.ts defines the format;
 * the addon parses it too, and accepts only fragments as this version writes them.
 */
import { limits } from '../config/index.ts';
import { type Addon, guarded } from './addon.ts';
import type { ShardProduct } from './coding-kernel.ts';
import { parityRows } from './coding-matrix.ts';
import { findAddon } from './find-addon.ts';
import { reconstruction } from './reconstruction.ts';

/** Numbers that describe a read; see FragmentRow. */
export const fragmentRowNumbers = 10;

export interface FragmentRow {
  /** As `open` returned it. */
  readonly volume: number;
  /** Offset of the fragment's header in the volume. */
  readonly offset: number;
  /** Index of the target buffer. */
  readonly target: number;
  /** Offset in the target buffer. */
  readonly at: number;
  /** Length of the fragment's data. */
  readonly bytes: number;
  readonly blockBytes: number;
  readonly blob: number;
  readonly stripe: number;
  readonly number: number;
  readonly digest: number;
}

export interface FragmentReads {
  /** A number for a file, which is opened with the first read. */
  open(path: string): number;
  /** Invalidates the number; running reads continue. */
  close(volume: number): void;
  /**
   * Reads whole fragments, described by fragmentRowNumbers numbers each, then reconstructs lost
   * ones (see writeRebuild). Calls `done` later with the rows that were unreadable or did not
   * match; their targets, and anything reconstructed from them, are undefined. The targets must not
   * be used until then.
   */
  read(
    rows: Float64Array,
    rebuilds: Float64Array,
    clusterId: Uint8Array,
    targets: readonly Uint8Array[],
    done: (failed: readonly number[]) => void,
  ): void;
}

export function writeFragmentRow(rows: Float64Array, index: number, row: FragmentRow): void {
  let at = index * fragmentRowNumbers;
  rows[at++] = row.volume;
  rows[at++] = row.offset;
  rows[at++] = row.target;
  rows[at++] = row.at;
  rows[at++] = row.bytes;
  rows[at++] = row.blockBytes;
  rows[at++] = row.blob;
  rows[at++] = row.stripe;
  rows[at++] = row.number;
  rows[at++] = row.digest;
}

/** Appends a rebuild: the product's sources are rows, its targets lie in one of the targets. */
export function writeRebuild(
  rebuilds: number[],
  { coefficients, sources, targets }: ShardProduct,
  firstRow: number,
  target: number,
  placeOf: (shard: number) => number,
): void {
  rebuilds.push(firstRow, sources.length, targets.length, target);
  for (const shard of targets) rebuilds.push(placeOf(shard));
  for (const coefficient of coefficients) rebuilds.push(coefficient);
}

/** Products that reconstruct lost data shards, with a cache of recent patterns. */
export class LostShards {
  readonly #products = new Map<string, ShardProduct>();

  /** Throws THEMIS_SHARDS_MISSING when fewer than `data` are present. */
  product(data: number, parity: number, present: bigint): ShardProduct {
    const key = `${data} ${parity} ${present}`;
    let known = this.#products.get(key);
    if (known === undefined) {
      if (this.#products.size >= limits.codingPlansMax) this.#products.clear();
      const rows = parityRows(data, parity);
      const wanted = ((1n << BigInt(data)) - 1n) & ~present;
      known = reconstruction({ data, parity, rows }, present, wanted);
      this.#products.set(key, known);
    }
    return known;
  }
}

/** Null unless the addon is there, can do this, and its best tiers are the ones in use. */
export function loadFragmentReads(kernelName: string, coderName: string): FragmentReads | null {
  if (!kernelName.startsWith(prefix) || !coderName.startsWith(prefix)) return null;
  const { addon } = findAddon(undefined);
  return addon === null ? null : fragmentReads(addon, kernelName, coderName);
}

const prefix = 'addon/';

/** The same with a given addon. */
export function fragmentReads(
  addon: Addon,
  kernelName: string,
  coderName: string,
): FragmentReads | null {
  const { volumeOpen, volumeClose, fragmentsRead, kernels, coders } = addon;
  // Direct reads use the addon's best tiers, so they are off if another tier is in use.
  const isBest =
    kernelName === `${prefix}${kernels[0]?.name}` && coderName === `${prefix}${coders[0]?.name}`;
  if (!isBest || !volumeOpen || !volumeClose || !fragmentsRead) return null;
  return {
    open: guarded(volumeOpen),
    close: guarded(volumeClose),
    read: guarded(fragmentsRead),
  };
}
