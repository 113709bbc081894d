/** Small files through libuv's threads. */
import { constants, fsync } from 'node:fs';
import { type FileHandle, open, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { codeOf } from '../../base/index.js';
import { SystemError } from '../system-error.js';
import type { BackgroundFiles } from './background-files.js';

/** New files are private to their owner. */
const fileMode = 0o600;

export function nodeBackgroundFiles(): BackgroundFiles {
  return { read, append, rename, replace };
}

async function read(path: string, bytesMax: number): Promise<Uint8Array | null> {
  const handle = await openIfThere(path);
  if (handle === null) return null;
  try {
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
  } finally {
    await handle.close();
  }
}

/** Without O_NONBLOCK a named pipe in the file's place would hold one of libuv's threads. */
async function openIfThere(path: string): Promise<FileHandle | null> {
  try {
    return await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return null;
    throw error;
  }
}

async function append(path: string, bytes: Uint8Array): Promise<number> {
  const handle = await open(path, 'a', fileMode);
  try {
    await handle.appendFile(bytes);
    await syncHandle(handle);
    const { size } = await handle.stat();
    // The file may be new, so its name needs a sync too.
    if (size === bytes.length) await syncPath(dirname(path));
    return size;
  } finally {
    await handle.close();
  }
}

async function replace(path: string, bytes: Uint8Array): Promise<void> {
  const partial = `${path}.partial`;
  const handle = await open(partial, 'w', fileMode);
  try {
    await handle.writeFile(bytes);
    await syncHandle(handle);
  } finally {
    await handle.close();
  }
  await rename(partial, path);
  await syncPath(dirname(path));
}

/** By the descriptor: under Yarn's Plug'n'Play, `sync` of a handle throws. */
export function syncHandle({ fd }: FileHandle): Promise<void> {
  return new Promise((resolve, reject) => {
    fsync(fd, (error) => (error === null ? resolve() : reject(error)));
  });
}

/** Of a folder or a file. */
export async function syncPath(path: string): Promise<void> {
  const handle = await open(path, 'r');
  try {
    await syncHandle(handle);
  } finally {
    await handle.close();
  }
}
