/**
 * Files on Windows, with the behaviour that FileSystem promises. docs/internals/WINDOWS.md has the
 * rules of Windows and their sources.
 */
import { dirname } from 'node:path';
import { codeOf } from '../../base/index.ts';
import { unlessRefused } from '../system-failure.ts';
import { setTimeout } from '../time/real-timers.ts';
import type { FileSystem } from './file-system.ts';
import { withFile } from './transfer.ts';

export const isWindows = process.platform === 'win32';
const deletedPrefix = '.themis-deleted-';

/** UV_FS_O_EXLOCK, which node:fs does not name: every other open fails with EBUSY until the close. */
export const exclusiveFlag = 0x1000_0000;

/** Refusals to flush a folder: without the right to add files, as in `C:\`, and on some shares. */
export const unflushableCodes = ['EPERM', 'EISDIR'];

/** Retries of a call while another program holds the file. As in SQLite, they take 1,375 ms. */
export const heldRetries = { maxRetries: 10, retryDelay: 25 };

/** The engine splits paths at `/`, and spells a drive one way: `C:` for `c:` and `\\?\C:`. */
export function withSlashes(path: string): string {
  if (!isWindows) return path;
  return path.replaceAll('\\', '/').replace(/^(?:\/\/\?\/)?(\w:)/, (_, name) => name.toUpperCase());
}

/** A new name for a file that is being deleted. */
export function deletedPathIn(folder: string): string {
  // The global loads at its first use; an import would slow the start of every thread.
  return `${folder}/${deletedPrefix}${crypto.randomUUID()}`;
}

function hasHeldCode(error: unknown): boolean {
  return /^(EBUSY|EPERM|ENOTEMPTY)$/.test(codeOf(error) ?? '');
}

/** On Windows, repeats a call while a virus scanner or an indexer may be holding its file. */
export async function whenReleased<T>(call: () => Promise<T>, mayBeHeld = hasHeldCode): Promise<T> {
  for (let retry = 1; ; retry++) {
    try {
      return await call();
    } catch (error) {
      if (!isWindows || retry > heldRetries.maxRetries || !mayBeHeld(error)) throw error;
      await new Promise<void>((resolve) => setTimeout(resolve, retry * heldRetries.retryDelay));
    }
  }
}

export function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** Lets the unwritten parts of a file take no space; only the addon has that call. */
export type SparseCall = (path: string) => unknown;

/** `files` follows the rules of Windows. */
export function windowsFiles(files: FileSystem, sparse?: SparseCall, sleep = block): FileSystem {
  const retrying = <T>(call: () => T): T => {
    for (let retry = 1; ; retry++) {
      try {
        return call();
      } catch (error) {
        if (retry > heldRetries.maxRetries || !hasHeldCode(error)) throw error;
        sleep(retry * heldRetries.retryDelay);
      }
    }
  };
  // A deleted file keeps its name until its last handle closes, so it gets a hidden name first.
  // If the deletion fails or is cut off, `list` repeats it.
  const discard = (path: string, folder: string): void => {
    const deleted = deletedPathIn(folder);
    retrying(() => files.rename(path, deleted));
    unlessRefused(() => files.unlink(deleted));
  };
  const removeTree = (path: string, outside: string): void => {
    const found = own.stat(path);
    if (found?.kind === 'file') discard(path, outside);
    const names = found?.kind === 'directory' && found.isLink !== true ? own.list(path) : [];
    for (const name of names) removeTree(`${path}/${name}`, outside);
    retrying(() => files.removeTree(path));
  };
  const own: FileSystem = {
    open: (path, options) => {
      const handle = retrying(() => files.open(path, options));
      if (options.access === 'read') {
        // Only a handle that may write can flush its file.
        handle.sync = () => withFile(own, path, { access: 'read-write' }, (file) => file.sync());
      }
      const truncate = handle.truncate.bind(handle);
      handle.truncate = (length) => {
        if (length > handle.size()) sparse?.(path);
        truncate(length);
      };
      return handle;
    },
    list: (path) =>
      retrying(() => files.list(path)).filter((name) => {
        if (!name.startsWith(deletedPrefix)) return true;
        unlessRefused(() => files.removeTree(`${path}/${name}`));
        return false;
      }),
    stat: (path) => retrying(() => files.stat(path)),
    makeDirectory: (path) => retrying(() => files.makeDirectory(path)),
    rename: (from, to) => {
      // A rename replaces no folder, not even an empty one.
      const areFolders = [to, from].every((path) => own.stat(path)?.kind === 'directory');
      if (areFolders && from !== to && own.list(to).length === 0) own.removeTree(to);
      retrying(() => files.rename(from, to));
    },
    unlink: (path) => {
      if (own.stat(path)?.kind === 'file') discard(path, dirname(path));
      else files.unlink(path);
    },
    removeTree: (path) => removeTree(path, dirname(path)),
    syncDirectory: (path) =>
      void retrying(() => unlessRefused(() => files.syncDirectory(path), ...unflushableCodes)),
    space: (path) => files.space(path),
    inode: files.inode,
  };
  return own;
}
