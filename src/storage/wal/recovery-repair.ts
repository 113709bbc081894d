/**
 * The writes of recovery, made after the scan. Each step can be interrupted and repeated.
 *
 * - Blocks whose content is known (a copy of a segment header, an idle mark) are rewritten.
 * - Removed data is first saved in `<directory>/aside`, synced under a synced name.
 * - A torn region is zeroed. Interrupted, it is still torn: the sector that was missing stays zero.
 * - The tail that is not proved synced is written again, byte for byte, and synced: after a sync
 *   that failed, the page cache may hold clean pages that never reached the disk.
 */
import { basename, dirname } from 'node:path';
import { alignUp } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type FileHandle, type FileSystem, withFile, writeWhole } from '../../runtime/io/index.ts';
import type { BlockRepair } from './recovery-scan.ts';
import type { FoundSegment } from './segment-files.ts';
import { SegmentWindow } from './segment-window.ts';

const chunkBytes = 1 << 20;

/** Sized to the work, so that a small log recovers quickly. */
function chunkFor(bytes: number): Uint8Array {
  return new Uint8Array(Math.min(chunkBytes, alignUp(bytes, limits.blockBytes)));
}

export function repairBlock(fileSystem: FileSystem, repair: BlockRepair): void {
  changeFile(fileSystem, repair.path, (handle) => {
    writeWhole(handle, repair.bytes, repair.bytes.length, repair.offset);
  });
}

/** Saves file[offset, end) of a segment; returns the path of the copy. */
export function saveAside(
  fileSystem: FileSystem,
  directory: string,
  segment: FoundSegment,
  offset: number,
  end: number,
): string {
  const path = asidePath(fileSystem, directory, `${basename(segment.path)}-${offset}`);
  withFile(fileSystem, segment.path, { access: 'read' }, (source) => {
    const window = new SegmentWindow(chunkFor(end - offset));
    window.attach(source);
    withFile(fileSystem, path, { access: 'read-write', create: true }, (target) => {
      for (let at = offset; at < end; at += chunkBytes) {
        const length = Math.min(chunkBytes, end - at);
        const start = window.load(at, length, end);
        writeWhole(target, window.bytes.subarray(start), length, at - offset);
      }
      target.sync();
    });
  });
  fileSystem.syncDirectory(asideDirectory(directory));
  return path;
}

export function moveAside(fileSystem: FileSystem, directory: string, segmentPath: string): string {
  const path = asidePath(fileSystem, directory, basename(segmentPath));
  fileSystem.rename(segmentPath, path);
  fileSystem.syncDirectory(asideDirectory(directory));
  fileSystem.syncDirectory(dirname(segmentPath));
  return path;
}

/** Writes zeros over file[offset, end), whole blocks, and syncs. */
export function zeroRegion(
  fileSystem: FileSystem,
  path: string,
  offset: number,
  end: number,
): void {
  const to = alignUp(end, limits.blockBytes);
  const zeros = chunkFor(to - offset);
  changeFile(fileSystem, path, (handle) => {
    for (let at = offset; at < to; at += chunkBytes) {
      writeWhole(handle, zeros, Math.min(chunkBytes, to - at), at);
    }
  });
}

/** Extends a truncated file to its full size with zeros. */
export function fullSize(fileSystem: FileSystem, path: string, fileBytes: number): void {
  if (fileSystem.stat(path)?.bytes === fileBytes) return;
  changeFile(fileSystem, path, (handle) => handle.truncate(fileBytes));
}

/** Reads file[offset, end) and writes the same bytes in the same place, then syncs. */
export function rewriteRegion(
  fileSystem: FileSystem,
  path: string,
  offset: number,
  end: number,
): void {
  changeFile(fileSystem, path, (handle) => {
    const window = new SegmentWindow(chunkFor(end - offset));
    window.attach(handle);
    for (let at = offset; at < end; at += chunkBytes) {
      const length = Math.min(chunkBytes, end - at);
      const start = window.load(at, length, end);
      if (!window.isUnreadable(at, length))
        writeWhole(handle, window.bytes.subarray(start), length, at);
    }
  });
}

function changeFile(fileSystem: FileSystem, path: string, write: (file: FileHandle) => void): void {
  withFile(fileSystem, path, { access: 'read-write' }, (handle) => {
    write(handle);
    handle.sync();
  });
}

function asideDirectory(directory: string): string {
  return `${directory}/aside`;
}

/** An unused path; creates its folder if needed. */
function asidePath(fileSystem: FileSystem, directory: string, name: string): string {
  const folder = asideDirectory(directory);
  if (fileSystem.stat(folder) === null) fileSystem.makeDirectory(folder);
  fileSystem.syncDirectory(directory);
  let path = `${folder}/${name}`;
  for (let i = 2; fileSystem.stat(path) !== null; i++) path = `${folder}/${name}-${i}`;
  return path;
}
