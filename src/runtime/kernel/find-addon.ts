/**
 * Finds the addon: at the path in the options (and then nowhere else), in build/Release, where `npm
 * ci` puts it in a checkout, or in the package's prebuilds/. A file that is missing or cannot be
 * loaded is skipped and reported.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { codeOf, messageOf, ThemisError } from '../base/index.ts';
import { packageFolder } from '../io/index.ts';
import { type Addon, isAddon } from './addon.ts';
import { unavailable } from './selection.ts';

const load = createRequire(import.meta.url);

function standardPaths(): string[] {
  const folders = ['build/Release', `prebuilds/${process.platform}-${process.arch}`];
  return folders.map((folder) => join(packageFolder, folder, 'themis.node'));
}

type AddonLoad =
  | { readonly kind: 'loaded'; readonly addon: Addon }
  | { readonly kind: 'absent'; readonly why: string }
  | { readonly kind: 'broken'; readonly why: string };

function attempt(path: string): AddonLoad {
  let loaded: unknown;
  try {
    loaded = load(path);
  } catch (error) {
    const code = codeOf(error);
    if (code === 'MODULE_NOT_FOUND') return { kind: 'absent', why: `${path} does not exist` };
    if (code === 'ERR_DLOPEN_FAILED' || code === 'ERR_DLOPEN_DISABLED') {
      return { kind: 'broken', why: `${path} does not load (${messageOf(error)})` };
    }
    throw unavailable(`${path} failed while it was loaded: ${messageOf(error)}.`, error);
  }
  if (isAddon(loaded)) return { kind: 'loaded', addon: loaded };
  return { kind: 'broken', why: `${path} is not the addon of this version` };
}

export interface FoundAddon {
  /** Null: there is none that loads, and the obstacles say why. */
  readonly addon: Addon | null;
  /** Candidates skipped because of a fault, or all candidates if none was found. */
  readonly obstacles: readonly string[];
  /** The reasons of the files that exist and do not load. */
  readonly faults: readonly string[];
}

/** The best addon there is. Throws THEMIS_KERNEL_UNAVAILABLE when the one at a given path fails. */
export function findAddon(addonPath: string | undefined): FoundAddon {
  const obstacles: string[] = [];
  const faults: string[] = [];
  for (const path of addonPath === undefined ? standardPaths() : [addonPath]) {
    const result = attempt(path);
    if (result.kind === 'loaded') {
      return { addon: result.addon, obstacles: faults.length > 0 ? obstacles : [], faults };
    }
    obstacles.push(result.why);
    if (result.kind === 'broken') faults.push(result.why);
  }
  if (addonPath !== undefined) throw unavailable(`${obstacles.join('; ')}.`);
  return { addon: null, obstacles, faults };
}

/** Whether the package has an addon for this platform, and none that loads. */
export function isAddonBroken({ addon, faults } = findAddon(undefined)): boolean {
  return addon === null && faults.length > 0;
}

/**
 * The addon for a store with files, which detects less damage without it. Throws
 * THEMIS_KERNEL_UNAVAILABLE if the package has an addon for this platform that does not load.
 */
export function findStoreAddon(): FoundAddon {
  const found = findAddon(undefined);
  if (!isAddonBroken(found)) return found;
  const message =
    `The installation of Themis is broken: ${found.faults.join('; ')}. Install it again on this ` +
    "machine. To run without the addon, which is slower and detects less disk damage, set kernel: 'portable'.";
  throw new ThemisError('THEMIS_KERNEL_UNAVAILABLE', message);
}
