/**
 * A segment of the history in compressed frames. It keeps its name, and its length tells it from a
 * plain segment, which consists of whole blocks.
 *
 *   block 0, 1   the segment's header, unchanged
 *   block 2      a sealed block (sealed-block.ts):
 *                  offset  size  field
 *                       0     8  magic      "THEMISCS"
 *                       8     4  version    1
 *                      12     4  checksum   1 = CRC32C
 *                      16     4  bytes of the plain segment
 *                      20     8  for each frame: the offset of its end in this file, and its CRC32C
 *   then         a Snappy block for each 64 KiB of the plain segment; zeros up to an odd length
 *
 * Nothing can be torn: the file gets its name after it is synced.
 */
import { KiB, MiB, ThemisError, viewOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type FileHandle, readDamaged, writeWhole } from '../../runtime/io/index.ts';
import { checkSeal, decompressInto, type Kernel, sealBlock } from '../../runtime/kernel/index.ts';
import { segmentDataOffset } from './segment.ts';

export type SegmentFile = Pick<FileHandle, 'read' | 'size' | 'close'>;

const format = { magic: 'THEMISCS', version: 1 };
const frameBytes = 64 * KiB;
const framesOffset = segmentDataOffset + limits.blockBytes;
const plainBytesAt = 16;
const entryAt = (frame: number): number => 20 + 8 * frame;
/** Compression must save an eighth: of the first MiB, and of every longer start of the file. */
const storedShareMax = 7 / 8;

export function isCompressed(fileBytes: number): boolean {
  return fileBytes % 2 === 1;
}

/**
 * Writes `target`, without a sync. `proceeds` is called after each frame with the bytes written so
 * far. False if it has returned false, if the source is unreadable, or if too little is saved.
 */
export function compressSegment(
  source: FileHandle,
  target: FileHandle,
  kernel: Kernel,
  proceeds: (writtenBytes: number) => boolean,
): boolean {
  const [plain, index] = [new Uint8Array(frameBytes), new Uint8Array(limits.blockBytes)];
  const [plainBytes, view] = [source.size(), viewOf(index)];
  let end = framesOffset;
  for (let at = 0; at < plainBytes; at += frameBytes) {
    const length = Math.min(frameBytes, plainBytes - at);
    if (kernel.snappy === undefined || !readDamaged(source, plain, length, at)) return false;
    if (at === 0) writeWhole(target, plain, segmentDataOffset, 0);
    const block = kernel.snappy.compress(plain.subarray(0, length));
    writeWhole(target, block, block.length, end);
    end += block.length;
    view.setUint32(entryAt(at / frameBytes), end, true);
    view.setUint32(entryAt(at / frameBytes) + 4, kernel.crc32c(block, 0, block.length, 0), true);
    const judgedBytes = Math.max(at + length, Math.min(MiB, plainBytes));
    if (end > storedShareMax * judgedBytes || !proceeds(end)) return false;
  }
  view.setUint32(plainBytesAt, plainBytes, true);
  sealBlock(kernel, index, format);
  writeWhole(target, index, index.length, segmentDataOffset);
  target.truncate(end | 1);
  return true;
}

/** Reads a compressed segment as the plain one. Every call may throw THEMIS_LOG_CORRUPT. */
export class CompressedSegment implements SegmentFile {
  readonly #file: FileHandle;
  readonly #path: string;
  readonly #kernel: Kernel;
  #index: DataView | null = null;
  /** The frame that was read last. */
  #frame = { number: -1, bytes: new Uint8Array(0) };

  constructor(file: FileHandle, path: string, kernel: Kernel) {
    this.#file = file;
    this.#path = path;
    this.#kernel = kernel;
  }

  size(): number {
    return this.#word(plainBytesAt);
  }

  read(target: Uint8Array, targetOffset: number, length: number, position: number): number {
    if (position >= this.size()) return 0;
    const number = Math.floor(position / frameBytes);
    if (this.#frame.number !== number) this.#frame = { number, bytes: this.#decompress(number) };
    const part = this.#frame.bytes.subarray(position % frameBytes).subarray(0, length);
    target.set(part, targetOffset);
    return part.length;
  }

  close(): void {
    this.#file.close();
  }

  #word(offset: number): number {
    this.#index ??= viewOf(
      this.#verified(segmentDataOffset, framesOffset, (block) => {
        return checkSeal(this.#kernel, block, format).kind === 'sound';
      }),
    );
    return this.#index.getUint32(offset, true);
  }

  #decompress(frame: number) {
    const plain = new Uint8Array(Math.min(frameBytes, this.size() - frame * frameBytes));
    const start = frame === 0 ? framesOffset : this.#word(entryAt(frame - 1));
    this.#verified(start, this.#word(entryAt(frame)), (block) => {
      const crc = this.#kernel.crc32c(block, 0, block.length, 0);
      return crc === this.#word(entryAt(frame) + 4) && decompressInto(this.#kernel, block, plain);
    });
    return plain;
  }

  #verified(start: number, end: number, isSound: (bytes: Uint8Array) => boolean): Uint8Array {
    const bytes = new Uint8Array(end - start);
    if (readDamaged(this.#file, bytes, bytes.length, start) && isSound(bytes)) return bytes;
    const message = `The log's history is damaged at ${this.#path}:${start}; read from a later version.`;
    throw new ThemisError('THEMIS_LOG_CORRUPT', message);
  }
}
