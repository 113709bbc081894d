/**
 * Buffers the newest commands for one reader of the whole log (the archive), copied from the ring
 * as they commit. The reader hands each page back for reuse: allocating buffers that live for a
 * second would cause several full garbage collections a second.
 */

import { type KeyRange, KiB, MiB } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type ChangePage, isChangeOf, PageCommands, putsLarge } from '../../watch/index.ts';

/** A chunk holds an index of its commands (version and end offset), followed by their bytes. */
const [listBytes, chunkBytes] = [128 * KiB, MiB];
/** Up to this many words, a copy loop is faster than creating a view. */
const loopWordsMax = 64;

interface TailChunk {
  /** The chunk holds the commands after this version. */
  readonly after: number;
  readonly list: Float64Array;
  readonly words: Int32Array;
  listed: number;
  bytes: number;
  hasLarge: boolean;
}

/**
 * Invariants: the chunks cover consecutive versions up to `version`; a page's memory is reused only
 * after the reader has handed it back.
 */
export class TailPages {
  readonly #ring: Uint8Array;
  readonly #words: Int32Array;
  readonly #range: KeyRange;
  /** Oldest first; the last one is `#open`. */
  readonly #chunks: TailChunk[] = [];
  readonly #spare: ArrayBufferLike[] = [];
  #open: TailChunk;
  #version: number;
  #bytes = 0;
  #droppedBytes = 0;
  /** Pages since the reader last reached the end. */
  #taken = 0;

  constructor(ring: Uint8Array, range: KeyRange, after: number) {
    this.#ring = ring;
    this.#words = new Int32Array(ring.buffer, ring.byteOffset, ring.length / 4);
    this.#range = range;
    this.#version = after;
    this.#open = this.#begin(0);
  }

  get version(): number {
    return this.#version;
  }

  /** Whether the reader has taken no page while twice the buffer's size was committed. */
  get isAbandoned(): boolean {
    return this.#droppedBytes > limits.archiveTailBytes;
  }

  /** Adds the next command, given by its offset and length in the ring. */
  readonly add = (start: number, length: number): void => {
    if (isChangeOf(this.#ring, start, this.#range)) this.#copy(start, length);
    this.#version++;
  };

  /**
   * The page that has the command following `after`, and perhaps earlier ones; null if that command
   * was dropped. `spent` is the previous page, whose memory is reused.
   */
  take(after: number, spent: ChangePage): ChangePage | null {
    this.#droppedBytes = 0;
    this.#recycle(spent.memory.buffer);
    while ((this.#chunks[1]?.after ?? Number.POSITIVE_INFINITY) <= after) this.#drop();
    const [chunk, next] = this.#chunks;
    if (chunk === undefined || chunk.after > after) return null;
    const { list, words, listed, bytes, hasLarge } = chunk;
    this.#chunks.shift();
    this.#bytes -= words.buffer.byteLength;
    this.#taken++;
    if (next === undefined) {
      this.#spare.splice(this.#taken + 1);
      this.#taken = 0;
      this.#open = this.#begin(0);
    }
    const memory = new Uint8Array(words.buffer, listBytes, bytes);
    const commands = new PageCommands(list.subarray(0, listed));
    return { memory, commands, hasLarge, upTo: next?.after ?? this.#version, position: null };
  }

  #copy(start: number, length: number): void {
    let chunk = this.#open;
    if (chunk.bytes + length > chunk.words.byteLength || chunk.listed === chunk.list.length) {
      while (this.#chunks.length > 0 && this.#bytes + length >= limits.archiveTailBytes) {
        this.#droppedBytes += this.#drop();
      }
      chunk = this.#open = this.#begin(length);
    }
    const { words, list } = chunk;
    const source = this.#words;
    const from = start >>> 2;
    const to = chunk.bytes >>> 2;
    const count = length >>> 2;
    if (count > loopWordsMax) words.set(source.subarray(from, from + count), to);
    else for (let i = 0; i < count; i++) words[to + i] = source[from + i] as number;
    chunk.bytes += length;
    list[chunk.listed++] = this.#version + 1;
    list[chunk.listed++] = chunk.bytes;
    chunk.hasLarge ||= putsLarge(this.#ring, start);
  }

  #begin(length: number): TailChunk {
    const bytes = Math.max(chunkBytes, listBytes + length);
    const spare = bytes === chunkBytes ? this.#spare.pop() : undefined;
    const buffer = spare ?? Buffer.allocUnsafeSlow(bytes).buffer;
    const list = new Float64Array(buffer, 0, listBytes / 8);
    const words = new Int32Array(buffer, listBytes);
    const chunk = { after: this.#version, list, words, listed: 0, bytes: 0, hasLarge: false };
    this.#chunks.push(chunk);
    this.#bytes += bytes;
    return chunk;
  }

  /** Drops the oldest chunk, and returns its size in bytes. */
  #drop(): number {
    const { buffer } = (this.#chunks.shift() as TailChunk).words;
    this.#bytes -= buffer.byteLength;
    this.#recycle(buffer);
    return buffer.byteLength;
  }

  #recycle(buffer: ArrayBufferLike): void {
    const hasRoom = this.#bytes + this.#spare.length * chunkBytes < limits.archiveTailBytes;
    if (buffer.byteLength === chunkBytes && hasRoom) this.#spare.push(buffer);
  }
}
