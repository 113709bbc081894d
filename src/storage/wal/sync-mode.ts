/**
 * How writes of the log become durable.
 *
 *   direct     O_DIRECT | O_DSYNC: every write is on the disk when it returns, without the cache
 *   dsync      O_DSYNC: the same, through the cache
 *   fdatasync  one write, then one fdatasync
 *   buffered   writes reach the cache; sync() is called periodically
 *
 * Where O_DIRECT or O_DSYNC is missing or not durable (EINVAL), `fdatasync` takes their
 * place: it promises the same, and the status of the log names both. Some open a file with O_DIRECT
 * and then refuse a write of 4 KiB: XFS with larger sectors, shares over SMB or 9P. So the open
 * tries one such write.
 */
import { codeOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  alignedBytes,
  type FileHandle,
  type FileSystem,
  readWhole,
  writeWhole,
} from '../../runtime/io/index.ts';

export const syncModes = ['direct', 'dsync', 'fdatasync', 'buffered'] as const;
export type SyncMode = (typeof syncModes)[number];

export interface SyncedFile {
  readonly handle: FileHandle;
  /** The effective mode. */
  readonly mode: SyncMode;
}

/** Opens an existing segment for writing in this mode, or in the fallback mode if unsupported. */
export function openSynced(fileSystem: FileSystem, path: string, mode: SyncMode): SyncedFile {
  try {
    const handle = openInMode(fileSystem, path, mode);
    if (mode === 'direct') rewriteFirstBlock(handle);
    return { handle, mode };
  } catch (error) {
    if (codeOf(error) !== 'EINVAL' || !isSyncedByFlag(mode)) throw error;
    return { handle: openInMode(fileSystem, path, 'fdatasync'), mode: 'fdatasync' };
  }
}

/** Opens an existing segment for writing in exactly this mode. */
export function openInMode(fileSystem: FileSystem, path: string, mode: SyncMode): FileHandle {
  return fileSystem.open(path, {
    access: 'read-write',
    ...(isSyncedByFlag(mode) && { sync: mode }),
  });
}

function isSyncedByFlag(mode: SyncMode): mode is 'direct' | 'dsync' {
  return mode === 'direct' || mode === 'dsync';
}

/** Rewrites the existing bytes; closes the file when that fails. */
function rewriteFirstBlock(handle: FileHandle): void {
  const block = alignedBytes(limits.blockBytes);
  try {
    readWhole(handle, block, block.length, 0);
    writeWhole(handle, block, block.length, 0);
  } catch (error) {
    handle.close();
    throw error;
  }
}
