/**
 * Classifies a folder before anything in it is trusted, and initializes an empty one as a device.
 *
 *   found        the folder
 *   missing      does not exist (not mounted, removed), or is not a folder
 *   unreadable   the system refuses it
 *   empty        holds nothing (but lost+found, its lock, or remains of an interrupted start)
 *   device       has a sound identity
 *   damaged      has an identity that is damaged in both copies
 *   strange      holds other files
 */
import {
  codeOf,
  copyRepair,
  type FileRepairListener,
  messageOf,
  ThemisError,
} from '../../runtime/base/index.ts';
import { type FileSystem, isIgnoredName, makeSyncedFolder } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import {
  type DeviceIdentity,
  identityName,
  readIdentity,
  writeIdentity,
} from './device-identity.ts';
import { ownerName } from './owner-record.ts';
import { volumesFolder } from './volume.ts';

export type FoundFolder =
  | { readonly kind: 'missing' }
  | { readonly kind: 'unreadable'; readonly code: string; readonly why: string }
  | { readonly kind: 'empty' }
  | { readonly kind: 'device'; readonly identity: DeviceIdentity }
  | { readonly kind: 'damaged' }
  | { readonly kind: 'strange'; readonly name: string };

/** Explains why the folder is not the expected device. */
export function whyNotOwn(found: FoundFolder): string {
  switch (found.kind) {
    case 'device':
      return 'another device is in its place';
    case 'missing':
      return 'its folder is missing';
    case 'empty':
      return 'its folder is empty; mount its drive, or replace the device';
    case 'unreadable':
      return `its folder cannot be read (${found.why})`;
    case 'damaged':
      return withoutIdentity('is damaged in both copies');
    case 'strange':
      if (found.name === volumesFolder) return withoutIdentity('is missing');
      return `its folder holds ${found.name}, but no identity`;
  }
}

function withoutIdentity(what: string): string {
  return (
    `its identity, the file ${identityName}, ${what}; its volumes may be whole: keep them, and ` +
    'put that file back from a copy of the folder'
  );
}

/** The folder of a device's lock; see device-locks.ts. */
const lockName = 'lock';

/** Names that an empty folder may hold. */
const harmless: ReadonlySet<string> = new Set([
  lockName,
  `${identityName}.partial`,
  ownerName,
  `${ownerName}.partial`,
  volumesFolder,
]);

/** Throws THEMIS_FORMAT_NEWER. */
export function recognizeFolder(
  fileSystem: FileSystem,
  path: string,
  kernel: Kernel,
  repaired?: FileRepairListener,
): FoundFolder {
  try {
    const found = fileSystem.stat(path);
    if (found?.kind !== 'directory') return { kind: 'missing' };
    const identity = readIdentity(fileSystem, path, kernel);
    if (identity.kind === 'valid' && identity.repaired) {
      repaired?.(copyRepair('device', `${path}/${identityName}`));
    }
    if (identity.kind === 'damaged') return { kind: 'damaged' };
    if (identity.kind === 'valid') return { kind: 'device', identity: identity.value };
    return contentsOf(fileSystem, path);
  } catch (error) {
    const code = codeOf(error);
    if (error instanceof ThemisError || code === undefined) throw error;
    if (code === 'ENOENT' || code === 'ENOTDIR') return { kind: 'missing' };
    return { kind: 'unreadable', code, why: messageOf(error) };
  }
}

/** Classifies a folder that has no identity file. */
function contentsOf(fileSystem: FileSystem, path: string): FoundFolder {
  const names = fileSystem.list(path);
  const strange = names.find((name) => !harmless.has(name) && !isIgnoredName(name));
  if (strange !== undefined) return { kind: 'strange', name: strange };
  const folder = `${path}/${volumesFolder}`;
  if (names.includes(volumesFolder) && fileSystem.list(folder).length > 0) {
    return { kind: 'strange', name: volumesFolder };
  }
  return { kind: 'empty' };
}

/**
 * Initializes a missing or empty folder as a device; durable when it returns. The identity is
 * written last, so a crash leaves an empty folder or a complete device. Throws the system's errors,
 * ENOENT if the parent folder is missing.
 */
export function initializeFolder(
  fileSystem: FileSystem,
  path: string,
  kernel: Kernel,
  identity: DeviceIdentity,
): void {
  makeSyncedFolder(fileSystem, path);
  const volumes = `${path}/${volumesFolder}`;
  if (fileSystem.stat(volumes) === null) fileSystem.makeDirectory(volumes);
  fileSystem.syncDirectory(path);
  writeIdentity(fileSystem, path, kernel, identity);
}
