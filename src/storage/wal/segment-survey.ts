/**
 * Surveys a segment after its first bad place: the last nonzero byte, blocks that look like
 * batches, and unreadable ranges. One pass, made only where a scan stops.
 *
 * A value may contain a copy of a batch of this very segment (if a user stores the log in the
 * database). Such a copy is older than the batch that holds it, so a candidate counts only when its
 * number is above the last one seen.
 */
import { alignUp, isZero, KiB } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { FileHandle } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { type BatchHeader, batchBlockBytes, readBatchHeader } from './batch.ts';
import { SegmentWindow } from './segment-window.ts';

const windowBytes = 64 * KiB;

interface BatchCandidate {
  readonly offset: number;
  readonly header: BatchHeader;
}

export class SegmentSurvey {
  readonly #candidates: BatchCandidate[] = [];
  #unreadableEnd = 0;
  /** End of the last nonzero or unreadable byte. */
  dataEnd: number;

  /** Searches file[offset, limit) for batches with this tag. */
  constructor(handle: FileHandle, offset: number, limit: number, tag: number, kernel: Kernel) {
    const window = new SegmentWindow(memoryFor(limit - offset));
    window.attach(handle);
    this.dataEnd = offset;
    for (let block = offset; block < limit; block += limits.blockBytes) {
      const length = Math.min(limits.blockBytes, limit - block);
      const at = window.load(block, length, limit);
      if (window.isUnreadable(block, length)) {
        this.#unreadableEnd = block + length;
        this.dataEnd = block + length;
      }
      const used = usedBytes(window, at, length);
      if (used === 0) continue;
      this.dataEnd = Math.max(this.dataEnd, block + used);
      const header = readBatchHeader(window.bytes, window.view, at, kernel);
      if (header?.segmentTag !== tag || block + batchBlockBytes(header.byteLength) > limit)
        continue;
      this.#candidates.push({ offset: block, header });
    }
  }

  /** Whether any byte at or after `offset` is unreadable. */
  unreadableFrom(offset: number): boolean {
    return this.#unreadableEnd > offset;
  }

  /** The first batch at or after `offset` with a number above `number`, or null. */
  batchFrom(offset: number, number: number): number | null {
    const found = this.#candidates.find(
      (candidate) => candidate.offset >= offset && candidate.header.number > number,
    );
    return found?.offset ?? null;
  }

  /** The highest log position that a later batch proves synced; 0 when there is none. */
  syncedAfter(offset: number, number: number): number {
    let synced = 0;
    for (const candidate of this.#candidates) {
      if (candidate.offset <= offset || candidate.header.number <= number) continue;
      synced = Math.max(synced, candidate.header.syncedPosition);
    }
    return synced;
  }
}

function memoryFor(bytes: number): Uint8Array {
  return new Uint8Array(Math.min(windowBytes, alignUp(bytes, limits.blockBytes)));
}

/** Bytes up to the last nonzero word of a block. */
function usedBytes(window: SegmentWindow, at: number, length: number): number {
  // Most of the last segment is empty, and this loop is not compiled yet during an open.
  if (isZero(window.bytes.subarray(at, at + length))) return 0;
  const first = at >>> 2;
  for (let word = ((at + length) >>> 2) - 1; word >= first; word--) {
    if (window.words[word] !== 0) return (word - first + 1) * 4;
  }
  return 0;
}
