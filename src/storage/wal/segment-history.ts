/**
 * Retired segments that a log keeps for watches and for members that lag, as `<sequence>.old`.
 * Recovery never reads them, so they do not slow a start, and they may be deleted at any time.
 *
 * Another thread compresses full segments (compressed-segment.ts). It writes
 * `<sequence>.old.partial`, and renames that to `.old.ready` after a sync. Only the log's queue of
 * changes (file-changes.ts) replaces the segment, so a dropped file never returns.
 */
import { assert } from '../../runtime/base/index.ts';
import { type FileSystem, unlessRefused } from '../../runtime/io/index.ts';
import { isCompressed } from './compressed-segment.ts';
import type { FileChanges } from './file-changes.ts';
import { segmentName, segmentSequence } from './segment.ts';

export function historyName(sequence: number): string {
  return segmentName(sequence).replace(/wal$/, 'old');
}

/** Null for the name of any other file. */
export function historySequence(name: string): number | null {
  return name.endsWith('.old') ? segmentSequence(name.replace(/old$/, 'wal')) : null;
}

/** Whether a file of the log may have records of the segments up to `sequence`. */
export function mayHaveRecordsUpTo(name: string, sequence: number): boolean {
  // A recycled segment has its records until it is zeroed.
  if (/^spare-\d+\.raw$/.test(name)) return true;
  const own = segmentSequence(name.replace(/old(\.partial|\.ready)?$/, 'wal'));
  return own !== null && own <= sequence;
}

/** The names of a compressed copy of the segment at `path`, before it replaces the segment. */
export function copyPaths(path: string) {
  return { partial: `${path}.partial`, ready: `${path}.ready` };
}

export interface SegmentHistoryDeps {
  readonly fileSystem: FileSystem;
  readonly folder: string;
  readonly changes: FileChanges;
  /** Minimum bytes that the history and the sealed segments keep together. */
  readonly bytesMin: number;
  /** Size of a full segment. Only those are compressed. */
  readonly fullBytes: number;
  /** Queues the removal of a file. */
  readonly recycle: (segment: KeptSegment) => void;
}

export interface KeptSegment {
  readonly path: string;
  /** Its size before compression. */
  readonly bytes: number;
  /** It has full size, and was never lent, so it can be compressed or become a spare. */
  isUntouched: boolean;
}

/** After its constructor it changes no file, but queues the changes. */
export class SegmentHistory {
  readonly #deps: SegmentHistoryDeps;
  /** The oldest first. */
  readonly #kept: KeptSegment[] = [];
  /** Bytes of the history and of all segments of the log. */
  #bytes = 0;
  /** Size of the segment that is written, which may be empty. */
  #currentBytes = 0;
  #lastAdded = 0;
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
      if (isRetired) this.#kept.push({ path, bytes, isUntouched: fileBytes === deps.fullBytes });
      else this.#currentBytes = bytes;
    }
  }

  /** Bytes of the history, before compression, and of all segments of the log. */
  get logBytes(): number {
    return this.#bytes;
  }

  /** The number of segments that `lend` has yet to return. */
  get uncompressed(): number {
    return this.#kept.filter(({ isUntouched }) => isUntouched).length;
  }

  /** Counts a new segment of the log. */
  began(bytes: number): void {
    this.#bytes += bytes;
    this.#currentBytes = bytes;
  }

  /** Moves the log's oldest segment into the history. Idempotent. */
  add(sequence: number): void {
    const { fileSystem, folder, changes, fullBytes } = this.#deps;
    assert(sequence >= this.#lastAdded, 'segments leave the log oldest first');
    const retired = `${folder}/${segmentName(sequence)}`;
    const bytes = fileSystem.stat(retired)?.bytes;
    if (bytes !== undefined && sequence !== this.#lastAdded) {
      const path = `${folder}/${historyName(sequence)}`;
      changes.add({ kind: 'rename', path: retired, to: path });
      // Otherwise a power cut could leave a hole in the log, or a zeroed spare as a segment.
      changes.add({ kind: 'syncDirectory', path: folder });
      this.#kept.push({ path, bytes, isUntouched: bytes === fullBytes });
      this.#lastAdded = sequence;
    }
    this.trim();
  }

  /** The path of the next segment to compress, or null. Each is lent once, until `returned`. */
  lend(): string | null {
    // The newest segment stays longest.
    this.#lent = this.#kept.findLast((segment) => segment.isUntouched) ?? null;
    if (this.#lent !== null) this.#lent.isUntouched = false;
    return this.#lent?.path ?? null;
  }

  /** Ends `lend`. After any failure the segment stays plain, which costs only space. */
  returned(): void {
    const lent = this.#lent;
    if (lent === null) return;
    this.#lent = null;
    if (this.#kept.includes(lent)) {
      const { ready } = copyPaths(lent.path);
      this.#deps.changes.add({ kind: 'rename', path: ready, to: lent.path, isOptional: true });
    }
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
    return this.#dropOldest(({ path }) => this.#deps.changes.add({ kind: 'unlink', path }));
  }

  #dropOldest(remove: SegmentHistoryDeps['recycle']): boolean {
    const [oldest] = this.#kept;
    if (oldest === undefined) return false;
    remove(oldest);
    if (oldest === this.#lent) this.#removeCopies(oldest);
    this.#kept.shift();
    this.#bytes -= oldest.bytes;
    return true;
  }

  #removeCopies({ path }: KeptSegment): void {
    for (const copy of Object.values(copyPaths(path))) {
      this.#deps.changes.add({ kind: 'unlink', path: copy, isOptional: true });
    }
  }
}
