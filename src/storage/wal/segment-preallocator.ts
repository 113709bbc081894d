/**
 * Makes spare segments: files full of zeros, in steps that never take long.
 *
 *   spare-<n>.raw    being filled, or retired with old content; filled from its start again
 *   spare-<n>.zero   full size, zero and synced; a crash while it was taken can leave a segment
 *                    header in its first two blocks, which the next take overwrites
 *
 * Zeros are written, not punched: writing to blocks that are already marked as written changes no
 * metadata, so the syncs of the log stay short. Where every write takes new blocks, a hole of the
 * same length is as good, and takes no space beside them. A spare that is needed at once may be
 * allocated instead: its blocks are reserved and read as zeros (see segment-store.ts).
 *
 * A file gets its `.zero` name only after its zeros are synced. Retired segments are filled first;
 * that takes no new space. When there is no space, one partial file is deleted in favour of
 * another: two halves would keep a full disk full.
 */
import { isThemisError, MiB } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  alignedBytes,
  type FileHandle,
  type FileSystem,
  isTransient,
  spaceOf,
  systemFailure,
  writeWhole,
} from '../../runtime/io/index.ts';
import { openSynced } from './sync-mode.ts';

/** Bytes written and synced by one step. */
export const stepBytes = 1 * MiB;
/** Aligned for O_DIRECT; shared by all files that a thread fills. */
const zeros = alignedBytes(stepBytes);

export interface SegmentPreallocatorDeps {
  readonly fileSystem: FileSystem;
  /** The folder of the segments. */
  readonly directory: string;
  readonly segmentBytes: number;
  /** Bytes that one step writes and syncs. Default: `stepBytes`. */
  readonly stepBytes?: number | undefined;
}

interface Filling {
  readonly number: number;
  readonly handle: FileHandle;
  /** Every write is durable when it returns. */
  readonly isDirect: boolean;
  offset: number;
}

export class SegmentPreallocator {
  /** False when the last attempt to allocate a spare ended in writing zeros. */
  canAllocate = true;
  readonly #deps: SegmentPreallocatorDeps;
  #segmentBytes: number;
  #filling: Filling | null = null;
  #lent: number | null = null;
  /** No number is used twice, because a queued change may name it (file-changes.ts). */
  #lastNumber = 0;
  /** Paths that `abandon` has returned, as long as their files exist. */
  #abandoned: string[] = [];

  constructor(deps: SegmentPreallocatorDeps) {
    this.#deps = deps;
    this.#segmentBytes = deps.segmentBytes;
  }

  /**
   * Sets the minimum size of spares, including one that is being filled. A spare may be longer, up
   * to segmentFileBytes.
   */
  resize(segmentBytes: number): void {
    this.#segmentBytes = segmentBytes;
    for (const number of this.numbers('zero')) {
      const path = this.path(number, 'zero');
      const bytes = this.#deps.fileSystem.stat(path)?.bytes ?? 0;
      const fits =
        bytes >= segmentBytes && bytes <= Math.max(segmentBytes, limits.segmentFileBytes);
      if (!fits) this.#deps.fileSystem.rename(path, this.path(number, 'raw'));
    }
  }

