/**
 * Writes a lone record on the event loop (option `inlineCommit`), which saves two thread wake-ups.
 * It only appends a batch to the current segment, with the bytes that the log thread would write.
 * Rotation, padding, marks, space and failed writes stay with the log thread.
 */
import { KiB, viewOf } from '../../runtime/base/index.ts';
import {
  alignedBytes,
  type Clock,
  type FileHandle,
  type FileSystem,
  systemFailure,
  writeWhole,
} from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { outcomeOf } from '../../runtime/pool/index.ts';
import { BatchSealer, batchBlockBytes, batchHeaderBytes, StreamIndexes } from './batch.ts';
import type { LogMeter } from './log-loop.ts';
import { readRecordHeader } from './record.ts';
import { logDirectory } from './reserve.ts';
import { logWords, RingReader, unitBytes, unitsBetween } from './ring.ts';
import { segmentName } from './segment.ts';
import { openInMode, type SyncMode, syncModes } from './sync-mode.ts';
import type { LentTail, TailLoan } from './tail-loan.ts';

/** Above this size the write takes so long that the saved wake-ups do not matter. */
const batchBytesMax = 128 * KiB;

export interface InlineCommitDeps {
  readonly loan: TailLoan;
  readonly memory: Uint8Array;
  readonly control: Int32Array;
  readonly fileSystem: FileSystem;
  /** The data folder. */
  readonly directory: string;
  readonly kernel: Kernel;
  /** Must have the same origin as the log thread's clock. */
  readonly clock: Clock;
  /** Used only while the tail is borrowed, so it may be the log thread's. */
  readonly meter: LogMeter;
}

interface InlineSegment {
  readonly handle: FileHandle;
  readonly mode: SyncMode;
  readonly sequence: number;
  /** LentTail.placeChecks when the file was opened. */
  readonly placeChecks: number;
}

export class InlineCommit {
  readonly #deps: InlineCommitDeps;
  readonly #ring: RingReader;
  readonly #view: DataView;
  readonly #staging = alignedBytes(batchBytesMax);
  readonly #sealer: BatchSealer;
  readonly #streams = new StreamIndexes(new Map(), new Map());
  #segment: InlineSegment | null = null;

  constructor(deps: InlineCommitDeps) {
    this.#deps = deps;
    this.#ring = new RingReader(deps.memory);
    this.#view = viewOf(deps.memory);
    this.#sealer = new BatchSealer(deps.kernel, this.#staging);
  }

  /**
   * Makes the unpublished record that ends at ring position `head` durable. If it returns false,
   * the log thread must be woken for the record.
   */
  write(head: number): boolean {
    const { loan } = this.#deps;
    if (!loan.borrow()) return false;
    try {
      return this.#writeAt(loan.tail, head);
    } finally {
      loan.giveBack();
    }
  }

  /** Closes the segment: an open file keeps its disk space after it is deleted. */
  release(): void {
    // The log thread has the file open too, and gets the errors of delayed writes.
    void outcomeOf(() => this.#segment?.handle.close());
    this.#segment = null;
  }

  #writeAt(tail: LentTail, head: number): boolean {
    const { loan, control, clock, meter } = this.#deps;
    const beganMs = clock.monotonicMs();
    const durable = Atomics.load(control, logWords.durable) >>> 0;
    if (beganMs >= tail.untilMs || durable === head) return false;
    const start = this.#ring.settle(durable);
    if (start === head || this.#ring.next(start) !== head) return false;
    const bytes = unitsBetween(start, head) * unitBytes;
    const room = Math.min(batchBytesMax, tail.endOffset - tail.offset);
    if (batchBlockBytes(batchHeaderBytes + bytes) > room) return false;
    const segment = this.#segmentFor(tail);
    if (segment === null) return false;
    try {
      loan.tail = this.#append(segment, tail, this.#ring.offsetOf(start), bytes);
    } catch (error) {
      loan.fail(systemFailure('Writing the log on the event loop', error));
      return false;
    } finally {
      Atomics.store(control, logWords.published, head | 0);
    }
    Atomics.store(control, logWords.durable, head | 0);
    meter.batch(1, bytes, clock.monotonicMs() - beganMs);
    return true;
  }

  /** Writes and syncs the record at `from` in the ring; returns the tail after it. */
  #append({ handle, mode }: InlineSegment, tail: LentTail, from: number, bytes: number): LentTail {
    const { stream, index } = readRecordHeader(this.#view, from);
    // The log thread checks the order of the indexes when it reclaims the tail.
    this.#streams.restart(stream);
    this.#sealer.begin(tail);
    this.#sealer.add(this.#ring.memory, from, from + bytes, this.#streams);
    const written = batchBlockBytes(this.#sealer.finish());
    writeWhole(handle, this.#staging, written, tail.offset);
    if (mode === 'fdatasync') handle.sync();
    return {
      ...tail,
      chain: this.#sealer.chain,
      number: tail.number + 1,
      syncedPosition: tail.syncedPosition + (mode === 'buffered' ? 0 : written),
      offset: tail.offset + written,
      stream,
      index,
      recordBytes: tail.recordBytes + bytes,
    };
  }

  /**
   * The segment is opened by its path, which leads into another store if the folder was replaced.
   * So the handle is used only after the log thread's next check of the folder.
   */
  #segmentFor({ sequence, placeChecks, mode: modeIndex }: LentTail): InlineSegment | null {
    if (this.#segment?.sequence === sequence) {
      return placeChecks > this.#segment.placeChecks ? this.#segment : null;
    }
    this.release();
    const { fileSystem, directory } = this.#deps;
    const path = `${logDirectory(directory)}/${segmentName(sequence)}`;
    const mode = syncModes[modeIndex] as SyncMode;
    // After a failure, for lack of descriptors for example, the next record tries again.
    void outcomeOf(() => {
      this.#segment = { handle: openInMode(fileSystem, path, mode), mode, sequence, placeChecks };
    });
    return null;
  }
}
