/** Creates folders. No lock is held yet, so another process may create the same ones. */
import { dirname as parentOf } from 'node:path';
import { codeOf, ThemisError } from '../../base/index.ts';
import type { FileSystem } from './file-system.ts';

/** Creates the missing folders of an absolute path, and makes their names durable. */
export function makeWithParents(fileSystem: FileSystem, path: string): void {
  if (fileSystem.stat(path) !== null) return;
  const parent = parentOf(path);
  // A drive of Windows may be missing.
  if (parent !== path) makeWithParents(fileSystem, parent);
  makeFolder(fileSystem, path);
  fileSystem.syncDirectory(parent);
}

/** Creates a folder unless it exists, and makes its name durable. ENOENT without its parent. */
export function makeSyncedFolder(fileSystem: FileSystem, path: string): void {
  if (fileSystem.stat(path) !== null) return;
  fileSystem.makeDirectory(path);
  fileSystem.syncDirectory(parentOf(path));
}

/** Does not sync the name. */
export function makeFolder(fileSystem: FileSystem, path: string): void {
  try {
    fileSystem.makeDirectory(path);
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error;
    if (fileSystem.stat(path) === null) throw deadLink(path);
  }
}

/**
 * The error for a dangling link: THEMIS_IO, as for an unmounted drive, since the data may be
 * intact.
 */
export function deadLink(path: string): ThemisError {
  const message = `${path} is a link that leads nowhere. Is its drive mounted and its folder made?`;
  return new ThemisError('THEMIS_IO', message);
}

export { parentOf };
