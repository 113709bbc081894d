/** Decides whether a plain store opens on the event loop; see docs/internals/THREADS.md. */
import { limits } from '../../../runtime/config/index.ts';
import { type FileSystem, unlessRefused, whyNoThreads } from '../../../runtime/io/index.ts';
import { logDirectory } from '../../../storage/wal/index.ts';
import { findState } from '../folder/state-copy.ts';

/** Whether an open reads little, not counting the tables of a small state. */
export function isLightFolder(files: FileSystem, directory: string): boolean {
  // A store that could never start a thread, or sync, is refused by its open.
  if (whyNoThreads() !== null || process.permission !== undefined) return false;
  const stateBytes = () => sumOf(sizesOf(files, findState(files, directory), /^MANIFEST|\.log$/));
  const bytes = unlessRefused(() => logBytesOf(files, directory) + stateBytes());
  return bytes !== null && bytes <= limits.lightOpenBytesMax;
}

/** Bytes of the segments in a data folder. */
export function logBytesOf(files: FileSystem, directory: string): number {
  return sumOf(segmentSizesOf(files, directory));
}

/** Oldest first. */
export function segmentSizesOf(files: FileSystem, directory: string): number[] {
  return sizesOf(files, logDirectory(directory), /\.wal$/);
}

function sizesOf(files: FileSystem, folder: string, pattern: RegExp): number[] {
  if (files.stat(folder) === null) return [];
  const names = files.list(folder).filter((name) => pattern.test(name));
  return names.sort().map((name) => files.stat(`${folder}/${name}`)?.bytes ?? 0);
}

export function sumOf(sizes: readonly number[]): number {
  return sizes.reduce((sum, bytes) => sum + bytes, 0);
}
