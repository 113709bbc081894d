/**
 * A window over a segment file that slides forward, so that a scan needs bounded memory and reads
 * every byte about once.
 *
 * Unreadable bytes (EIO, or a file shorter than a segment) are zero in the window and tracked as
 * unreadable. A short file has lost data, because segments have their full size before use.
 */
import { assert, must, viewOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { readWhole, unlessRefused } from '../../runtime/io/index.ts';
import { wordsOf } from './batch.ts';
import type { SegmentFile } from './compressed-segment.ts';

export class SegmentWindow {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly words: Uint32Array;
  #handle: SegmentFile | null = null;
  #fileBytes = 0;
  #start = 0;
  #end = 0;
  readonly #badBlocks = new Set<number>();
  readonly #readAheadBytes: number;

  /** `memory`: at least as long as the longest batch. */
  constructor(memory: Uint8Array, readAheadBytes = 4 << 20) {
    this.#readAheadBytes = readAheadBytes;
    this.bytes = memory.subarray(0, memory.length - (memory.length % limits.blockBytes));
    this.view = viewOf(this.bytes);
    this.words = wordsOf(this.bytes);
  }

  /** Switches to another file; the caller closes it. */
  attach(handle: SegmentFile): void {
    this.#handle = handle;
    this.#fileBytes = handle.size();
    this.#start = 0;
    this.#end = 0;
    this.#badBlocks.clear();
  }

  /**
   * Makes file[offset, offset + length) available and returns where in `bytes` it starts. Reads
   * ahead, never past `limit`. `offset` is a multiple of 4 KiB. Invalidates earlier results.
   */
  load(offset: number, length: number, limit: number): number {
    assert(
      offset % limits.blockBytes === 0 && length <= this.bytes.length,
      'a range of the window',
    );
    const end = Math.min(limit, offset + length);
    if (offset >= this.#start && end <= this.#end) return offset - this.#start;
    let kept = 0;
    if (offset >= this.#start && offset < this.#end) {
      kept = this.#end - offset;
      this.bytes.copyWithin(0, offset - this.#start, this.#end - this.#start);
    }
    const ahead = Math.max(length, Math.min(this.#readAheadBytes, this.bytes.length));
    const target = Math.min(limit, offset + ahead);
    this.#start = offset;
    this.#end = offset + kept;
    this.#read(kept, offset + kept, target - offset - kept);
    this.#end = target;
    return 0;
  }

  /** Was a part of file[offset, offset + length), which was loaded, impossible to read? */
  isUnreadable(offset: number, length: number): boolean {
    if (offset + length > this.#fileBytes) return true;
    if (this.#badBlocks.size === 0) return false;
    const { blockBytes } = limits;
    const end = Math.ceil((offset + length) / blockBytes);
    for (let block = Math.floor(offset / blockBytes); block < end; block++) {
      if (this.#badBlocks.has(block)) return true;
    }
    return false;
  }

  #read(at: number, offset: number, length: number): void {
    if (this.#readRange(at, offset, length)) return;
    // Reads block by block, so that only the failing blocks count as unreadable.
    for (let done = 0; done < length; done += limits.blockBytes) {
      const part = Math.min(limits.blockBytes, length - done);
      if (this.#readRange(at + done, offset + done, part)) continue;
      this.#badBlocks.add(Math.floor((offset + done) / limits.blockBytes));
    }
  }

  /** False after EIO. The bytes that were not read are zero. */
  #readRange(at: number, offset: number, length: number): boolean {
    const handle = must(this.#handle, 'a file is attached');
    const read = () => readWhole(handle, this.bytes.subarray(at), length, offset);
    const done = unlessRefused(read, 'EIO');
    this.bytes.fill(0, at + (done ?? 0), at + length);
    return done !== null;
  }
}