  /** Numbers of the files with this extension, ascending. */
  numbers(ending: 'raw' | 'zero'): number[] {
    const { fileSystem, directory } = this.#deps;
    // Most files are segments.
    const names = fileSystem.list(directory).filter((name) => name.startsWith('spare-'));
    const paths = names.map((name) => `${directory}/${name}`);
    this.#abandoned = this.#abandoned.filter((path) => paths.includes(path));
    const numbers: number[] = [];
    for (const path of paths) {
      const match = /\/spare-(\d+)\.(raw|zero)$/.exec(path);
      if (match === null || this.#abandoned.includes(path)) continue;
      this.#lastNumber = Math.max(this.#lastNumber, Number(match[1]));
      if (match[2] === ending) numbers.push(Number(match[1]));
    }
    return numbers;
  }

  path(number: number, ending: 'raw' | 'zero'): string {
    return `${this.#deps.directory}/spare-${String(number).padStart(8, '0')}.${ending}`;
  }

  /** An unused path for a new spare. */
  nextRawPath(): string {
    return this.path(this.#freeNumber(), 'raw');
  }

  /**
   * Picks a file for another thread to fill, retired segments first. Until `returned`, `step` skips
   * the file and its number is not reused. Only one file is lent at a time.
   */
  lend(): number | null {
    if (this.#lent !== null) return null;
    this.close();
    this.#lent = this.numbers('raw')[0] ?? this.#freeNumber();
    return this.#lent;
  }

  /** Stops using all files but `kept` spares and the lent one. The caller deletes the paths. */
  abandon(kept: number): string[] {
    this.close();
    const raw = this.numbers('raw').filter((number) => number !== this.#lent);
    const zero = this.numbers('zero').slice(kept);
    const paths = [
      ...raw.map((number) => this.path(number, 'raw')),
      ...zero.map((number) => this.path(number, 'zero')),
    ];
    this.#abandoned.push(...paths);
    return paths;
  }

  get isLending(): boolean {
    return this.#lent !== null;
  }

  /** Ends the loan of the file. */
  returned(): void {
    this.#lent = null;
  }

  /**
   * One step towards one more spare, out of the file `number` if given; returns whether that spare
   * is complete. After a transient failure a later step resumes where this one stopped. With a
   * number no other file is touched: another thread may use this folder.
   */
  step(number?: number, method: 'write' | 'allocate' = 'write'): boolean {
    try {
      this.#filling ??= this.#begin(number);
      if (this.#filling.offset === 0) this.#skipWriting(this.#filling, method);
      return this.#fill(this.#filling);
    } catch (error) {
      const failure = systemFailure(`Making a log segment in ${this.#deps.directory}`, error);
      const isFull = isThemisError(failure, 'THEMIS_DISK_FULL');
      if (isFull && number === undefined && this.#deletePartial()) return false;
      throw isTransient(failure) ? failure : error;
    }
  }

  close(): void {
    const filling = this.#filling;
    this.#filling = null;
    filling?.handle.close();
  }

  #begin(wanted: number | undefined): Filling {
    const { fileSystem } = this.#deps;
    const retired = this.numbers('raw').find((number) => number !== this.#lent);
    const number = wanted ?? retired ?? this.#freeNumber();
    const path = this.path(number, 'raw');
    if (fileSystem.stat(path) === null) {
      fileSystem.open(path, { access: 'read-write', create: true }).close();
    }
    // Bypasses the cache: a third of the time, and no pages of zeros in memory.
    const { handle, mode } = openSynced(fileSystem, path, 'direct');
    return { number, handle, isDirect: mode === 'direct', offset: 0 };
  }

  /** Sizes the file as a hole or as allocated blocks, where that is suitable and supported. */
  #skipWriting(filling: Filling, method: 'write' | 'allocate'): void {
    const { handle } = filling;
    const isHole = spaceOf(this.#deps.fileSystem, this.#deps.directory)?.copiesOnWrite === true;
    if (!isHole && method === 'write') return;
    handle.truncate(0);
    if (isHole) handle.truncate(this.#segmentBytes);
    else this.canAllocate = handle.allocate(this.#segmentBytes);
    if (!isHole && !this.canAllocate) return;
    handle.sync();
    filling.offset = this.#segmentBytes;
  }

  #fill(filling: Filling): boolean {
    const { fileSystem, directory } = this.#deps;
    const segmentBytes = this.#segmentBytes;
    // A file that is already longer than the target needs no filling.
    const most = this.#deps.stepBytes ?? stepBytes;
    const length = Math.max(0, Math.min(most, segmentBytes - filling.offset));
    writeWhole(filling.handle, zeros, length, filling.offset);
    if (!filling.isDirect) filling.handle.sync();
    filling.offset += length;
    if (filling.offset < segmentBytes) return false;
    if (filling.handle.size() !== segmentBytes) {
      filling.handle.truncate(segmentBytes);
      filling.handle.sync();
    }
    this.close();
    fileSystem.rename(this.path(filling.number, 'raw'), this.path(filling.number, 'zero'));
    fileSystem.syncDirectory(directory);
    return true;
  }

  /** Deletes another incomplete file; false when there is none. */
  #deletePartial(): boolean {
    const filling = this.#filling;
    if (filling === null) return false;
    const raw = this.numbers('raw');
    const other = raw.find((one) => one !== this.#lent && one !== filling.number);
    if (other === undefined) return false;
    this.#deps.fileSystem.unlink(this.path(other, 'raw'));
    return true;
  }

  #freeNumber(): number {
    // The listing raises the last number to that of any existing file.
    this.numbers('raw');
    return ++this.#lastNumber;
  }
}
