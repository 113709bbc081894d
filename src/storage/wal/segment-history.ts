/**
 * Retired segments that a log keeps for watches and for members that lag, as `<sequence>.old`.
 * Recovery never reads them, so they do not slow a start, and they may be deleted at any time.
 */
import type { FileSystem } from '../../runtime/io/index.js';
import { segmentName, segmentSequence } from './segment.js';

export function historyName(sequence: number): string {
  return segmentName(sequence).replace(/wal$/, 'old');
}

/** Null for the name of any other file. */
export function historySequence(name: string): number | null {
  return name.endsWith('.old') ? segmentSequence(name.replace(/old$/, 'wal')) : null;
}

export interface SegmentHistoryDeps {
  readonly fileSystem: FileSystem;
  readonly folder: string;
  /** Minimum bytes that the history and the sealed segments keep together. */
  readonly bytesMin: number;
  /** Removes a file from the history. */
  readonly recycle: (path: string, bytes: number) => void;
}

interface KeptSegment {
  readonly path: string;
  readonly bytes: number;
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
  /** By stream: bytes that are kept in addition to `bytesMin`. */
  readonly heldBytes = new Map<number, number>();

  constructor(deps: SegmentHistoryDeps) {
    this.#deps = deps;
    const { fileSystem, folder } = deps;
    for (const name of fileSystem.list(folder)) {
      const isRetired = historySequence(name) !== null;
      if (!isRetired && segmentSequence(name) === null) continue;
      const path = `${folder}/${name}`;
      const bytes = fileSystem.stat(path)?.bytes ?? 0;
      this.#bytes += bytes;
      if (isRetired) this.#kept.push({ path, bytes });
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
      this.#kept.push({ path, bytes });
    }
    this.trim();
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
    if (this.#deps.fileSystem.stat(oldest.path) !== null) remove(oldest.path, oldest.bytes);
    this.#kept.shift();
    this.#bytes -= oldest.bytes;
    return true;
  }
}
