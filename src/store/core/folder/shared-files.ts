/**
 * Keeps a data folder from writing to files that it shares with a copy.
 *
 *   shared by                      after     an open that writes
 *   hard link to a file            cp -al    replaces the file by a copy of its own
 *   symbolic link to a subfolder   cp -a     is refused unless it is the subfolder's owner
 *
 * Tables and their parity never change, so they stay shared; volume-files.ts handles volumes. LOCK
 * stays shared too, which keeps the other folder closed while the files are copied.
 */
import { eventFileName } from '../../../runtime/events/index.ts';
import {
  type FileSystem,
  type FolderMark,
  hasOtherName,
  isElsewhere,
  isIgnoredName,
  isSameFolder,
  leadsElsewhere,
  linkOwnerName,
  markFolder,
  readSmallFile,
  replaceByCopy,
  systemFailure,
  unlessRefused,
} from '../../../runtime/io/index.ts';
import { loadFileSystem, loadKernel } from '../../../runtime/kernel/index.ts';
import {
  namesAnother,
  notOwner,
  type OwnerFiles,
  readOwner,
  writeOwner,
} from '../../../storage/device/index.ts';
import {
  auditFileName,
  completesStore,
  identityName,
  isEmptyFolder,
  isNameOfData,
  isNodeName,
  stateCopyingName,
} from './folder-kind.ts';
import { acquireFolderLock, type FolderLock } from './folder-lock.ts';

/** Paths relative to the data folder. */
interface SharedEntries {
  readonly files: string[];
  readonly folders: string[];
}

/** The deepest files are like `shards/group-1/snapshots/1.linked/CURRENT`; links may form loops. */
const depthMax = 5;

/** Errors of a path or its drive. The open meets them again, and may go on without that drive. */
const ofDrive = [
  'ENOENT',
  'ENOTDIR',
  'ELOOP',
  'EACCES',
  'EPERM',
  'EIO',
  'EUCLEAN',
  'ESTALE',
  'ENOTCONN',
  'ENODEV',
  'ENXIO',
];

export function ownerFiles(kernel: string | undefined): OwnerFiles {
  return { fileSystem: loadFileSystem(kernel), kernel: loadKernel({ force: kernel }).kernel };
}

/** Locks a folder, and separates it from its copies. Also throws THEMIS_FOLDER_FOREIGN. */
export async function lockForWriting(directory: string, kernel?: string): Promise<FolderLock> {
  const lock = await acquireFolderLock(directory, kernel);
  try {
    await separate(ownerFiles(kernel), directory);
    return lock;
  } catch (error) {
    await lock.release();
    throw systemFailure(`Opening ${directory}`, error);
  }
}

async function separate(files: OwnerFiles, directory: string): Promise<void> {
  const { fileSystem } = files;
  const shared = findShared(fileSystem, directory);
  for (const link of shared.folders) checkLink(files, directory, link);
  // A store with replicas may set a node's files aside before it locks that node's folder.
  for (const node of nodeFoldersIn(fileSystem, directory)) {
    for (const link of findShared(fileSystem, node).folders) checkLink(files, node, link);
  }
  // A full or failed drive must not stop the open; the next open tries again.
  for (const link of shared.folders) unlessRefused(() => ownLink(files, directory, link));
  if (shared.files.length === 0) return;
  // An interrupted move of the state leaves links too, and a full disk has no room to copy them.
  fileSystem.removeTree(`${directory}/${stateCopyingName}`);
  for (const file of findShared(fileSystem, directory).files) {
    await replaceByCopy(`${directory}/${file}`);
  }
}

/** Makes a locked folder the owner of its linked subfolders, and returns their paths. */
export function takeOverLinks(files: OwnerFiles, directory: string): string[] {
  const { folders } = findShared(files.fileSystem, directory);
  for (const link of folders) ownLink(files, directory, link);
  return folders.map((link) => `${directory}/${link}`);
}

