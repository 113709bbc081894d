/**
 * A marker file beside the state says that it must be rebuilt, because a record failed its checksum
 * in a read. An audit of LevelDB's blocks may miss that: a compaction rewrites a damaged record
 * with a valid block checksum. The rebuild removes the marker, while the store is open or at the
 * next open.
 */
import { type FileSystem, readWhole, withFile, writeSmallFile } from '../../../runtime/io/index.js';

const markerBytesMax = 4096;

function markerPath(directory: string): string {
  return `${directory}/state.doubt`;
}

/** The reason in the marker, or null without one. */
export function readCorruptionMarker(fileSystem: FileSystem, directory: string): string | null {
  const path = markerPath(directory);
  const stat = fileSystem.stat(path);
  if (stat === null) return null;
  const bytes = Buffer.alloc(Math.min(stat.bytes, markerBytesMax));
  return withFile(fileSystem, path, { access: 'read' }, (file) => {
    return bytes.toString('utf8', 0, readWhole(file, bytes, bytes.length, 0));
  });
}

/** Writes the marker durably, unless it exists. */
export function writeCorruptionMarker(
  fileSystem: FileSystem,
  directory: string,
  why: string,
): void {
  const path = markerPath(directory);
  if (fileSystem.stat(path) !== null) return;
  writeSmallFile(fileSystem, path, Buffer.from(why).subarray(0, markerBytesMax));
  fileSystem.syncDirectory(directory);
}

export function removeCorruptionMarker(fileSystem: FileSystem, directory: string): void {
  const path = markerPath(directory);
  if (fileSystem.stat(path) === null) return;
  fileSystem.unlink(path);
  fileSystem.syncDirectory(directory);
}
