/**
 * A node whose leader lacks entries that the node has committed may hold their last copy. The empty
 * file `diverged` in its folder refuses every later start: a supervisor would restart it until
 * the leader has truncated its log and sends a snapshot, which replaces those writes unnoticed.
 */
import { ThemisError } from '../../runtime/base/index.ts';
import { type FileSystem, unlessRefused, writeSmallFile } from '../../runtime/io/index.ts';

export const divergedName = 'diverged';

export function hasDiverged(fileSystem: FileSystem, directory: string): boolean {
  return fileSystem.stat(`${directory}/${divergedName}`) !== null;
}

/** Returns the error that the node stops with, also if the disk refuses the file. */
export function markDiverged(
  fileSystem: FileSystem,
  directory: string,
  cause: ThemisError,
): ThemisError {
  unlessRefused(() => {
    writeSmallFile(fileSystem, `${directory}/${divergedName}`, new Uint8Array(0));
    fileSystem.syncDirectory(directory);
  });
  return new ThemisError(cause.code, `${adviceFor(directory)} ${cause.message}`);
}

/** Throws THEMIS_LOG_CORRUPT for a folder with the mark. */
export function refuseDiverged(fileSystem: FileSystem, directory: string): void {
  if (!hasDiverged(fileSystem, directory)) return;
  throw new ThemisError('THEMIS_LOG_CORRUPT', adviceFor(directory));
}

function adviceFor(directory: string): string {
  return (
    'The cluster lacks acknowledged writes, and this node may have their last copy. Keep its ' +
    `folder. Get them out with "themis export --dir ${directory}", write them to the cluster ` +
    'again, and then give the node an empty folder; see docs/run/RECOVERY.md.'
  );
}
