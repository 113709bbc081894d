/**
 * Retired segments that a log keeps for watches and for members that lag, as `<sequence>.old`.
 * Recovery never reads them, so they do not slow a start, and they may be deleted at any time.
 *
 * Another thread compresses each full segment that this run retires (compressed-segment.ts). It
 * writes `<sequence>.old.partial`, and renames that to `.old.ready` after a sync. Only the log's
 * thread replaces the segment, so a file that was dropped meanwhile never returns.
 */
import { type FileSystem, unlessRefused } from '../../runtime/io/index.js';
import { isCompressed } from './compressed-segment.js';
import { segmentName, segmentSequence } from './segment.js';

export function historyName(sequence: number): string {
  return segmentName(sequence).replace(/wal$/, 'old');
}

/** Null for the name of any other file. */
export function historySequence(name: string): number | null {
  return name.endsWith('.old') ? segmentSequence(name.replace(/old$/, 'wal')) : null;
}

/** The names of a compressed copy of the segment at `path`, before it replaces the segment. */
export function copyPaths(path: string) {
  return { partial: `${path}.partial`, ready: `${path}.ready` };
}

export interface SegmentHistoryDeps {
  readonly fileSystem: FileSystem;
  readonly folder: string;
  /** Minimum bytes that the history and the sealed segments keep together. */
  readonly bytesMin: number;
  /** Size of a full segment. Only those are compressed. */
  readonly fullBytes: number;
  /** Removes a file from the history. */
  readonly recycle: (path: string, bytes: number) => void;
}

interface KeptSegment {
  readonly path: string;
  /** Its size before compression. */
  readonly bytes: number;
  awaitsCompression: boolean;
}

/** A call that threw can be repeated. */
export class SegmentHistory {
  readonly #deps: SegmentHistoryDeps;
  /** The oldest first. */
  readonly #kept: KeptSegment[] = [];
  /** Bytes of the history and of all segments of the log. */
  #bytes = 0;
  /** Size of the segment that is written, which may be empty. */
  #currentBytes = 0;
  /** The segment that another thread compresses. */
  #lent: KeptSegment | null = null;
  /** By stream: bytes that are kept in addition to `bytesMin`. */
  readonly heldBytes = new Map<number, number>();

  constructor(deps: SegmentHistoryDeps) {
    this.#deps = deps;
    const { fileSystem, folder } = deps;
    for (const name of fileSystem.list(folder)) {
      const isRetired = historySequence(name) !== null;
      const path = `${folder}/${name}`;
      if (name.includes('.old.')) unlessRefused(() => fileSystem.unlink(path));
      if (!isRetired && segmentSequence(name) === null) continue;
      const fileBytes = fileSystem.stat(path)?.bytes ?? 0;
      const bytes = isRetired && isCompressed(fileBytes) ? deps.fullBytes : fileBytes;
      this.#bytes += bytes;
      if (isRetired) this.#kept.push({ path, bytes, awaitsCompression: false });
      else this.#currentBytes = bytes;
    }
  }

  /** Counts a new segment of the log. */
  began(bytes: number): void {
    this.#bytes += bytes;
    this.#currentBytes = bytes;
  }

  /** Moves the log's oldest segment into the history. */
  add(sequence: number): void {
    const { fileSystem, folder } = this.#deps;
    const retired = `${folder}/${segmentName(sequence)}`;
    const bytes = fileSystem.stat(retired)?.bytes;
    if (bytes !== undefined) {
      const path = `${folder}/${historyName(sequence)}`;
      fileSystem.rename(retired, path);
      this.#kept.push({ path, bytes, awaitsCompression: bytes === this.#deps.fullBytes });
    }
    this.trim();
  }

  /** The path of the next segment to compress, or null. Each is lent once, until `returned`. */
  lend(): string | null {
    // The newest segment stays longest.
    this.#lent = this.#kept.findLast((segment) => segment.awaitsCompression) ?? null;
    if (this.#lent !== null) this.#lent.awaitsCompression = false;
    return this.#lent?.path ?? null;
  }

  /** Ends `lend`. After any failure the segment stays plain, which costs only space. */
  returned(): void {
    const lent = this.#lent;
    if (lent === null) return;
    this.#lent = null;
    const replace = () => this.#deps.fileSystem.rename(copyPaths(lent.path).ready, lent.path);
    if (this.#kept.includes(lent)) unlessRefused(replace);
    this.#removeCopies(lent);
  }

  /** Drops the oldest segments as long as the rest total at least `bytesMin` and `heldBytes`. */
  trim(): void {
    const { bytesMin, recycle } = this.#deps;
    const keptBytes = [...this.heldBytes.values()].reduce((sum, held) => sum + held, bytesMin);
    for (let [oldest] = this.#kept; oldest !== undefined; [oldest] = this.#kept) {
      const newerBytes = Math.max(0, this.#bytes - this.#currentBytes - oldest.bytes);
      if (newerBytes < keptBytes) return;
      this.#dropOldest(recycle);
    }
  }

  /** Drops all segments; false when there is none. */
  clear(): boolean {
    const hasAny = this.#kept.length > 0;
    while (this.#dropOldest(this.#deps.recycle));
    return hasAny;
  }

  /** Deletes the oldest segment for its space; false when there is none. */
  shorten(): boolean {
    return this.#dropOldest((path) => this.#deps.fileSystem.unlink(path));
  }

  #dropOldest(remove: SegmentHistoryDeps['recycle']): boolean {
    const [oldest] = this.#kept;
    if (oldest === undefined) return false;
    const file = this.#deps.fileSystem.stat(oldest.path);
    if (file !== null) remove(oldest.path, file.bytes);
    if (oldest === this.#lent) this.#removeCopies(oldest);
    this.#kept.shift();
    this.#bytes -= oldest.bytes;
    return true;
  }

  #removeCopies({ path }: KeptSegment): void {
    for (const copy of Object.values(copyPaths(path))) {
      unlessRefused(() => this.#deps.fileSystem.unlink(copy));
    }
  }
}
