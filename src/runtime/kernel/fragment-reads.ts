/**
 * Reads of pieces by the addon, directly into their targets. device/fragment.ts defines the format;
 * the addon parses it too, and accepts only fragments as this version writes them.
 */
import { limits } from '../config/index.ts';
import { unlessRefused } from '../io/index.ts';
import { type Addon, guarded } from './addon.ts';
import { parityRows } from './coding-matrix.ts';
import { findAddon } from './find-addon.ts';
import { reconstruction } from './reconstruction.ts';

export interface AddonSource {
  readonly number: number;
  readonly digest: number;
  /** The volume file, and the offset of the fragment's header in it. */
  readonly path: string;
  readonly offset: number;
}

/** Bytes [from, to) of the concatenated data fragments of a stripe. */
export interface AddonPiece {
  readonly blob: number;
  readonly stripe: number;
  readonly data: number;
  readonly parity: number;
  readonly blockBytes: number;
  readonly fragmentBytes: number;
  readonly from: number;
  readonly to: number;
  /** The fragments that hold the range; if any is lost, `data` fragments. In ascending order. */
  readonly sources: readonly AddonSource[];
  /** The fragments of the range that are computed from the sources. */
  readonly lost: readonly number[];
  /** For a compressed value: the range's frames, their decompressed length, and the first byte. */
  readonly span: { frames: Uint32Array; length: number; from: number } | null;
}

/** A piece is read if all its sources match their digests. Otherwise its target is undefined. */
export interface FragmentReads {
  /** Reads in this thread; false also if that would wait for a disk. */
  readCached(piece: AddonPiece, target: Uint8Array): boolean;
  /** Reads in libuv's thread pool, which writes to the targets until the promise settles. */
  read(pieces: readonly AddonPiece[], targets: readonly Uint8Array[]): Promise<boolean[]>;
  /** Closes the open files once running reads have ended. */
  close(): void;
}

type ReadCalls = Required<Pick<Addon, 'volumeOpen' | 'volumeClose' | 'fragmentsRead'>>;

class AddonFragmentReads implements FragmentReads {
  readonly #calls: ReadCalls;
  readonly #clusterId: Uint8Array;
  /** The addon's handles by path, least recently used first. */
  readonly #volumes = new Map<string, number>();
  /** Coefficients by pattern of loss. */
  readonly #products = new Map<string, Uint8Array>();

  constructor(calls: ReadCalls, clusterId: Uint8Array) {
    this.#calls = calls;
    this.#clusterId = clusterId;
  }

  readCached(piece: AddonPiece, target: Uint8Array): boolean {
    return this.#call([piece], [target]) === true;
  }

  async read(pieces: readonly AddonPiece[], targets: readonly Uint8Array[]): Promise<boolean[]> {
    const { promise, resolve } = Promise.withResolvers<boolean[]>();
    if (this.#call(pieces, targets, resolve) === false) return pieces.map(() => false);
    const areRead = await promise;
    // A path may name another file by now.
    const failed = pieces.filter((_, at) => !areRead[at]);
    for (const { path } of failed.flatMap(({ sources }) => sources)) this.#closeVolume(path);
    return areRead;
  }

  close(): void {
    for (const path of this.#volumes.keys()) this.#closeVolume(path);
  }

  /** False also when the addon's table of files, which all stores of a thread share, is full. */
  #call(
    pieces: readonly AddonPiece[],
    targets: readonly Uint8Array[],
    done?: (areRead: boolean[]) => void,
  ): boolean | undefined {
    const numbers: number[] = [];
    const result =
      pieces.every((piece) => this.#writePiece(numbers, piece)) &&
      this.#calls.fragmentsRead(new Float64Array(numbers), this.#clusterId, targets, done);
    // Only after the call, which may need more files than stay open.
    for (const oldest of this.#volumes.keys()) {
      if (this.#volumes.size <= limits.addonVolumesMax) break;
      this.#closeVolume(oldest);
    }
    return result;
  }

  /** `take_piece` in native/binding/fragment_reads.cc reads these numbers. */
  #writePiece(numbers: number[], piece: AddonPiece): boolean {
    const { blob, stripe, blockBytes, fragmentBytes, from, to, sources, lost, span } = piece;
    numbers.push(blob, stripe, blockBytes, fragmentBytes, from, to);
    numbers.push(span?.from ?? 0, span?.length ?? 0, sources.length);
    for (const { path, offset, number, digest } of sources) {
      const volume = this.#volume(path);
      if (volume === null) return false;
      numbers.push(volume, offset, number, digest);
    }
    numbers.push(span?.frames.length ?? 0, ...(span?.frames ?? []), lost.length);
    if (lost.length > 0) numbers.push(...lost, ...this.#coefficients(piece));
    return true;
  }

  #coefficients({ data, parity, sources, lost }: AddonPiece): Uint8Array {
    const present = sources.map(({ number }) => number);
    if (this.#products.size >= limits.codingPlansMax) this.#products.clear();
    return this.#products.getOrInsertComputed(`${parity} ${present} ${lost}`, () => {
      const code = { data, parity, rows: parityRows(data, parity) };
      return reconstruction(code, shardMask(present), shardMask(lost)).coefficients;
    });
  }

  #volume(path: string): number | null {
    const open = () => this.#calls.volumeOpen(path);
    const volume = this.#volumes.get(path) ?? unlessRefused(open, 'THEMIS_KERNEL_ARGUMENT');
    this.#volumes.delete(path);
    if (volume !== null) this.#volumes.set(path, volume);
    return volume;
  }

  #closeVolume(path: string): void {
    const volume = this.#volumes.get(path);
    this.#volumes.delete(path);
    if (volume !== undefined) this.#calls.volumeClose(volume);
  }
}

/** Bit i stands for shard i. */
export function shardMask(shards: readonly number[]): bigint {
  return shards.reduce((mask, shard) => mask | (1n << BigInt(shard)), 0n);
}

/** Null unless the addon has these calls, and its best tiers, which they use, are the named ones. */
export function loadFragmentReads(
  kernelName: string,
  coderName: string,
  clusterId: Uint8Array,
): FragmentReads | null {
  const addon = kernelName.startsWith('addon/') ? findAddon(undefined).addon : null;
  if (addon === null) return null;
  const { volumeOpen, volumeClose, fragmentsRead, kernels, coders } = addon;
  const isBest =
    kernelName === `addon/${kernels[0]?.name}` && coderName === `addon/${coders[0]?.name}`;
  if (!isBest || !volumeOpen || !volumeClose || !fragmentsRead) return null;
  const calls = { volumeOpen, volumeClose, fragmentsRead: guarded(fragmentsRead) };
  return new AddonFragmentReads(calls, clusterId);
}
