/** Finds modules that run in a process or a thread of their own. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { packageFolder } from '../../src/runtime/io/index.ts';

const bundled = pathToFileURL(join(packageFolder, 'dist', 'bundle', 'bench', 'harness', '/'));

/**
 * A module by its path from any folder of the benchmarks: `../kv/child.ts`. Bundling moves the
 * calling code, so import.meta.url does not lead there.
 */
export function entryUrl(path: string): URL {
  return new URL(path.replace(/\.ts$/, '.cjs'), bundled);
}
