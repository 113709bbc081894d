/**
 * The log format of LevelDB 1.20, in which its *.log files and its MANIFEST are written.
 *
 * The file is cut into blocks of 32 KiB. A record is one fragment (full), or several (first,
 * middle..., last), none of which crosses the end of a block:
 *
 *   offset  size  field
 *        0     4  masked CRC32C of type and data
 *        4     2  length of data
 *        6     1  type: 1 full, 2 first, 3 middle, 4 last
 *        7        data
 *
 * Fewer than 7 bytes at the end of a block are zeros. LevelDB writes fragments in order and skips
 * what is incomplete at the end of the file, so a process that crashed leaves a prefix, and a power
 * cut a prefix followed by zeros: `torn`. Everything else that fails a check is damage.
 *
 * A damaged length can make a complete fragment look cut short, because the CRC does not cover it.
 * The CRC distinguishes it from a torn one: a complete fragment's holds for some prefix of what
 * follows, a torn one's for none (but once in 2^32 / 32,768).
 */
import { isZero, viewOf } from '../../runtime/base/index.ts';
import { type FileHandle, type FileSystem, readWhole, writeWhole } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';

const blockBytes = 32_768;
const headerBytes = 7;
const blocksPerRead = 32;
const types = { full: 1, first: 2, middle: 3, last: 4 } as const;

/** The first damage in a log or a table. */
export interface FileDamage {
  readonly kind: 'damaged';
  readonly offset: number;
  readonly why: string;
}

export type LogFileVerdict =
  | { readonly kind: 'sound' }
  /** Whole up to `offset`; the rest is the start of a record, or zeros. */
  | { readonly kind: 'torn'; readonly offset: number }
  | FileDamage;

/** LevelDB stores CRCs rotated and shifted, because it computes CRCs of bytes that hold CRCs. */
export function unmaskCrc(masked: number): number {
  const rotated = (masked - 0xa282ead8) >>> 0;
  return ((rotated >>> 17) | (rotated << 15)) >>> 0;
}

export function maskCrc(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}

/** Creates a log, and writes records to it. The caller syncs and closes the file. */
export class LogFileWriter {
  readonly file: FileHandle;
  readonly #kernel: Kernel;
  #bytes = 0;

  constructor(fileSystem: FileSystem, path: string, kernel: Kernel) {
    this.file = fileSystem.open(path, { access: 'read-write', create: true });
    this.#kernel = kernel;
  }

