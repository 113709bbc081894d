/**
 * A marker file beside the state says that it must be rebuilt, because a record failed its checksum
 * in a read. An audit of LevelDB's blocks may miss that: a compaction rewrites a damaged record
 * with a valid block checksum. The rebuild removes the marker, while the store is open or at the
 * next open.
 */
import { isThemisError, type ThemisError } from '../../../runtime/base/index.js';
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

/** Whether LevelDB's files are damaged, or cannot be read or written: the state has to be rebuilt. */
export function isStateBroken(error: unknown): error is ThemisError {
  return isThemisError(error, 'THEMIS_STATE_CORRUPT') || isThemisError(error, 'THEMIS_IO');
}

/**
 * Writes the marker in the background, after the first read that finds damage.
 *
 * Invariant: the marker is written at most once between two rebuilds, unless the write fails.
 */
export class CorruptionMarker {
  readonly #write: (error: ThemisError) => Promise<unknown>;
  #writing: Promise<unknown> | null = null;

  constructor(write: (error: ThemisError) => Promise<unknown>) {
    this.#write = write;
  }

  /** True from a failed read until the state is rebuilt. */
  get isMarked(): boolean {
    return this.#writing !== null;
  }

  /** Called with the error of every failed read. */
  readFailed(error: unknown): void {
    if (this.#writing !== null || !isThemisError(error, 'THEMIS_STATE_CORRUPT')) return;
    // The read fails either way; the next failed read retries the marker.
    this.#writing = this.#write(error).catch(() => {
      this.#writing = null;
    });
  }

  /** Called when reads have switched to a rebuilt state. */
  stateRebuilt(): void {
    this.#writing = null;
  }

  /** Resolves when no marker is being written. */
  async settled(): Promise<void> {
    await this.#writing;
  }
}
