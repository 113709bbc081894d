/** The addon's call that returns memory to the system. */
import { findAddon } from './find-addon.js';
import { needsNoAddon } from './load.js';

/**
 * The function frees the pages of a view and leaves its contents undefined. It does nothing without
 * an addon, or if `force` names a kernel that does not load it.
 */
export function loadDiscard(force: string | undefined): (bytes: Uint8Array) => void {
  const isPortable = force !== undefined && needsNoAddon(force);
  return (isPortable ? undefined : findAddon(undefined).addon?.discard) ?? (() => undefined);
}
