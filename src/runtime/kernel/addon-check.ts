/** Before a store opens: refuses a broken addon, and warns if there is none. */
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import { warnOnce } from '../base/index.ts';
import { findStoreAddon } from './find-addon.ts';
import { needsNoAddon } from './load.ts';
import { howToBuild } from './selection.ts';

const code = 'THEMIS_ADDON_MISSING';

/** 1 after the first check. Threads inherit this word from a parent that has loaded Themis. */
const checked =
  (getEnvironmentData(code) as Int32Array | undefined) ?? new Int32Array(new SharedArrayBuffer(4));
setEnvironmentData(code, checked);

/**
 * Warns once in a process. `force` is the option `kernel`: a user who forces a tier of TypeScript
 * has chosen to run without the addon. Throws as `findStoreAddon`.
 */
export function checkAddon(force: string | undefined): void {
  if (needsNoAddon(force)) return;
  const { addon, obstacles } = findStoreAddon();
  if (Atomics.exchange(checked, 0, 1) === 1) return;
  // A forced tier of a missing addon fails the open, and that error has the advice.
  if (addon !== null || force !== undefined) return;
  const message =
    'Themis runs without its addon, so it is slower and detects less disk damage. To get the ' +
    `addon, ${howToBuild()}. To run without it on purpose, set the option kernel: 'portable'.`;
  warnOnce(code, message, obstacles.join('; '));
}
