/**
 * Folders in memory, for devices that stand in for separate disks. Only Linux offers them to every
 * user.
 */
import fs from 'node:fs';
import path from 'node:path';

const root = '/dev/shm';

/** Bytes that fit there; 0 where there is no such place. */
export function memoryRoom(): number {
  if (process.platform !== 'linux' || !fs.existsSync(root)) return 0;
  const { bavail, bsize } = fs.statfsSync(root);
  return bavail * bsize;
}

/** Creates a folder, which the caller removes. */
export function makeMemoryFolder(): string {
  return fs.mkdtempSync(path.join(root, 'themis-bench-'));
}
