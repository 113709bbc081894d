/** Unusable node folders: finds the reason, and moves their files aside. */

import { bufferOf, isThemisError, messageOf, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type FileSystem, readDamaged, systemFailure, withFile } from '../../runtime/io/index.ts';
import type { FolderFiles } from '../../storage/tables/index.ts';
import { readSuperblock, superblockPath } from '../../storage/wal/index.ts';
import {
  identityIn,
  identityName,
  isEmptyFolder,
  isNameOfData,
  isNameOfNewFolder,
  lostName,
} from '../../store/core/index.ts';

/**
 * The number of the last start in a node's superblock: 0 for none, a message if it is damaged.
 * Throws THEMIS_IO when the drive fails every read of the file, since the file may be intact.
 */
export function lastBootOf(ports: FolderFiles, directory: string): number | string {
  const path = superblockPath(directory);
  try {
    const read = readSuperblock(ports.fileSystem, path, ports.kernel, undefined, ports.repaired);
    return read.kind === 'absent' ? 0 : read.superblock.sequence;
  } catch (error) {
    if (!isThemisError(error, 'THEMIS_SUPERBLOCK_CORRUPT')) throw error;
    if (!isUnreadable(ports, path)) return messageOf(error);
    const message =
      `The drive fails every read of ${path}. Repair it, or give a node that has peers an empty ` +
      'folder. Keep the old one: it may hold the only copy.';
    throw new ThemisError('THEMIS_IO', message, error);
  }
}

function isUnreadable({ fileSystem }: FolderFiles, path: string): boolean {
  return withFile(fileSystem, path, { access: 'read' }, (file) => {
    const block = new Uint8Array(limits.blockBytes);
    const blocks = Math.floor(file.size() / block.length);
    for (let at = 0; at < blocks; at++) {
      if (readDamaged(file, block, block.length, at * block.length)) return false;
    }
    return blocks > 0;
  });
}

/** Whether an error means that a node cannot be used for now, although its data may be intact. */
export function isAway(error: unknown): boolean {
  const typed = systemFailure('', error);
  return (
    isThemisError(typed, 'THEMIS_IO') ||
    isThemisError(typed, 'THEMIS_LOG_FAILED') ||
    isThemisError(typed, 'THEMIS_STATE_CORRUPT') ||
    isThemisError(typed, 'THEMIS_DISK_FULL') ||
    isThemisError(typed, 'THEMIS_FOLDER_INVALID')
  );
}

/**
 * Throws THEMIS_FOLDER_FOREIGN unless a folder without the file `node` holds the remains of a node
 * of this cluster, or nothing: only those may be set aside.
 */
export function checkRemains(ports: FolderFiles, directory: string, clusterId: string): void {
  const { fileSystem, kernel } = ports;
  if (fileSystem.stat(directory)?.kind !== 'directory') return;
  const refusal = (what: string): ThemisError => {
    const advice =
      "Is the wrong drive mounted or linked? Put the node's own or an empty folder there.";
    return new ThemisError('THEMIS_FOLDER_FOREIGN', `${directory} holds ${what}. ${advice}`);
  };
  const owner = identityIn(fileSystem, directory, kernel)?.clusterId ?? null;
  if (owner !== null) {
    if (bufferOf(owner).toString('hex') !== clusterId) throw refusal('another store');
    return;
  }
  const names = fileSystem.list(directory);
  if (names.includes('shards') || names.includes(lostName)) return;
  const unknown = names.find((name) => !isNameOfNewFolder(name));
  if (unknown !== undefined) throw refusal(`${unknown}, but no node`);
}

/**
 * Moves a node's data, and nothing else, into `lost/` inside its folder. The folder stays where it
 * is, since it may be a mount point or a link. Such subfolders stay too: see requireMovable.
 */
export function setAside({ fileSystem }: Pick<FolderFiles, 'fileSystem'>, directory: string): void {
  if (fileSystem.stat(directory)?.kind !== 'directory') return;
  const all = fileSystem.list(directory);
  const isEmpty = (name: string): boolean => isEmptyFolder(fileSystem, `${directory}/${name}`);
  const data = all.filter(isNameOfData);
  // Beside the user's files, `lost/` is needed even if empty: it marks the folder as a node's.
  if (data.every(isEmpty) && all.every(isNameOfNewFolder)) return;
  requireMovable({ fileSystem }, directory);
  const names = data.filter((name) => !isOnOtherDrive(fileSystem, directory, name));
  const lost = `${directory}/${lostName}`;
  if (fileSystem.stat(lost) === null) fileSystem.makeDirectory(lost);
  let number = 1;
  while (fileSystem.stat(`${lost}/${number}`) !== null) number++;
  const aside = `${lost}/${number}`;
  fileSystem.makeDirectory(aside);
  const move = (moved: readonly string[]): void => {
    for (const name of moved) fileSystem.rename(`${directory}/${name}`, `${aside}/${name}`);
    for (const folder of [aside, lost, directory]) fileSystem.syncDirectory(folder);
  };
  // The identity goes last: after an interruption, data without one would be refused for good.
  move(names.filter((name) => name !== identityName));
  move(names.filter((name) => name === identityName));
}

/**
 * Throws THEMIS_FOLDER_INVALID when data lies in a subfolder that is a link or a mount point. Call
 * it before the node takes a new incarnation: a refused rejoin must leave the folder usable.
 */
export function requireMovable(
  { fileSystem }: Pick<FolderFiles, 'fileSystem'>,
  directory: string,
  why = '',
): void {
  if (fileSystem.stat(directory)?.kind !== 'directory') return;
  const filled = fileSystem.list(directory).find((name) => {
    if (!isNameOfData(name) || !isOnOtherDrive(fileSystem, directory, name)) return false;
    return !isEmptyFolder(fileSystem, `${directory}/${name}`);
  });
  if (filled === undefined) return;
  const cause = why === '' ? '' : ` (${why.replace(/\.$/, '')})`;
  const message =
    `The node has to rejoin without its data${cause}, but ${directory}/${filled} is on another ` +
    'drive, or a link. If a drive was missing, start again once it is mounted. Otherwise move ' +
    'all files out of that folder first.';
  throw new ThemisError('THEMIS_FOLDER_INVALID', message);
}

/** A link or a mount point. A listed name that leads nowhere is a link to a missing drive. */
function isOnOtherDrive(fileSystem: FileSystem, directory: string, name: string): boolean {
  const path = `${directory}/${name}`;
  const found = fileSystem.stat(path);
  if (found?.kind !== 'directory') return found === null;
  if (found.isLink === true) return true;
  return fileSystem.space(path).fileSystemId !== fileSystem.space(directory).fileSystemId;
}
