/** Small files through libuv's threads. */
import { constants, fsync } from 'node:fs';
import { type FileHandle, open, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { SystemError } from '../system-error.ts';
import { unlessRejected } from '../system-failure.ts';
import type { BackgroundFiles } from './background-files.ts';
import { unsyncableFolderCodes } from './file-system-node.ts';
import { isWindows, unflushableCodes, whenReleased } from './windows-files.ts';

/** New files are private to their owner. */
const fileMode = 0o600;

export function nodeBackgroundFiles(): BackgroundFiles {
  return {
    read,
    append,
    rename: (from, to) => whenReleased(() => rename(from, to)),
    replace,
    syncDirectory,
  };
}

/** Runs `work` on a file or a store as soon as it is open, and closes it whatever happens. */
export async function withHandle<Handle extends { close(): Promise<void> }, T>(
  opening: Promise<Handle> | Handle,
  work: (handle: Handle) => Promise<T>,
): Promise<T> {
  const handle = await opening;
  try {
    return await work(handle);
  } finally {
    await handle.close();
  }
}

async function read(path: string, bytesMax: number): Promise<Uint8Array | null> {
  // Without O_NONBLOCK a named pipe in the file's place would hold one of libuv's threads.
  const flags = constants.O_RDONLY | constants.O_NONBLOCK;
  const opened = await unlessRejected(open(path, flags), 'ENOENT');
  if (opened === null) return null;
  return withHandle(opened, async (handle) => {
    const { size } = await handle.stat();
    // One byte more than expected: the file may have grown since the stat.
    let bytes = Buffer.allocUnsafeSlow(Math.min(size, bytesMax) + 1);
    let length = 0;
    while (length <= bytesMax) {
      if (length === bytes.length)
        bytes = Buffer.concat([bytes], Math.min(2 * length, bytesMax + 1));
      const { bytesRead } = await handle.read(bytes, length, bytes.length - length, length);
      if (bytesRead === 0) return bytes.subarray(0, length);
      length += bytesRead;
    }
    throw new SystemError('EFBIG', 'read', path);
  });
}

function append(path: string, bytes: Uint8Array): Promise<number> {
  return withHandle(open(path, 'a', fileMode), async (handle) => {
    await handle.appendFile(bytes);
    await syncHandle(handle);
    const { size } = await handle.stat();
    // The file may be new, so its name needs a sync too.
    if (size === bytes.length) await syncDirectory(dirname(path));
    return size;
  });
}

async function replace(path: string, bytes: Uint8Array): Promise<void> {
  const partial = `${path}.partial`;
  await withHandle(open(partial, 'w', fileMode), async (handle) => {
    await handle.writeFile(bytes);
    await syncHandle(handle);
  });
  await whenReleased(() => rename(partial, path));
  await syncDirectory(dirname(path));
}

/** By the descriptor: under Yarn's Plug'n'Play, `sync` of a handle throws. */
export function syncHandle({ fd }: FileHandle): Promise<void> {
  return new Promise((resolve, reject) => {
    fsync(fd, (error) => (error === null ? resolve() : reject(error)));
  });
}

export function syncFile(path: string): Promise<void> {
  return whenReleased(() => syncPath(path));
}

export async function syncDirectory(path: string): Promise<void> {
  const tolerated = [...unsyncableFolderCodes, ...(isWindows ? unflushableCodes : [])];
  await whenReleased(() => unlessRejected(syncPath(path), ...tolerated));
}

function syncPath(path: string): Promise<void> {
  return withHandle(open(path, isWindows ? 'r+' : 'r'), syncHandle);
}
