/** Measures the disk usage of a folder that may be written meanwhile. */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf } from '../../base/index.js';

/** Unit of `blocks`, whatever the file system's own is. */
const blockBytes = 512;

/**
 * Recursive disk usage of a folder; 0 if it is absent. Follows links: a node's folder may be on a
 * separate drive. `skipped`: names that are left out at every depth.
 */
export function folderBytes(path: string, skipped: readonly string[] = []): Promise<number> {
  return bytesBelow(path, new Set(), skipped);
}

/** `counted`: files and folders that were already counted under another name. */
async function bytesBelow(
  path: string,
  counted: Set<string>,
  skipped: readonly string[],
): Promise<number> {
  try {
    const found = await stat(path);
    const file = `${found.dev}:${found.ino}`;
    if (counted.has(file)) return 0;
    counted.add(file);
    const ownBytes = found.blocks * blockBytes;
    if (!found.isDirectory()) return ownBytes;
    const names = (await readdir(path)).filter((name) => !skipped.includes(name));
    const sizes = await Promise.all(
      names.map((name) => bytesBelow(join(path, name), counted, skipped)),
    );
    return sizes.reduce((sum, size) => sum + size, ownBytes);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return 0;
    throw error;
  }
}
