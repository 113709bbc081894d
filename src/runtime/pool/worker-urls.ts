/**
 * Locates the code of threads. `npm run build` bundles each thread's modules into one file, which
 * loads in a fifth of the time of two hundred modules; a store starts several threads. Without
 * bundles, threads load the compiled modules.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { nodeFileSystem, packageFolder } from '../io/index.js';

const compiled = join(packageFolder, 'dist');
const bundled = join(compiled, 'bundle');
const isBundled = nodeFileSystem().stat(join(bundled, 'workers', 'log.cjs')) !== null;
const folder = isBundled ? bundled : compiled;

function urlOf(name: string, extension = isBundled ? 'cjs' : 'js'): URL {
  return pathToFileURL(join(folder, 'workers', `${name}.${extension}`));
}

export const workerUrls = {
  archive: urlOf('archive'),
  compute: urlOf('compute'),
  device: urlOf('device'),
  faults: urlOf('faults', 'js'),
  log: urlOf('log'),
  owner: urlOf('owner'),
  preparation: urlOf('preparation'),
  state: urlOf('state'),
} as const;
