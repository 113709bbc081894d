/**
 * Reads the records of a recovered log, batch by batch and in bounded memory, to replay those that
 * the state lacks. The log may be written concurrently.
 *
 * The reader verifies everything again. It is given a limit, the log position up to which the log
 * is written, and never looks past it.
 */
import { isZero, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type FileSystem, systemFailure } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { applyMask, type BatchHeader, batchBlockBytes, readBatchHeader } from './batch.ts';
import { BatchChecker } from './batch-checker.ts';
import { CompressedSegment, isCompressed, type SegmentFile } from './compressed-segment.ts';
import { fillRecord, LogRecord } from './log-record.ts';
import type { LogTail } from './log-tail.ts';
import { recordKinds } from './record.ts';
import { logDirectory } from './reserve.ts';
import { decodeSegmentHeader, segmentDataOffset, segmentName, segmentTag } from './segment.ts';
import { inspectSegment } from './segment-files.ts';
import { historyName } from './segment-history.ts';
import { SegmentWindow } from './segment-window.ts';

export interface LogReaderDeps {
  readonly fileSystem: FileSystem;
  /** The folder that holds `log/`. */
  readonly directory: string;
  readonly kernel: Kernel;
  /** Default limits.segmentBytes. */
  readonly segmentBytes?: number;
  /** Read buffer, at least as large as the writer's staging memory. */
  readonly staging: Uint8Array;
  /** Default 4 MiB; less suits a reader that stops early. */
  readonly readAheadBytes?: number;
  /** Reads retired segments, too: see SegmentHistory. */
  readonly readsHistory?: boolean;
}

interface OpenSegment {
  readonly sequence: number;
  readonly path: string;
  readonly handle: SegmentFile;
  readonly tag: number;
}

/**
 * The log position from which a reader finds every record of `stream` from `index` on: the start of
 * the first segment that reaches that index. Past the last record it is the tail's position.
 */
export function positionOf(
  tail: LogTail,
  segmentBytes: number,
  stream: number,
  index: number,
): number {
  const current = { sequence: tail.sequence, lastIndexes: tail.current };
  for (const { sequence, lastIndexes } of [...tail.sealed, current]) {
    if ((lastIndexes.get(stream) ?? -1) >= index) {
      return sequence * segmentBytes + segmentDataOffset;
    }
  }
  return tail.sequence * segmentBytes + tail.offset;
}

export class LogReader {
  readonly #deps: LogReaderDeps;
  readonly #segmentBytes: number;
  readonly #window: SegmentWindow;
  readonly #checker: BatchChecker;
  readonly #record: LogRecord;
  #segment: OpenSegment | null = null;
  #position: number;
  /** Null before the first batch. */
  #expected: { readonly number: number; readonly chain: number } | null = null;

  /** `position`: a batch's (LogRecord.batchPosition), or one that positionOf gave. */
  constructor(deps: LogReaderDeps, position: number) {
    this.#deps = deps;
    this.#segmentBytes = deps.segmentBytes ?? limits.segmentBytes;
    this.#window = new SegmentWindow(deps.staging, deps.readAheadBytes);
    this.#checker = new BatchChecker(deps.kernel, this.#window.bytes.length);
    this.#record = new LogRecord(this.#window.bytes);
    this.#position = position;
  }

  /** Log position of the next batch. */
  get position(): number {
    return this.#position;
  }

