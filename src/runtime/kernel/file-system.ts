/** The machine's file system, with free space limited by the quotas that the addon reads. */
import { type FileSystem, nodeFileSystem } from '../io/index.js';
import { findAddon } from './find-addon.js';
import { needsNoAddon } from './load.js';

/** Ignores quotas without an addon, or if `force` names a kernel that does not load it. */
export function loadFileSystem(force: string | undefined): FileSystem {
  if (force !== undefined && needsNoAddon(force)) return nodeFileSystem();
  const { subvolume, userQuotas } = findAddon(undefined).addon ?? {};
  const hasCalls = subvolume !== undefined && userQuotas !== undefined;
  return nodeFileSystem(hasCalls ? { subvolume, userQuotas } : null);
}