/** The nodes of a store with replicas. */
export function nodeFoldersIn(fileSystem: FileSystem, directory: string): string[] {
  const names = unlessRefused(() => fileSystem.list(directory)) ?? [];
  return names.filter(isNodeName).map((name) => `${directory}/${name}`);
}

/** Whether two different folders hold the same store or node. */
export function areCopies(fileSystem: FileSystem, one: string, other: string): boolean {
  if (isSameFolder(fileSystem, one, other)) return false;
  return [identityName, `node-1/${identityName}`].some((name) => {
    const [own, its] = [one, other].map((folder) => {
      return unlessRefused(() => readSmallFile(fileSystem, `${folder}/${name}`));
    });
    return own && its && own.equals(its);
  });
}

/** The other folders, as far as they are visible, that own a linked subfolder of this one. */
export function linkOwnersOf(files: OwnerFiles, directory: string): string[] {
  const { folders } = findShared(files.fileSystem, directory);
  return folders.flatMap((link) => {
    const owner = otherOwner(files, directory, link);
    return owner !== null && isElsewhere(files.fileSystem, owner, directory) ? owner.path : [];
  });
}

function checkLink(files: OwnerFiles, directory: string, link: string): void {
  const owner = otherOwner(files, directory, link);
  if (owner === null) return;
  const what = `${directory}/${link} leads to files of another folder, last seen at ${owner.path}`;
  throw notOwner(directory, `${what}; cp -aL makes a separate copy.`);
}

/** An owner that is out of sight stays the owner. A snapshot has the mark of its original. */
function otherOwner(files: OwnerFiles, directory: string, link: string): FolderMark | null {
  const { fileSystem } = files;
  const path = `${directory}/${link}`;
  const record = unlessRefused(() => readOwner(files, `${path}/${linkOwnerName}`), ...ofDrive);
  if (record === null) return null;
  const { owner } = record;
  const isShared =
    isElsewhere(fileSystem, owner, directory) &&
    isSameFolder(fileSystem, `${owner.path}/${link}`, path);
  return isShared || namesAnother(fileSystem, record, directory, path) ? owner : null;
}

function ownLink(files: OwnerFiles, directory: string, link: string): void {
  const { fileSystem } = files;
  const path = `${directory}/${link}`;
  // In a store that exists, an empty target may be the mount point of a drive that is away.
  if (isEmptyFolder(fileSystem, path) && fileSystem.list(directory).some(completesStore)) return;
  const marks = { owner: markFolder(fileSystem, directory), owned: markFolder(fileSystem, path) };
  writeOwner(files, `${path}/${linkOwnerName}`, { ...marks, sequence: 0, keptUpTo: 0 });
}

function findShared(fileSystem: FileSystem, directory: string): SharedEntries {
  const shared: SharedEntries = { files: [], folders: [] };
  const visit = (entry: string, depth: number): void => {
    const path = `${directory}/${entry}`;
    const found = fileSystem.stat(path);
    if (found?.kind === 'file' && !found.isLink && hasOtherName(fileSystem, path)) {
      shared.files.push(entry);
    }
    if (found?.kind !== 'directory') return;
    if (leadsElsewhere(fileSystem, path)) shared.folders.push(entry);
    if (depth === depthMax || /^(?:aside|(?:node|device)-\d+)$/.test(entry)) return;
    for (const name of fileSystem.list(path).filter(mayChange)) {
      unlessRefused(() => visit(`${entry}/${name}`, depth + 1), ...ofDrive);
    }
  };
  const names = unlessRefused(() => fileSystem.list(directory), ...ofDrive) ?? [];
  for (const name of names.filter(isOfStore)) unlessRefused(() => visit(name, 1), ...ofDrive);
  return shared;
}

function isOfStore(name: string): boolean {
  return isNameOfData(name) || isNodeName(name) || [eventFileName, auditFileName].includes(name);
}

function mayChange(name: string): boolean {
  return !/\.(?:ldb|sst|parity)$|^copy\.partial$/.test(name) && !isIgnoredName(name);
}