  append(record: Uint8Array): void {
    for (let [at, isFirst] = [0, true]; isFirst || at < record.length; isFirst = false) {
      const blockLeft = (): number => blockBytes - (this.#bytes % blockBytes);
      if (blockLeft() < headerBytes) this.#write(new Uint8Array(blockLeft()));
      const data = record.subarray(at, at + blockLeft() - headerBytes);
      at += data.length;
      const [final, continued] = isFirst ? [types.full, types.first] : [types.last, types.middle];
      const fragment = Buffer.concat([Buffer.alloc(headerBytes), data]);
      fragment.writeUInt16LE(data.length, 4);
      fragment.writeUInt8(at === record.length ? final : continued, 6);
      fragment.writeUInt32LE(maskCrc(this.#kernel.crc32c(fragment, 6, 1 + data.length, 0)), 0);
      this.#write(fragment);
    }
  }

  #write(bytes: Uint8Array): void {
    writeWhole(this.file, bytes, bytes.length, this.#bytes);
    this.#bytes += bytes.length;
  }
}

/** Receives each whole record, and where in the file it starts. */
export type OnRecord = (record: Uint8Array, offset: number) => void;

/**
 * Checks a whole file, or its part from the start of a record. Memory is one read (1 MiB) and one
 * record.
 */
export function checkLog(
  file: FileHandle,
  kernel: Kernel,
  onRecord: OnRecord,
  { from, to: fileBytes } = { from: 0, to: file.size() },
): LogFileVerdict {
  const walk = new LogWalk(kernel, onRecord);
  const firstBlock = from - (from % blockBytes);
  const chunk = new Uint8Array(Math.min(fileBytes - firstBlock, blocksPerRead * blockBytes));
  for (let start = firstBlock; start < fileBytes; start += chunk.length) {
    const length = readWhole(file, chunk, Math.min(chunk.length, fileBytes - start), start);
    for (let at = 0; at < length; at += blockBytes) {
      const block = chunk.subarray(at, Math.min(at + blockBytes, length));
      const verdict = walk.block(block, start + at, Math.max(0, from - start - at));
      if (verdict === null) continue;
      if (verdict.kind === 'damaged' || restIsZero(file, chunk, verdict, fileBytes)) return verdict;
      return { kind: 'damaged', offset: verdict.offset, why: 'zeros where a record starts' };
    }
  }
  return walk.end();
}

/** False if the verdict requires zeros up to the end of the file, and other bytes follow. */
function restIsZero(
  file: FileHandle,
  chunk: Uint8Array,
  verdict: TornBlock,
  fileBytes: number,
): boolean {
  if (!verdict.zeros) return true;
  for (let at = verdict.zerosFrom; at < fileBytes; at += chunk.length) {
    const length = readWhole(file, chunk, Math.min(chunk.length, fileBytes - at), at);
    if (!isZero(chunk.subarray(0, length))) return false;
  }
  return true;
}

type TornBlock = Extract<LogFileVerdict, { kind: 'torn' }> & {
  readonly zeros: boolean;
  readonly zerosFrom: number;
};
type BlockVerdict = TornBlock | FileDamage | null;

/** Goes through blocks in order; tracks whether a record is incomplete. */
class LogWalk {
  readonly #kernel: Kernel;
  readonly #onRecord: OnRecord;
  #fragments: Uint8Array[] = [];
  /** Where the incomplete record starts. */
  #openAt: number | null = null;

  constructor(kernel: Kernel, onRecord: OnRecord) {
    this.#kernel = kernel;
    this.#onRecord = onRecord;
  }

  /**
   * Checks a block (shorter than 32 KiB only at the end of the file) from its byte `first` on; null
   * if all of that is valid.
   */
  block(block: Uint8Array, start: number, first: number): BlockVerdict {
    const view = viewOf(block);
    let at = first;
    while (at + headerBytes <= block.length) {
      const length = view.getUint16(at + 4, true);
      const type = block[at + 6] as number;
      if (type === 0 && length === 0 && isZero(block.subarray(at, block.length))) {
        return this.#torn(start + at, true, start + at);
      }
      const end = at + headerBytes + length;
      if (end > blockBytes) return damaged(start + at, 'a fragment crosses its block');
      const crc = unmaskCrc(view.getUint32(at, true));
      if (end > block.length) {
        if (this.#holdsForPrefix(block, at, crc)) return damaged(start + at, 'a wrong length');
        return this.#torn(start + at, false, 0);
      }
      if (this.#kernel.crc32c(block, at + 6, 1 + length, 0) !== crc) {
        return damaged(start + at, 'the checksum of a fragment');
      }
      const why = this.#fragment(type, block.subarray(at + headerBytes, end), start + at);
      if (why !== null) return damaged(start + at, why);
      at = end;
    }
    if (at === block.length) return null;
    const zeros = isZero(block.subarray(at));
    if (block.length === blockBytes) {
      return zeros ? null : damaged(start + at, 'the padding of a block');
    }
    return this.#torn(start + at, false, 0);
  }

  end(): LogFileVerdict {
    return this.#openAt === null ? { kind: 'sound' } : { kind: 'torn', offset: this.#openAt };
  }

  #torn(offset: number, zeros: boolean, zerosFrom: number): TornBlock {
    return { kind: 'torn', offset: this.#openAt ?? offset, zeros, zerosFrom };
  }

  /** Takes a sound fragment; returns why it cannot follow the previous one, or null. */
  #fragment(type: number, data: Uint8Array, offset: number): string | null {
    const starts = type === types.full || type === types.first;
    if (!starts && type !== types.middle && type !== types.last) return 'an unknown fragment type';
    if (starts !== (this.#openAt === null)) return 'fragments out of order';
    if (type === types.first) this.#openAt = offset;
    this.#fragments.push(data.slice());
    if (type === types.full || type === types.last) {
      this.#onRecord(Buffer.concat(this.#fragments), this.#openAt ?? offset);
      this.#openAt = null;
      this.#fragments = [];
    }
    return null;
  }

  /** True if the checksum matches the type byte plus some prefix of the bytes after it. */
  #holdsForPrefix(block: Uint8Array, at: number, crc: number): boolean {
    let running = 0;
    for (let i = at + 6; i < block.length; i++) {
      running = this.#kernel.crc32c(block, i, 1, running);
      if (running === crc) return true;
    }
    return false;
  }
}

export function damaged(offset: number, why: string): FileDamage {
  return { kind: 'damaged', offset, why };
}
