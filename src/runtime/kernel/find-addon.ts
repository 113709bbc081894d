/**
 * Finds the addon: at the path in the options (and then nowhere else), in build/Release, where `npm
 * ci` puts it in a checkout, or in the package's prebuilds/. A file that is missing or cannot be
 * loaded is skipped and reported.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { codeOf, messageOf } from '../base/index.js';
import { packageFolder } from '../io/index.js';
import { type Addon, isAddon } from './addon.js';
import { unavailable } from './selection.js';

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
}

/** The best addon there is. Throws THEMIS_KERNEL_UNAVAILABLE when the one at a given path fails. */
export function findAddon(addonPath: string | undefined): FoundAddon {
  const obstacles: string[] = [];
  let faulty = false;
  for (const path of addonPath === undefined ? standardPaths() : [addonPath]) {
    const result = attempt(path);
    if (result.kind === 'loaded')
      return { addon: result.addon, obstacles: faulty ? obstacles : [] };
    obstacles.push(result.why);
    if (result.kind === 'broken') faulty = true;
  }
  if (addonPath !== undefined) throw unavailable(`${obstacles.join('; ')}.`);
  return { addon: null, obstacles };
}
