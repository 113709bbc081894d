/**
 * Retired segments that a log keeps for watches, as `<sequence>.old`. Recovery never reads them, so
 * they do not slow a start, and they may be deleted at any time.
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

interface KeptSegment {
  readonly path: string;
  readonly bytes: number;
}

export class SegmentHistory {
  readonly #fileSystem: FileSystem;
  readonly #folder: string;
  readonly #bytesMin: number;
  /** The oldest first. */
  readonly #kept: KeptSegment[] = [];

  /** Keeps the newest segments that have `bytesMin` together. */
  constructor(fileSystem: FileSystem, folder: string, bytesMin: number) {
    this.#fileSystem = fileSystem;
    this.#folder = folder;
    this.#bytesMin = bytesMin;
    for (const name of bytesMin === 0 ? [] : fileSystem.list(folder).toSorted()) {
      const path = `${folder}/${name}`;
      if (historySequence(name) === null) continue;
      this.#kept.push({ path, bytes: fileSystem.stat(path)?.bytes ?? 0 });
    }
  }

  /**
   * Takes a retired segment, and passes the files that are no longer kept to `recycle`. A call that
   * threw can be repeated.
   */
  add(sequence: number, recycle: (path: string, bytes: number) => void): void {
    const retired = `${this.#folder}/${segmentName(sequence)}`;
    const bytes = this.#fileSystem.stat(retired)?.bytes;
    if (bytes !== undefined && this.#bytesMin === 0) recycle(retired, bytes);
    else if (bytes !== undefined) {
      const path = `${this.#folder}/${historyName(sequence)}`;
      this.#fileSystem.rename(retired, path);
      this.#kept.push({ path, bytes });
    }
    const newerBytes = () => this.#kept.slice(1).reduce((sum, one) => sum + one.bytes, 0);
    while (this.#kept.length > 0 && newerBytes() >= this.#bytesMin) this.#dropOldest(recycle);
  }

  /** Deletes the oldest segment for its space; false when there is none. */
  shorten(): boolean {
    return this.#dropOldest((path) => this.#fileSystem.unlink(path));
  }

  #dropOldest(remove: (path: string, bytes: number) => void): boolean {
    const [oldest] = this.#kept;
    if (oldest === undefined) return false;
    if (this.#fileSystem.stat(oldest.path) !== null) remove(oldest.path, oldest.bytes);
    this.#kept.shift();
    return true;
  }
}
