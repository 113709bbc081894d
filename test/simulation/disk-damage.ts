/**
 * Damage to bytes that were written and synced: flipped bits, sectors of garbage, misdirected
 * writes, and stale blocks.
 *
 * Only detectable damage is fair. A log block that reverts to its earlier contents looks unwritten,
 * and only the blocks after it prove otherwise. So a stale block is never the last one of a file.
 */

import { isZero } from '../../src/runtime/base/index.ts';
import type { RandomStream } from '../../src/runtime/io/index.ts';
import type { MemoryFileSystem } from '../doubles/index.ts';

const blockBytes = 4_096;

/** Damages a file in the folder of a node that does not run. Returns what was done, or null. */
export function damage(
  disk: MemoryFileSystem,
  older: MemoryFileSystem | null,
  draw: RandomStream,
  folder = '/data',
): string | null {
  const paths = disk.paths().filter((path) => {
    return path.startsWith(folder) && (disk.stat(path)?.bytes ?? 0) > 0;
  });
  // Most of what there is to lose is in segments of the log.
  const logs = paths.filter((path) => path.endsWith('.wal'));
  const chosen = logs.length > 0 && draw.chance(0.7) ? logs : paths;
  const path = chosen[draw.below(Math.max(1, chosen.length))];
  if (path === undefined) return null;
  const used = usedBytes(disk.bytesOf(path));
  if (used === 0) return null;
  const block = draw.below(Math.max(1, Math.ceil(used / blockBytes) - 1));
  const isInside = (block + 2) * blockBytes <= used;
  switch (draw.below(4)) {
    case 0:
      disk.corruptSector(path, draw.below(Math.ceil(used / 512)), draw);
      return `a sector of ${path} is rubbish`;
    case 1: {
      if (!isInside) return flipBits(disk, path, used, draw);
      const from = draw.below(Math.floor(used / blockBytes));
      const bytes = disk.bytesOf(path).slice(from * blockBytes, (from + 1) * blockBytes);
      disk.overwrite(path, bytes, block * blockBytes);
      return `block ${block} of ${path} was overwritten by block ${from}`;
    }
    case 2: {
      if (!isInside || older === null || older.stat(path) === null) {
        return flipBits(disk, path, used, draw);
      }
      const before = older.bytesOf(path).slice(block * blockBytes, (block + 1) * blockBytes);
      const bytes = new Uint8Array(blockBytes);
      bytes.set(before);
      disk.overwrite(path, bytes, block * blockBytes);
      return `block ${block} of ${path} is as it was before`;
    }
    default:
      return flipBits(disk, path, used, draw);
  }
}

/** Makes a hole in the newest segment of a log, a few batches before its end. */
export function damageRecent(disk: MemoryFileSystem, draw: RandomStream): string | null {
  const paths = disk.paths().filter((path) => path.endsWith('.wal'));
  const newest = paths
    .filter((path) => usedBytes(disk.bytesOf(path)) > blockBytes)
    .sort()
    .at(-1);
  if (newest === undefined) return null;
  const blocks = Math.ceil(usedBytes(disk.bytesOf(newest)) / blockBytes);
  const block = Math.max(1, blocks - 2 - draw.below(6));
  disk.corruptSector(newest, (block * blockBytes) / 512, draw);
  return `block ${block} of ${blocks} of ${newest} is rubbish`;
}

function flipBits(disk: MemoryFileSystem, path: string, used: number, draw: RandomStream): string {
  const flips = 1 + draw.below(4);
  for (let i = 0; i < flips; i++) disk.flipBit(path, draw.below(used), draw.below(8));
  return `${flips} bits of ${path} flipped`;
}

/** Up to the last block that is not zero. */
function usedBytes(bytes: Uint8Array): number {
  let end = bytes.length;
  while (end > 0) {
    const start = Math.max(0, Math.floor((end - 1) / blockBytes) * blockBytes);
    if (!isZero(bytes.subarray(start, end))) return end;
    end = start;
  }
  return 0;
}
