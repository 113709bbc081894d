/**
 * A file system that drops every change, to read a store that must stay as it is. Recovery itself
 * runs over it, and reports what it would do.
 */
import { SystemError } from '../system-error.ts';
import type { FileHandle, FileSystem } from './file-system.ts';

const ignore = (): void => undefined;

/** `replaced`: contents by path, which reads get in place of the disk's; null hides a file. */
export function unchangedFiles(
  files: FileSystem,
  replaced: ReadonlyMap<string, Uint8Array | null> = new Map(),
): FileSystem {
  return {
    open: (path, { create }) => {
      const bytes = create === true ? new Uint8Array(0) : replaced.get(path);
      if (bytes === null) throw new SystemError('ENOENT', 'open', path);
      return bytes === undefined ? readOnly(files.open(path, { access: 'read' })) : inMemory(bytes);
    },
    list: (path) => {
      const names = new Set(files.list(path));
      for (const [file, bytes] of replaced) {
        const name = file.slice(file.lastIndexOf('/') + 1);
        if (file === `${path}/${name}`) names[bytes === null ? 'delete' : 'add'](name);
      }
      return [...names].sort();
    },
    stat: (path) => {
      const bytes = replaced.get(path);
      return bytes === undefined
        ? files.stat(path)
        : bytes && { kind: 'file', bytes: bytes.length };
    },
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

function inMemory(bytes: Uint8Array): FileHandle {
  const read: FileHandle['read'] = (target, offset, length, position) => {
    const part = bytes.subarray(position, position + length);
    target.set(part, offset);
    return part.length;
  };
  return {
    ...changes,
    read,
    // A read may be short.
    readVector: ([first], position) => (first ? read(first, 0, first.length, position) : 0),
    size: () => bytes.length,
    isNamed: () => true,
    close: ignore,
  };
}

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
