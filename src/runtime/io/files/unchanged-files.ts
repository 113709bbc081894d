/**
 * A file system that drops every change, to read a store that must stay as it is. Recovery itself
 * runs over it, and reports what it would do.
 */
import type { FileHandle, FileSystem } from './file-system.js';

const ignore = (): void => undefined;

export function unchangedFiles(files: FileSystem): FileSystem {
  return {
    open: (path, { create }) =>
      create === true ? emptyFile : readOnly(files.open(path, { access: 'read' })),
    list: (path) => files.list(path),
    stat: (path) => files.stat(path),
    space: (path) => files.space(path),
    inode: files.inode,
    makeDirectory: ignore,
    rename: ignore,
    unlink: ignore,
    removeTree: ignore,
    syncDirectory: ignore,
  };
}

const changes: Pick<FileHandle, 'write' | 'writeVector' | 'sync' | 'truncate' | 'allocate'> = {
  write: (_, __, length) => length,
  writeVector: (sources) => sources.reduce((sum, { length }) => sum + length, 0),
  sync: ignore,
  truncate: ignore,
  allocate: () => true,
};

const emptyFile: FileHandle = {
  ...changes,
  read: () => 0,
  readVector: () => 0,
  size: () => 0,
  isNamed: () => true,
  close: ignore,
};

function readOnly(handle: FileHandle): FileHandle {
  return {
    ...changes,
    read: (...place) => handle.read(...place),
    readVector: (...place) => handle.readVector(...place),
    size: () => handle.size(),
    isNamed: () => handle.isNamed(),
    close: () => handle.close(),
  };
}
