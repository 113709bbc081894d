/** Measures the disk usage of a folder that may be written meanwhile. */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { unlessRejected } from '../system-failure.ts';

/** Unit of `blocks`, whatever the file system's own is. */
const blockBytes = 512;

/** Receives each file that is counted. */
type FileVisitor = (path: string, bytes: number) => void;

/**
 * Recursive disk usage of a folder; 0 if it is absent. Follows links: a node's folder may be on a
 * separate drive.
 */
export async function folderBytes(folder: string, visit?: FileVisitor): Promise<number> {
  return (await folderUsage(folder, [], visit)).folderBytes;
}

export interface FolderUsage {
  readonly folderBytes: number;
  /** The part of `folderBytes` that grows with the data. */
  readonly dataBytes: number;
}

/** Like `folderBytes`. `notData`: names that `dataBytes` leaves out, at every depth. */
export async function folderUsage(
  folder: string,
  notData: readonly string[],
  visit?: FileVisitor,
): Promise<FolderUsage> {
  const postponed: string[] = [];
  /** Files and folders that were already counted under another name. */
  const counted = new Set<string>();
  const bytesAt = async (path: string): Promise<number> => {
    const found = await unlessRejected(stat(path), 'ENOENT');
    if (found === null) return 0;
    const file = `${found.dev}:${found.ino}`;
    if (counted.has(file)) return 0;
    counted.add(file);
    const ownBytes = found.blocks * blockBytes;
    if (!found.isDirectory()) {
      visit?.(path, ownBytes);
      return ownBytes;
    }
    const listed = await unlessRejected(readdir(path), 'ENOENT');
    if (listed === null) return 0;
    const names = listed.filter((name) => !notData.includes(name));
    for (const name of notData) if (listed.includes(name)) postponed.push(join(path, name));
    const sizes = await Promise.all(names.map((name) => bytesAt(join(path, name))));
    return sizes.reduce((sum, size) => sum + size, ownBytes);
  };
  const dataBytes = await bytesAt(folder);
  let total = dataBytes;
  // The list grows during this loop, if such a name lies below another.
  for (const path of postponed) total += await bytesAt(path);
  return { folderBytes: total, dataBytes };
}
