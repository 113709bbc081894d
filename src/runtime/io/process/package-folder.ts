/**
 * The folder and version of this package. Its code runs from modules or from its own bundles, but
 * not from an application's bundle, which lacks the thread files and the addon.
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { must, ThemisError } from '../../base/index.ts';

const packageName = 'themis-engine';

interface PackageManifest {
  readonly name?: string;
  readonly version?: string;
}

function manifestOf(folder: string): PackageManifest {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
}

/** The nearest folder above a file that holds a package.json. Throws when it is another package's. */
export function findPackageFolder(file: string): string {
  let folder = dirname(file);
  while (!existsSync(join(folder, 'package.json')) && folder !== dirname(folder)) {
    folder = dirname(folder);
  }
  if (existsSync(join(folder, 'package.json')) && manifestOf(folder).name === packageName) {
    return folder;
  }
  const message =
    `${packageName} was bundled into ${file}, but needs its own files. Mark it as external: ` +
    `--external:${packageName} for esbuild, "externals" for webpack, "external" for rollup.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}

/** A bundler that makes CommonJS leaves import.meta empty. */
const ownUrl: string | undefined = import.meta.url;
const ownFile = ownUrl === undefined ? (process.argv[1] ?? '') : fileURLToPath(ownUrl);

export const packageFolder = findPackageFolder(ownFile);

let version: string | null = null;

/** Read once: every store that is opened asks for it. */
export function packageVersion(): string {
  version ??= must(manifestOf(packageFolder).version, 'package.json has a version');
  return version;
}
