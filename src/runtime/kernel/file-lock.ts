/** The addon's lock on open files; io/file-lock.ts has the contract. */
import type { FileLockCall } from '../io/index.js';
import { findAddon } from './find-addon.js';
import { needsNoAddon } from './load.js';

/** Null where there is no such call, or `force` names a kernel that does not load the addon. */
export function loadFileLock(force: string | undefined): FileLockCall | null {
  if (force !== undefined && needsNoAddon(force)) return null;
  return findAddon(undefined).addon?.fileLock ?? null;
}
