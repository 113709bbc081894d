/**
 * A file that names the losses which an open with `recovery: 'accept-loss'` is about to accept.
 *
 * Invariant: it is durable before the state is replaced or the log is cut, and is removed only by
 * an open that has skipped the lost versions and reports the loss. So a crash cannot hide a loss.
 */
import { type FileSystem, readSmallFile, writeSmallFile } from '../../../runtime/io/index.ts';

const notePath = (directory: string): string => `${directory}/accepted-loss`;

/** One entry for each loss; none without a note. */
export function readLossNote(fileSystem: FileSystem, directory: string): string[] {
  const path = notePath(directory);
  if (fileSystem.stat(path) === null) return [];
  const text = readSmallFile(fileSystem, path)?.toString() || `${path} cannot be read.`;
  return text.split('\n');
}

export function addToLossNote(fileSystem: FileSystem, directory: string, loss: string): void {
  const path = notePath(directory);
  const losses = new Set([...readLossNote(fileSystem, directory), loss]);
  fileSystem.removeTree(`${path}.new`);
  writeSmallFile(fileSystem, `${path}.new`, Buffer.from([...losses].join('\n')));
  fileSystem.rename(`${path}.new`, path);
  fileSystem.syncDirectory(directory);
}

export function removeLossNote(fileSystem: FileSystem, directory: string): void {
  if (fileSystem.stat(notePath(directory)) === null) return;
  fileSystem.unlink(notePath(directory));
  fileSystem.syncDirectory(directory);
}
