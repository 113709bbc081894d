/**
 * Chooses the coding kernel, once for each thread that asks, apart from the checksum kernel.
 * Tiers, best first:
 *
 *   addon/gfni512  addon/gfni256  addon/avx2  addon/ssse3  (x86-64)    addon/neon  (aarch64)
 *   wasm                                         WebAssembly with 128-bit vectors
 *   addon/scalar                                 the addon on any CPU
 *   portable                                     TypeScript
 *   naive                                        the oracle; only when forced
 *
 * The result says which kernel is active and why it is not a better one. A tier that fails its
 * self-test is refused. WebAssembly is tried only where the addon has no vectors or when it is
 * forced: it takes 10 GiB of address space.
 */
import { messageOf } from '../base/index.js';
import { addonCoding } from './addon-coding.js';
import type { CodingKernel } from './coding-kernel.js';
import { codingSelfTest } from './coding-self-test.js';
import { findAddon } from './find-addon.js';
import { naiveCoding } from './naive-coding.js';
import { portableCoding } from './portable-coding.js';
import {
  type Candidates,
  type Loaded,
  type LoadOptions,
  lacking,
  select,
  tested,
} from './selection.js';
import { wasmCoding, wasmCodingName } from './wasm-coding.js';

export type LoadedCodingKernel = Loaded<CodingKernel>;

/** The kernel in WebAssembly, or why this runtime has none. */
function wasm(): Candidates<CodingKernel> {
  let kernel: CodingKernel;
  try {
    kernel = wasmCoding();
  } catch (error) {
    return { kernels: [], obstacles: [`wasm cannot run (${messageOf(error)})`], faulty: true };
  }
  return tested([kernel], codingSelfTest);
}

const scalarName = 'addon/scalar';

/** Merges candidates, ranking the addon's scalar tier after WebAssembly. */
function joined(origins: readonly Candidates<CodingKernel>[]): Candidates<CodingKernel> {
  const kernels = origins.flatMap((origin) => origin.kernels);
  const isLast = ({ name }: CodingKernel): boolean => name === scalarName;
  return {
    kernels: [
      ...kernels.filter((kernel) => !isLast(kernel)),
      ...kernels.filter(isLast),
      portableCoding,
      naiveCoding,
    ],
    obstacles: origins.flatMap((origin) => origin.obstacles),
    faulty: origins.some((origin) => origin.faulty),
  };
}

/** A user may force a TypeScript tier because loading the addon crashes, so do not load it. */
function needsNoAddon(force: string): boolean {
  return [wasmCodingName, portableCoding.name, naiveCoding.name].includes(force);
}

/**
 * Loads the best coding kernel, or the forced one. Throws THEMIS_KERNEL_UNAVAILABLE when the
 * forced tier or the addon at the given path cannot run here, or when an addon fails in an
 * unknown way.
 */
export function loadCodingKernel(options: LoadOptions = {}): LoadedCodingKernel {
  const { addonPath, force } = options;
  if (force !== undefined && needsNoAddon(force)) {
    const origins = force === wasmCodingName ? [wasm()] : [];
    return select('coding kernel', joined(origins), options);
  }
  const { addon, obstacles, faulty } = findAddon(addonPath);
  const search = { kernels: [], obstacles, faulty };
  if (addon === null) return select('coding kernel', joined([search, wasm()]), options);
  const plain = { kernels: [], obstacles: lacking(addon.refusedCoders), faulty: false };
  const own = tested(addonCoding(addon), codingSelfTest);
  const hasVectors = own.kernels.some(({ name }) => name !== scalarName);
  const origins = [search, plain, own, ...(hasVectors ? [] : [wasm()])];
  return select('coding kernel', joined(origins), options);
}
