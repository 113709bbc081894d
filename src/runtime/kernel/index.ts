/**
 * kernel: arithmetic over bytes, checksums and Reed-Solomon coding. The only folder that loads the
 * addon.
 *
 * Invariants: every tier gives the same results and refuses the same calls with the same code; a
 * refused call has touched nothing; no tier runs before its self-test; loaders always report the
 * active tier and the reason for it.
 *
 * Checksums: kernel.ts is the interface, naive.ts the oracle, portable.ts the TypeScript and
 * addon.ts the C++ implementation; load.ts chooses. A new kernel is a method of Kernel, implemented
 * in these. sealed-block.ts frames small files with a checksum.
 *
 * Coding: coder.ts is the interface, over stripes in a slab (slab.ts). Tiers implement
 * coding-kernel.ts, naive-coding.ts is the oracle, and load-coding.ts chooses.
 *
 * May import: base, config, io, telemetry.
 */

export type { CacheCalls, LevelCalls } from './addon.ts';
export { checkAddon } from './addon-check.ts';
export { Coder } from './coder.ts';
export type { CodingKernel } from './coding-kernel.ts';
export { isAddonBroken } from './find-addon.ts';
export {
  type AddonPiece,
  type AddonSource,
  type FragmentReads,
  loadFragmentReads,
  shardMask,
} from './fragment-reads.ts';
export type { Kernel } from './kernel.ts';
export { type LoadedKernel, loadKernel } from './load.ts';
export {
  loadCacheCalls,
  loadDiscard,
  loadFileLock,
  loadFileSystem,
  loadLevelCalls,
} from './load-calls.ts';
export { type LoadedCodingKernel, loadCodingKernel } from './load-coding.ts';
export { portableKernel } from './portable.ts';
export { type BlockFormat, type BlockSeal, checkSeal, sealBlock } from './sealed-block.ts';
export { howToBuild } from './selection.ts';
export { Slab, type SlabMemory } from './slab.ts';
export { decompressInto, snappyDecompress } from './snappy.ts';
