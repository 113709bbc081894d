/**
 * The file `log/reserve` holds disk space for the next open. Other programs can take free space and
 * a released ballast, so this file stays while the log runs, even on a full disk. A log without
 * room for a segment gets a part of it.
 */
import { isThemisError, KiB } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type FileSystem,
  isIgnoredName,
  spaceOf,
  stateSpaceOf,
  systemFailure,
  unlessRefused,
  withFile,
} from '../../runtime/io/index.ts';
import { writeFiller } from './preparation.ts';
import { openBytes, releasesForOpens } from './space-plan.ts';

const reserveName = 'reserve';
/** The reserve grows by this much at least, so that a disk that stays full is rarely written. */
const growthBytesMin = 64 * KiB;

export function logDirectory(directory: string): string {
  return `${directory}/log`;
}

/**
 * Deletes the files of the log that hold space, the reserve last, until the folder can be opened.
 * The caller holds the lock of the folder, and its log is not open. False if none was deleted.
 */
export function releaseReserve(
  fileSystem: FileSystem,
  directory: string,
  wantedBytes = openBytes,
): boolean {
  const folder = logDirectory(directory);
  if (fileSystem.stat(folder) === null) return false;
  const names = fileSystem
    .list(folder)
    .filter((name) => !isIgnoredName(name) && !/\.(wal|lost|superseded(-\d+)?)$/.test(name));
  names.sort((a, b) => Number(a === reserveName) - Number(b === reserveName));
  let isReleased = false;
  for (const name of names) {
    if (fileSystem.space(folder).freeBytes >= wantedBytes) break;
    fileSystem.unlink(`${folder}/${name}`);
    isReleased = true;
  }
  return isReleased;
}

/** Whether the disk is full, and may lack the space to open that many folders at once. */
export function isShortOfSpace(fileSystem: FileSystem, directory: string, opens: number): boolean {
  const space = spaceOf(fileSystem, directory);
  return space !== null && releasesForOpens({ ...space, neededBytes: stateSpaceOf(space) }, opens);
}

/** If `open` runs out of space, deletes all reserve files and retries, whatever seems free. */
export function withWholeReserve<T>(
  fileSystem: FileSystem,
  directory: string,
  open: () => Promise<T>,
): Promise<T> {
  return open().catch((error: unknown) => {
    const isFull = isThemisError(error, 'THEMIS_DISK_FULL');
    if (isFull && releaseReserve(fileSystem, directory, Number.POSITIVE_INFINITY)) return open();
    throw error;
  });
}

/** Frees `bytes` of the reserve; false if less than `keptBytes` would be left, or if that fails. */
export function spendReserve(
  fileSystem: FileSystem,
  directory: string,
  bytes: number,
  keptBytes = growthBytesMin,
): boolean {
  const reserve = new Reserve(fileSystem, logDirectory(directory));
  // After a refusal the caller reports its own lack of space.
  return unlessRefused(() => reserve.spend(bytes, keptBytes)) === true;
}

export class Reserve {
  readonly #fileSystem: FileSystem;
  readonly #folder: string;
  readonly #path: string;

  constructor(fileSystem: FileSystem, folder: string) {
    this.#fileSystem = fileSystem;
    this.#folder = folder;
    this.#path = `${folder}/${reserveName}`;
  }

  get path(): string {
    return this.#path;
  }

  get bytes(): number {
    return this.#fileSystem.stat(this.#path)?.bytes ?? 0;
  }

  /**
   * Grows towards `wantedBytes`, by half of the free space at most. It is not synced: the system
   * counts written bytes as taken, and they are never read.
   */
  fill(wantedBytes: number): void {
    // Ignore an I/O error: real writes will surface a disk fault, and a later call retries.
    if (wantedBytes > 0) unlessRefused(() => this.#grow(wantedBytes));
  }

  #grow(wantedBytes: number): void {
    const from = this.bytes;
    if (from >= wantedBytes) return;
    const freeBytes = spaceOf(this.#fileSystem, this.#folder)?.freeBytes ?? wantedBytes;
    const to = Math.min(wantedBytes, from + blocksOf(freeBytes / 2));
    if (to < wantedBytes && to - from < growthBytesMin) return;
    try {
      writeFiller(this.#fileSystem, this.#path, from, to);
    } catch (error) {
      if (!isThemisError(systemFailure('Reserving space', error), 'THEMIS_DISK_FULL')) throw error;
      this.#cut(from + blocksOf((this.bytes - from) / 2));
    }
  }

  /** Frees `bytes` of the reserve, unless less than `keptBytes` would be left. */
  spend(bytes: number, keptBytes: number): boolean {
    const left = this.bytes - bytes;
    if (left < keptBytes) return false;
    this.#cut(left);
    return true;
  }

  release(): void {
    if (this.#fileSystem.stat(this.#path) !== null) this.#fileSystem.unlink(this.#path);
  }

  #cut(bytes: number): void {
    if (bytes <= 0) {
      this.release();
      return;
    }
    withFile(this.#fileSystem, this.#path, { access: 'read-write' }, (handle) => {
      handle.truncate(bytes);
    });
  }
}

/** Rounds `bytes` down to whole blocks. */
function blocksOf(bytes: number): number {
  return Math.floor(bytes / limits.blockBytes) * limits.blockBytes;
}
