/**
 * overlayfs refuses to rename a folder that a container's image has, with EXDEV. It does rename the
 * files in it. A store must be able to discard such a folder, or it could not repair itself there.
 */
import { dirname } from 'node:path';
import { codeOf } from '../../base/index.ts';
import type { FileSystem } from './file-system.ts';

/**
 * Renames a file, or a folder without subfolders. On overlayfs a crash can leave some files at
 * each name, so the next open must need neither half.
 */
export function moveAside(fileSystem: FileSystem, from: string, to: string): void {
  try {
    fileSystem.rename(from, to);
  } catch (error) {
    if (codeOf(error) !== 'EXDEV' || !isFolderOnDriveOf(fileSystem, from, dirname(to))) throw error;
    fileSystem.makeDirectory(to);
    for (const name of fileSystem.list(from)) fileSystem.rename(`${from}/${name}`, `${to}/${name}`);
    fileSystem.syncDirectory(to);
    fileSystem.removeTree(from);
  }
}

function isFolderOnDriveOf(fileSystem: FileSystem, path: string, other: string): boolean {
  if (fileSystem.stat(path)?.kind !== 'directory') return false;
  return fileSystem.space(path).fileSystemId === fileSystem.space(other).fileSystemId;
}
