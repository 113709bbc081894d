/** Reserves file descriptors for work that must continue while the process has run out of them. */
import { devNull } from 'node:os';
import { codeOf } from '../../base/index.ts';
import type { FileHandle, FileSystem } from './file-system.ts';

/**
 * Wraps a file system so that calls which find no free descriptor use one of `count` reserved ones.
 */
export function withDescriptors(fileSystem: FileSystem, count: number): FileSystem {
  const kept: FileHandle[] = [];
  const run = <T>(call: () => T): T => {
    try {
      keep(fileSystem, kept, count);
      return call();
    } catch (error) {
      if (!isShortage(error) || kept.length === 0) throw error;
      release(kept);
      return call();
    }
  };
  return {
    open: (path, options) => run(() => fileSystem.open(path, options)),
    list: (path) => run(() => fileSystem.list(path)),
    syncDirectory: (path) => run(() => fileSystem.syncDirectory(path)),
    removeTree: (path) => run(() => fileSystem.removeTree(path)),
    stat: (path) => fileSystem.stat(path),
    makeDirectory: (path) => fileSystem.makeDirectory(path),
    rename: (from, to) => fileSystem.rename(from, to),
    unlink: (path) => fileSystem.unlink(path),
    space: (path) => fileSystem.space(path),
    inode: fileSystem.inode,
  };
}

/** Whether the process can open `count` more files. */
export function hasDescriptors(fileSystem: FileSystem, count: number): boolean {
  const opened: FileHandle[] = [];
  const isShort = !keep(fileSystem, opened, count);
  release(opened);
  return !isShort;
}

/** Returns false if the process has fewer descriptors left. */
function keep(fileSystem: FileSystem, kept: FileHandle[], count: number): boolean {
  try {
    while (kept.length < count) kept.push(fileSystem.open(devNull, { access: 'read' }));
    return true;
  } catch (error) {
    // Some containers have no null device.
    return !isShortage(error);
  }
}

function release(kept: FileHandle[]): void {
  for (const handle of kept.splice(0)) handle.close();
}

function isShortage(error: unknown): boolean {
  return codeOf(error) === 'EMFILE' || codeOf(error) === 'ENFILE';
}
