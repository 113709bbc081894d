/** Keeps a node from starting while its folder is half recovered: survivors/recover-cluster.ts. */
import { ThemisError } from '../../../runtime/base/index.js';
import type { FileSystem } from '../../../runtime/io/index.js';

/** A folder has this file from the first change of a recovery until the last one. */
export const recoveringName = 'recovering';

export function isRecovering(fileSystem: FileSystem, directory: string): boolean {
  return fileSystem.stat(`${directory}/${recoveringName}`) !== null;
}

/** Throws THEMIS_FOLDER_INVALID for a folder whose recovery was interrupted. */
export function refuseRecovering(fileSystem: FileSystem, directory: string): void {
  if (!isRecovering(fileSystem, directory)) return;
  const advice = 'Run themis cluster recover again, with the same folders.';
  const message = `The recovery of ${directory} was interrupted. ${advice}`;
  throw new ThemisError('THEMIS_FOLDER_INVALID', message);
}
