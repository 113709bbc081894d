/** The machine's file system, with free space limited by the quotas that the addon reads. */
import { type FileSystem, nodeFileSystem } from '../io/index.js';
import { findAddon } from './find-addon.js';
import { needsNoAddon } from './load.js';

/** Lacks quotas and `allocate` without an addon, or if the kernel `force` does not load it. */
export function loadFileSystem(force: string | undefined): FileSystem {
  if (force !== undefined && needsNoAddon(force)) return nodeFileSystem();
  const { subvolume, userQuotas, allocate } = findAddon(undefined).addon ?? {};
  const hasCalls = subvolume !== undefined && userQuotas !== undefined;
  return nodeFileSystem(hasCalls ? { subvolume, userQuotas } : null, allocate);
}
