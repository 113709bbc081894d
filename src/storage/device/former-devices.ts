/**
 * Finds the folders of replaced and removed devices inside a data folder. The table of devices
 * drops their rows, so only a search can find them.
 */
import {
  type FileSystem,
  isIgnoredName,
  unchangedFiles,
  unlessRefused,
} from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import type { Owner } from './device-identity.ts';
import { isSame } from './device-recognition.ts';
import { recognizeFolder } from './recognition.ts';
import { volumeNumber, volumesFolder } from './volume.ts';

export interface FormerDeviceQuery {
  readonly directory: string;
  readonly identity: Owner;
  /** The paths of the store's current devices. */
  readonly current: readonly string[];
}

/** Levels below the data folder. The bound also ends a cycle of symbolic links. */
const depthMax = 4;

/** The folders that have volumes, and are no current device and no device of another store. */
export function findFormerDevices(
  { directory, identity, current }: FormerDeviceQuery,
  { fileSystem, kernel }: { readonly fileSystem: FileSystem; readonly kernel: Kernel },
): string[] {
  const identityAt = (path: string) => {
    const found = recognizeFolder(unchangedFiles(fileSystem), path, kernel);
    return found.kind === 'device' ? found.identity : null;
  };
  // A symbolic link gives a current device a second path, so the ids are compared too.
  const currentIds = current.flatMap((path) => identityAt(path)?.deviceId ?? []);
  return foldersWithVolumes(fileSystem, directory, depthMax).filter((path) => {
    if (current.includes(path)) return false;
    const found = identityAt(path);
    if (found === null) return true;
    const isCurrent = currentIds.some((id) => isSame(id, found.deviceId));
    return !isCurrent && isSame(found.nodeId, identity.nodeId);
  });
}

/** Includes a folder that cannot be read, since it may have volumes. */
function foldersWithVolumes(fileSystem: FileSystem, folder: string, depth: number): string[] {
  const namesIn = (path: string) =>
    unlessRefused(() => fileSystem.list(path), 'ENOENT', 'ENOTDIR') ?? [];
  const isVolume = (name: string) => volumeNumber(name) !== null;
  const names = unlessRefused(() => namesIn(folder));
  const volumes = unlessRefused(() => namesIn(`${folder}/${volumesFolder}`));
  if (names === null || volumes === null || volumes.some(isVolume)) return [folder];
  if (depth === 0) return [];
  return names
    .filter((name) => !isIgnoredName(name))
    .map((name) => `${folder}/${name}`)
    .filter((path) => unlessRefused(() => fileSystem.stat(path))?.kind === 'directory')
    .flatMap((path) => foldersWithVolumes(fileSystem, path, depth - 1));
}
