/** Paths that do not depend on the working directory. */

import { readlinkSync, realpathSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { codeOf } from '../../base/index.ts';
import { unlessRefused } from '../system-failure.ts';
import type { BackgroundFiles } from './background-files.ts';
import { withSlashes } from './windows-files.ts';

/** Whether `path` is the folder, or lies in it. */
export function isWithin(folder: string, path: string): boolean {
  const way = relative(folder, path);
  // On Windows, the way to another drive is absolute.
  return way !== '..' && !way.startsWith(`..${sep}`) && !isAbsolute(way);
}

/** The path of a folder that may not exist yet, without links. */
export function wholePath(folder: string, follow: (path: string) => string = realpathSync): string {
  const path = resolve(folder);
  const real = path === dirname(path) ? path : unlessRefused(() => follow(path), 'ENOENT');
  return withSlashes(real ?? join(wholePath(dirname(path), follow), basename(path)));
}

/** For comparisons: the system's own spelling, which also undoes letter case and short names. */
export function canonicalPath(path: string): string {
  // A link also counts before its target exists.
  const target = (link: string) => resolve(canonicalPath(dirname(link)), readlinkSync(link));
  const follow = (one: string): string =>
    unlessRefused(() => realpathSync.native(one), 'ENOENT') ?? canonicalPath(target(one));
  return unlessRefused(() => wholePath(path, follow)) ?? path;
}

/**
 * Resolves the symbolic links in `folder`, if `path` leads into it by any spelling. A store
 * opens files by name as long as it runs, and a link that changes must not lead it into another
 * store. Links inside the folder stay, because they move with it.
 */
export function pinnedIn(folder: string, path = folder): string {
  // Opening reports a folder that cannot be reached.
  const pinned = unlessRefused(() => wholePath(folder)) ?? folder;
  if (path === folder) return pinned;
  // The validation refuses it.
  if (!isAbsolute(`${path}`)) return path;
  const own = canonicalPath(folder);
  for (const { index } of `${path}/`.matchAll(/\//g)) {
    const reached = canonicalPath(path.slice(0, index + 1));
    if (!isWithin(own, reached)) continue;
    return withSlashes(join(pinned, relative(own, reached), path.slice(index)));
  }
  return path;
}

/** Null if it was removed; absolute paths need none. */
export function workingFolder(): string | null {
  return unlessRefused(() => process.cwd());
}

/** Why Node.js can start no thread; null if it can. `process.cwd` would answer from its cache. */
export function whyNoThreads(): string | null {
  try {
    realpathSync.native('.');
    return null;
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') return null;
    return (
      'The working directory of the process was removed, and Node.js starts no thread without ' +
      'one: opens, large values and backups may fail. Restart it, or call process.chdir.'
    );
  }
}

/** Reads relative paths from `folder`, wherever the process works by then. */
export function readingFrom(folder: string | null, files: BackgroundFiles): BackgroundFiles {
  if (folder === null) return files;
  const whole = (path: string): string => (isAbsolute(path) ? path : `${folder}/${path}`);
  return { ...files, read: (path, bytesMax) => files.read(whole(path), bytesMax) };
}
