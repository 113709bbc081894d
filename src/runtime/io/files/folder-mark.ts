/** Tells a folder from its copies, which have the same content but another inode or mount. */
import { unlessRefused } from '../system-failure.ts';
import type { FileSystem, Inode } from './file-system.ts';
import { parentOf } from './make-folder.ts';

/** Recognizes a folder later. It omits the file system's id, which may change at every mount. */
export interface FolderMark extends Pick<Inode, 'number' | 'birth'> {
  readonly path: string;
}

/** Null if the path leads to nothing that this process may see. Throws other system errors. */
export function ifReachable<T>(call: () => T): T | null {
  return unlessRefused(call, 'ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'ELOOP', 'ESTALE', 'ENOTCONN');
}

/** Without inodes all folders have equal marks, as the snapshots of one folder do. */
export function markFolder(fileSystem: FileSystem, path: string): FolderMark {
  const inode = fileSystem.inode?.(path);
  return { path, number: inode?.number ?? '', birth: inode?.birth ?? null };
}

/** True for the marked folder under any path, and for its file system snapshots. */
export function hasMark(fileSystem: FileSystem, path: string, mark: FolderMark): boolean {
  const { number, birth } = markFolder(fileSystem, path);
  return number === mark.number && (birth === null || mark.birth === null || birth === mark.birth);
}

/** Whether both paths lead to one folder now. False for a folder and its snapshot. */
export function isSameFolder(fileSystem: FileSystem, path: string, otherPath: string): boolean {
  if (path === otherPath) return true;
  const one = ifReachable(() => fileSystem.inode?.(path));
  const other = ifReachable(() => fileSystem.inode?.(otherPath));
  if (!one || !other) return false;
  return one.fileSystemId === other.fileSystemId && one.number === other.number;
}

/** Whether the marked folder is still at its path, and is another folder than `own`. */
export function isElsewhere(fileSystem: FileSystem, mark: FolderMark, own: string): boolean {
  const isThere = ifReachable(() => hasMark(fileSystem, mark.path, mark)) === true;
  return isThere && !isSameFolder(fileSystem, mark.path, own);
}

/** Whether the entry is a symbolic link or a mount point, which a copy of its parent may share. */
export function leadsElsewhere(fileSystem: FileSystem, path: string): boolean {
  if (fileSystem.stat(path)?.isLink === true) return true;
  const own = fileSystem.inode?.(path);
  return own?.fileSystemId !== fileSystem.inode?.(parentOf(path))?.fileSystemId;
}

/** Whether the file has a second hard link, as after `cp -al`. */
export function hasOtherName(fileSystem: FileSystem, path: string): boolean {
  return (fileSystem.inode?.(path)?.links ?? 1) > 1;
}