  /**
   * Passes to `onRecord` the records of the next batch that ends at or before the log position
   * `limit`, marks excepted; false when there is none. Throws THEMIS_LOG_CORRUPT when a batch is
   * corrupt, and THEMIS_IO when it cannot be read; the position then stays.
   */
  next(limit: number, onRecord: (record: LogRecord) => void): boolean {
    try {
      while (this.#position < limit) {
        const sequence = Math.floor(this.#position / this.#segmentBytes);
        const segment = this.#openSegment(sequence);
        // A batch that fills its segment is followed by the first batch of the next segment.
        const offset = Math.max(segmentDataOffset, this.#position - sequence * this.#segmentBytes);
        // The limit is the start of a segment that has no batch yet.
        if (sequence * this.#segmentBytes + offset >= limit) return false;
        const end = Math.min(this.#segmentBytes, limit - sequence * this.#segmentBytes);
        const header = this.#load(segment, offset, end);
        if (header === null) {
          // The rest of a segment after its last batch is empty.
          if (Math.floor(limit / this.#segmentBytes) === sequence) throw damaged(segment, offset);
          this.#position = (sequence + 1) * this.#segmentBytes + segmentDataOffset;
          continue;
        }
        this.#show(header, onRecord);
        this.#position =
          sequence * this.#segmentBytes + offset + batchBlockBytes(header.byteLength);
        this.#expected = { number: header.number + 1, chain: this.#checker.chain };
        return true;
      }
      return false;
    } catch (error) {
      throw systemFailure(`Reading the log at position ${this.#position}`, error);
    }
  }

  close(): void {
    const segment = this.#segment;
    this.#segment = null;
    segment?.handle.close();
  }

  #pathOf(sequence: number): string {
    const { fileSystem, directory, readsHistory = false } = this.#deps;
    const path = `${logDirectory(directory)}/${segmentName(sequence)}`;
    if (!readsHistory || fileSystem.stat(path) !== null) return path;
    return `${logDirectory(directory)}/${historyName(sequence)}`;
  }

  #openSegment(sequence: number): OpenSegment {
    if (this.#segment?.sequence === sequence) return this.#segment;
    this.close();
    const { fileSystem, kernel } = this.#deps;
    const path = this.#pathOf(sequence);
    const file = fileSystem.open(path, { access: 'read' });
    try {
      const isPlain = path.endsWith('.wal') || !isCompressed(file.size());
      const handle = isPlain ? file : new CompressedSegment(file, path, kernel);
      this.#segment = { sequence, path, handle, tag: this.#tagOf(handle, path, sequence) };
      return this.#segment;
    } catch (error) {
      file.close();
      throw error;
    }
  }

  #tagOf(handle: SegmentFile, path: string, sequence: number): number {
    this.#window.attach(handle);
    const at = this.#window.load(0, segmentDataOffset, segmentDataOffset);
    for (const copy of [at, at + limits.blockBytes]) {
      const found = decodeSegmentHeader(this.#window.bytes, copy, this.#deps.kernel);
      if (found.kind !== 'valid' || found.header.sequence !== sequence) continue;
      const { clusterId, incarnation } = found.header.identity;
      return segmentTag(clusterId, incarnation, sequence);
    }
    throw damaged({ path }, 0);
  }

  /** Loads and verifies the batch at `offset`; null when the segment has no more. */
  #load(segment: OpenSegment, offset: number, end: number): BatchHeader | null {
    if (offset >= end) return null;
    const window = this.#window;
    let at = window.load(offset, limits.blockBytes, end);
    const header = readBatchHeader(window.bytes, window.view, at, this.#deps.kernel);
    if (header === null) {
      const isEmpty = isZero(window.bytes.subarray(at, at + limits.blockBytes));
      if (isEmpty || this.#isAfterData(segment, offset)) return null;
    }
    if (header === null || header.segmentTag !== segment.tag) throw damaged(segment, offset);
    const { number, chain } = this.#expected ?? header;
    const follows = header.number === number && header.chain === chain;
    if (!follows || offset + header.byteLength > end) throw damaged(segment, offset);
    at = window.load(offset, header.byteLength, end);
    if (header.mask !== 0) applyMask(window.words, at, header.byteLength, header.mask);
    const bad = this.#checker.check(window, at, header);
    if (bad !== null) {
      this.close();
      throw damaged(segment, offset);
    }
    this.#record.batchPosition = segment.sequence * this.#segmentBytes + offset;
    return header;
  }

  /**
   * The next segment's header records where this segment's data ends. Later bytes were never
   * written, so damage to them is harmless.
   */
  #isAfterData({ sequence }: OpenSegment, offset: number): boolean {
    const path = this.#pathOf(sequence + 1);
    if (this.#deps.fileSystem.stat(path) === null) return false;
    const { header } = inspectSegment(this.#deps, path, sequence + 1);
    return header !== null && header.syncedPosition <= sequence * this.#segmentBytes + offset;
  }

  #show(header: BatchHeader, onRecord: (record: LogRecord) => void): void {
    const record = this.#record;
    for (let i = 0; i < header.recordCount; i++) {
      fillRecord(record, this.#window, this.#checker.starts[i] as number);
      if (record.kind !== recordKinds.mark) onRecord(record);
    }
  }
}

function damaged(segment: Pick<OpenSegment, 'path'>, offset: number): ThemisError {
  return new ThemisError(
    'THEMIS_LOG_CORRUPT',
    `The log is damaged at ${segment.path}:${offset}; restart, and recovery will say what is lost.`,
  );
}
