/** Loaders of the addon's calls that are no arithmetic: LevelDB, file locks, quotas, memory. */

import { type FileLockCall, type FileSystem, nodeFileSystem } from '../io/index.ts';
import type { Addon, CacheCalls, LevelCalls } from './addon.ts';
import { findAddon, findStoreAddon } from './find-addon.ts';
import { needsNoAddon } from './load.ts';

/** Null without an addon, or if `force` names a kernel that must not load it. */
function addonFor(force: string | undefined): Addon | null {
  return needsNoAddon(force) ? null : findAddon(undefined).addon;
}

/** Null without them. Throws THEMIS_KERNEL_UNAVAILABLE for an addon that does not load. */
export function loadLevelCalls(force: string | undefined): LevelCalls | null {
  if (needsNoAddon(force)) return null;
  return findStoreAddon().addon?.level ?? null;
}

export function loadFileLock(force: string | undefined): FileLockCall | null {
  return addonFor(force)?.fileLock ?? null;
}

/** Without the addon, the file system lacks quotas, `allocate` and `writeTogether`. */
export function loadFileSystem(force: string | undefined): FileSystem {
  const { subvolume, userQuotas, allocate, makeSparse, writeFiles } = addonFor(force) ?? {};
  const hasCalls = subvolume !== undefined && userQuotas !== undefined;
  const quotas = hasCalls ? { subvolume, userQuotas } : null;
  return nodeFileSystem(quotas, allocate, makeSparse, writeFiles);
}

/** Returns a function that frees the pages of a view, and leaves its contents undefined. */
export function loadDiscard(force: string | undefined): (bytes: Uint8Array) => void {
  return addonFor(force)?.discard ?? (() => undefined);
}

export function loadCacheCalls(force: string | undefined): CacheCalls | undefined {
  return addonFor(force) ?? undefined;
}
