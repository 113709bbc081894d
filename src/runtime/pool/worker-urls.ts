/**
 * Locates the code of threads. `npm run build` bundles each thread's modules into one file, which
 * loads in a fifth of the time of two hundred modules; a store starts several threads. Without
 * bundles, threads load the sources.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { nodeFileSystem, packageFolder } from '../io/index.ts';

const bundled = join(packageFolder, 'dist', 'bundle', 'workers');
const isBundled = nodeFileSystem().stat(join(bundled, 'log.cjs')) !== null;

function urlOf(name: string, extension = 'cjs'): URL {
  const source = join(packageFolder, 'workers', `${name}.ts`);
  return pathToFileURL(isBundled ? join(bundled, `${name}.${extension}`) : source);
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
