/**
 * Folders of a state that moved while it was open: `state.1`, `state.2`, ... (state-renewal.ts).
 * The next open gives the newest one the usual name.
 */
import { codeOf } from '../../../runtime/base/index.ts';
import { copyFolder, type FileSystem } from '../../../runtime/io/index.ts';
import { type FolderFiles, removeUnusedTables } from '../../../storage/tables/index.ts';
import { stateCopyingName } from './folder-kind.ts';

const movedName = /^state\.(\d+)$/;

export function copyingPath(directory: string): string {
  return `${directory}/${stateCopyingName}`;
}

/** Numbers of the folders that the state moved to, ascending. */
function movedNumbers(fileSystem: FileSystem, directory: string): number[] {
  return fileSystem
    .list(directory)
    .flatMap((name) => movedName.exec(name)?.[1] ?? [])
    .map(Number)
    .sort((a, b) => a - b);
}

/** The current folder of the state. */
export function findState(fileSystem: FileSystem, directory: string): string {
  const path = stateDirectory(directory);
  if (fileSystem.stat(directory) === null) return path;
  const newest = movedNumbers(fileSystem, directory).at(-1);
  return newest === undefined ? path : `${path}.${newest}`;
}

/** Before an open: gives the newest folder the usual name and removes the others. */
export function adoptMovedState(fileSystem: FileSystem, directory: string): void {
  const numbers = movedNumbers(fileSystem, directory);
  fileSystem.removeTree(copyingPath(directory));
  const newest = numbers.pop();
  if (newest === undefined) return;
  const path = stateDirectory(directory);
  for (const number of numbers) fileSystem.removeTree(`${path}.${number}`);
  fileSystem.removeTree(path);
  fileSystem.rename(`${path}.${newest}`, path);
  fileSystem.syncDirectory(directory);
}

/** Plain data, sent between threads. */
export interface StateCopy {
  readonly directory: string;
  readonly from: string;
  /**
   * Deletes the unused tables of the failed LevelDB first, because an earlier copy found no space.
   */
  readonly isSpaceShort: boolean;
}

/**
 * Hard-links the tables and logs of a failed LevelDB into `copyingPath`, and copies its MANIFEST;
 * LevelDB never changes a table. Returns false if LevelDB changed the MANIFEST meanwhile.
 */
export async function copyState(
  { directory, from, isSpaceShort }: StateCopy,
  { fileSystem, kernel }: FolderFiles,
): Promise<boolean> {
  if (isSpaceShort) removeUnusedTables(fileSystem, from, kernel);
  const before = manifestsOf(fileSystem, from);
  try {
    await copyFolder(from, copyingPath(directory), (name) => /\.(?:ldb|sst|log)$/.test(name));
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return false;
    throw error;
  }
  return manifestsOf(fileSystem, from) === before;
}

function manifestsOf(fileSystem: FileSystem, path: string): string {
  const names = fileSystem.list(path).filter((name) => name.startsWith('MANIFEST'));
  return names.map((name) => `${name} ${fileSystem.stat(`${path}/${name}`)?.bytes}`).join();
}

/** The folder of the applied state in a data folder. */
export function stateDirectory(directory: string): string {
  return `${directory}/state`;
}
