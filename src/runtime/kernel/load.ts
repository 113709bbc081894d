/**
 * Chooses the checksum kernel, once for each thread that asks. Tiers, best first:
 *
 *   addon/vpclmulqdq  addon/sse42  (x86-64)      addon/neon  (aarch64)
 *   addon/scalar                                 the addon on any CPU
 *   portable                                     TypeScript; where there is no addon
 *   naive                                        the oracle; only when forced
 *
 * The result says which kernel is active and why it is not a better one. A tier that fails its
 * self-test is refused.
 */
import { type Addon, addonKernel } from './addon.ts';
import { findAddon } from './find-addon.ts';
import type { Kernel } from './kernel.ts';
import { naiveKernel } from './naive.ts';
import { portableKernel } from './portable.ts';
import {
  type Candidates,
  type Loaded,
  type LoadOptions,
  lacking,
  select,
  tested,
} from './selection.ts';
import { selfTest } from './self-test.ts';

export type LoadedKernel = Loaded<Kernel>;

/** Results of the self-test: every store that is opened asks for a kernel. */
const results = new WeakMap<Addon, Candidates<Kernel>>();

/** The addon's kernels that passed their self-test. */
function testedOnce(addon: Addon): Candidates<Kernel> {
  // The tier itself is tested: as a Kernel it leaves short ranges to TypeScript.
  const failureOf = (_: Kernel, at: number) => selfTest(addon.kernels[at] as Kernel);
  const kernels = addon.kernels.map((tier) => addonKernel(tier, addon.snappy));
  const result = results.getOrInsertComputed(addon, () => tested(kernels, failureOf));
  return { ...result, obstacles: [...lacking(addon.refused), ...result.obstacles] };
}

/** A user may force a TypeScript tier because loading the addon crashes, so do not load it. */
export function needsNoAddon(force: string | undefined): boolean {
  return force === portableKernel.name || force === naiveKernel.name;
}

/**
 * Loads the best kernel, or the forced one. Throws THEMIS_KERNEL_UNAVAILABLE when the forced tier
 * or the addon at the given path cannot run here, or when an addon fails in an unknown way.
 */
export function loadKernel({ addonPath, force }: LoadOptions = {}): LoadedKernel {
  const { addon, obstacles } = needsNoAddon(force)
    ? { addon: null, obstacles: [] }
    : findAddon(addonPath);
  const found = addon === null ? null : testedOnce(addon);
  const candidates = {
    kernels: [...(found?.kernels ?? []), portableKernel, naiveKernel],
    obstacles: [...obstacles, ...(found?.obstacles ?? [])],
  };
  return select('kernel', candidates, force);
}
