/**
 * Disk space that is kept free for the state. LevelDB needs space in order to free space: a
 * compaction writes new tables before it deletes the old ones.
 */

import { MiB } from '../../base/index.ts';
import { unlessRefused } from '../system-failure.ts';
import type { FileSystem, Space } from './file-system.ts';

/** One table with all that it overlaps one level below: about a dozen of 16 MiB. */
const compactionBytes = 256 * MiB;
/** On a small file system only this fraction is kept free, and the state uses small tables. */
const smallestPart = 1 / 8;
/**
 * With small tables a compaction still takes the first level whole (10 MiB), and the tables above
 * it.
 */
const smallCompactionBytes = 32 * MiB;
/** On a tiny file system the state gets this fraction instead. */
const tinyPart = 1 / 3;

/** Below this much free space, writes that need space are refused. */
export function stateSpaceOf({ totalBytes }: Pick<Space, 'totalBytes'>): number {
  const small = Math.min(smallCompactionBytes, totalBytes * tinyPart);
  return Math.min(compactionBytes, Math.floor(Math.max(small, totalBytes * smallestPart)));
}

/** Null where the system does not report space: then a full disk shows when it refuses a write. */
export function spaceOf(fileSystem: FileSystem, folder: string): Space | null {
  return unlessRefused(() => fileSystem.space(folder));
}
