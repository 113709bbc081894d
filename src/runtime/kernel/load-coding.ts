/**
 * Chooses the coding kernel, once for each thread that asks, apart from the checksum kernel.
 * Tiers, best first:
 *
 *   addon/auto                                   the winner of a trial among the next line
 *   addon/gfni512  addon/gfni256  addon/avx512  addon/avx2  addon/ssse3  addon/neon
 *   wasm                                         WebAssembly with 128-bit vectors
 *   addon/scalar                                 the addon on any CPU
 *   portable                                     TypeScript
 *   naive                                        the oracle; only when forced
 *
 * The result says which kernel is active and why it is not a better one. A tier that fails its
 * self-test is refused. WebAssembly is tried only where the addon has no vectors or when it is
 * forced: it takes 10 GiB of address space.
 */
import { messageOf } from '../base/index.ts';
import { addonCoding } from './addon-coding.ts';
import type { CodingKernel } from './coding-kernel.ts';
import { codingSelfTest } from './coding-self-test.ts';
import { findAddon } from './find-addon.ts';
import { naiveCoding } from './naive-coding.ts';
import { portableCoding } from './portable-coding.ts';
import {
  type Candidates,
  type Loaded,
  type LoadOptions,
  lacking,
  select,
  tested,
} from './selection.ts';
import { wasmCoding, wasmCodingName } from './wasm-coding.ts';

export type LoadedCodingKernel = Loaded<CodingKernel>;

/** The kernel in WebAssembly, or why this runtime has none. */
function wasm(): Candidates<CodingKernel> {
  let kernel: CodingKernel;
  try {
    kernel = wasmCoding();
  } catch (error) {
    return { kernels: [], obstacles: [`wasm cannot run (${messageOf(error)})`] };
  }
  return tested([kernel], codingSelfTest);
}

const hasVectors = ({ name }: CodingKernel): boolean => name !== 'addon/scalar';

/**
 * Loads the best coding kernel, or the forced one. Throws THEMIS_KERNEL_UNAVAILABLE when the
 * forced tier or the addon at the given path cannot run here, or when an addon fails in an
 * unknown way.
 */
export function loadCodingKernel(options: LoadOptions = {}): LoadedCodingKernel {
  const origins = originsFor(options);
  const found = origins.flatMap((origin) => origin.kernels);
  // The addon's scalar tier ranks after WebAssembly.
  const ranked = [...found.filter(hasVectors), ...found.filter((one) => !hasVectors(one))];
  const kernels = [...ranked, portableCoding, naiveCoding];
  const obstacles = origins.flatMap((origin) => origin.obstacles);
  return select('coding kernel', { kernels, obstacles }, options.force);
}

function originsFor({ addonPath, force }: LoadOptions): Candidates<CodingKernel>[] {
  // A user may force a TypeScript tier because loading the addon crashes, so do not load it.
  if (force === portableCoding.name || force === naiveCoding.name) return [];
  if (force === wasmCodingName) return [wasm()];
  const { addon, obstacles } = findAddon(addonPath);
  const search = { kernels: [], obstacles: [...obstacles, ...lacking(addon?.refusedCoders ?? [])] };
  const own = tested(addon === null ? [] : addonCoding(addon), codingSelfTest);
  return own.kernels.some(hasVectors) ? [search, own] : [search, own, wasm()];
}
