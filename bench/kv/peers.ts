/**
 * Finds the contestants by name. A peer is loaded from bench/peers when it is asked for; one that
 * is not installed is skipped with a line that says how to install it.
 */
import fs from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { codeOf, messageOf, ThemisError } from '../../src/runtime/base/index.ts';
import { packageFolder } from '../../src/runtime/io/index.ts';
import type { LoadedPeer, PeerModule } from './peer.ts';
import { archivingName, inlineName, loadThemis, themisName } from './themis.ts';

export { themisName } from './themis.ts';

/** Peers that `--peers all` stands for, in the order of the report. */
export const peerNames = [
  'classic-level',
  'classic-level-group',
  'lmdb',
  'better-sqlite3',
  'better-sqlite3-group',
  'rocksdb-js',
] as const;

/** The npm packages of those peers. */
export function packagesOf(names: readonly string[]): string[] {
  return names.map((name) => (name === 'rocksdb-js' ? '@harperfast/rocksdb-js' : name));
}

/** Peers with other than their default settings; they run when they are named. */
const tunedPeerNames = ['lmdb-blocking', 'better-sqlite3-tuned'];

/** Loads a contestant; throws only when the name is none of them. `folder` is where peers are. */
export async function loadPeer(
  name: string,
  folder = path.join(packageFolder, 'bench', 'peers'),
): Promise<LoadedPeer> {
  const own = [themisName, archivingName, inlineName];
  if (own.includes(name)) return loadThemis(name);
  const names = [...own, ...peerNames, ...tunedPeerNames];
  if (!names.includes(name)) {
    const known = names.join(', ');
    throw new ThemisError('THEMIS_USAGE', `No peer is called ${name}; choose among ${known}`);
  }
  const file = path.join(folder, `${name}.mjs`);
  if (!fs.existsSync(file)) return skipped(name, `${file} does not exist`);
  try {
    const module: unknown = await import(pathToFileURL(file).href);
    if (!isPeerModule(module)) return skipped(name, `${file} is not a peer module`);
    return { kind: 'loaded', module };
  } catch (error) {
    if (codeOf(error) === 'ERR_MODULE_NOT_FOUND') {
      return skipped(name, 'it is not installed', remedyFor(messageOf(error), folder));
    }
    return skipped(name, messageOf(error).split('\n', 1)[0] ?? 'it cannot be loaded');
  }
}

const remedy = 'npm run bench:peers installs it';

/** The script is one of the checkout; in a project, peers are packages of the project. */
function remedyFor(message: string, folder: string): string {
  const missing = /^Cannot find package '([^']+)'/.exec(message)?.[1];
  const isInstalled = folder.split(path.sep).includes('node_modules');
  return isInstalled && missing !== undefined ? `npm install ${missing} adds it` : remedy;
}

function skipped(name: string, why: string, how = remedy): LoadedPeer {
  return { kind: 'skipped', reason: `${name} skipped: ${why}; ${how}` };
}

function isPeerModule(value: unknown): value is PeerModule {
  if (typeof value !== 'object' || value === null) return false;
  const field = (key: string): unknown => Reflect.get(value, key);
  return (
    typeof field('name') === 'string' &&
    typeof field('version') === 'string' &&
    typeof field('durability') === 'object' &&
    typeof field('open') === 'function'
  );
}
