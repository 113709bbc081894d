/** The addon's LevelDB; addon.ts has the contract. */
import type { LevelCalls } from './addon.js';
import { findAddon } from './find-addon.js';
import { needsNoAddon } from './load.js';

/** Null where the addon has none, or `force` names a kernel that does not load the addon. */
export function loadLevelCalls(force: string | undefined): LevelCalls | null {
  if (force !== undefined && needsNoAddon(force)) return null;
  return findAddon(undefined).addon?.level ?? null;
}
