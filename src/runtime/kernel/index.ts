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

export type { CacheCalls, LevelCalls } from './addon.js';
export { checkAddon } from './addon-check.js';
export { Coder } from './coder.js';
export type { CodingKernel } from './coding-kernel.js';
export { isAddonBroken } from './find-addon.js';
export {
  type FragmentReads,
  fragmentRowNumbers,
  LostShards,
  loadFragmentReads,
  writeFragmentRow,
  writeRebuild,
} from './fragment-reads.js';
export type { Kernel } from './kernel.js';
export { type LoadedKernel, loadKernel } from './load.js';
export {
  loadCacheCalls,
  loadDiscard,
  loadFileLock,
  loadFileSystem,
  loadLevelCalls,
} from './load-calls.js';
export { type LoadedCodingKernel, loadCodingKernel } from './load-coding.js';
export { portableKernel } from './portable.js';
export { type BlockFormat, type BlockSeal, checkSeal, sealBlock } from './sealed-block.js';
export { howToBuild } from './selection.js';
export { Slab, type SlabMemory } from './slab.js';
export { decompressInto, snappyDecompress } from './snappy.js';
