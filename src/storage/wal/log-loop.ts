/**
 * The log's consumer loop: the work of the log thread, one bounded step at a time, so that the same
 * code runs in the thread (log-thread.ts) and inline in the simulator (log-inline-driver.ts).
 *
 * A step takes the published records, up to the caps of a batch, writes and syncs it as one batch,
 * and publishes the durable position. Records that arrive during a sync form the next batch.
 *
 * After a transient failure (no space, file descriptors or memory) the batch waits, and the next
 * step tries it again. Any other failure ends the loop permanently (phase `failed`): nothing is
 * published as durable after it.
 */

import { assert, KiB, MiB } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { isTransient, type TransientFailure } from '../../runtime/io/index.ts';
import { outcomeOf } from '../../runtime/pool/index.ts';
import type { LogWriter } from './log-writer.ts';
import { logPhases, logWords, RingReader, refusalBits, unitBytes, unitsBetween } from './ring.ts';
import { type SpaceLevel, spaceLevels } from './space-plan.ts';
import type { TailLoan } from './tail-loan.ts';

/** Receives the loop's measurements, which metrics read from shared memory. */
export interface LogMeter {
  batch(records: number, bytes: number, writeMs: number): void;
}

export interface LogLoopDeps {
  readonly memory: Uint8Array;
  readonly control: Int32Array;
  readonly writer: LogWriter;
  readonly monotonicMs: () => number;
  readonly meter: LogMeter;
  /** Present if the event loop may write lone records. */
  readonly loan?: TailLoan | undefined;
}

/**
 * `idle`: nothing was published. `blocked`: published records wait for a transient failure to end.
 */
export type StepResult =
  | {
      readonly kind: 'worked';
      readonly records: number;
      /** Includes the records that the event loop wrote since the previous step. */
      readonly bytes: number;
      /** Only deletes may be written now. */
      readonly isSpaceLow: boolean;
      /** Spares or ballast are to grow back after a rest. */
      readonly arePoolsDue: boolean;
    }
  | { readonly kind: 'idle' }
  | { readonly kind: 'blocked'; readonly failure: TransientFailure };

const idle: StepResult = { kind: 'idle' };
/**
 * Interval between measurements of free space during writes: the more space, the longer. Each
 * measurement costs a dozen system calls and delays the next record.
 */
const spaceMsMin = 10;
const spaceMsMax = 1_000;
/** Time between two checks that the folder is still in its place; each takes two system calls. */
const placeMs = 10;
/** Upper bound on the bytes that all programs together write to a disk in a millisecond. */
const filledBytesMax = 64 * MiB;

export class LogLoop {
  readonly #ring: RingReader;
  readonly #control: Int32Array;
  readonly #writer: LogWriter;
  readonly #monotonicMs: () => number;
  readonly #meter: LogMeter;
  readonly #loan: TailLoan | undefined;
  readonly #unitsMax: number;
  /** Bytes of records that the event loop wrote, and that no step has reported. */
  #inlineBytes = 0;
  /** End of the records that the writer holds after a failed write; null when there are none. */
  #unwrittenEnd: number | null = null;
  /** When free space is measured again. */
  #spaceDueMs = Number.NEGATIVE_INFINITY;
  #placeDueMs = Number.NEGATIVE_INFINITY;
  #placeChecks = 0;

  constructor(deps: LogLoopDeps) {
    this.#ring = new RingReader(deps.memory);
    this.#control = deps.control;
    this.#writer = deps.writer;
    this.#monotonicMs = deps.monotonicMs;
    this.#meter = deps.meter;
    this.#loan = deps.loan;
    this.#unitsMax = Math.min(limits.batchBytesMax, deps.writer.batchBytesMax) / unitBytes;
  }

  /** Whether the producer published something that is not written yet. */
  get waiting(): boolean {
    return this.#published() !== this.#consumed();
  }

  /** Writes one batch. On a fatal error, marks the log as failed and rethrows. */
  step(): StepResult {
    if (!this.waiting) return idle;
    try {
      this.reclaim();
      const published = this.#published();
      if (published === this.#consumed()) return idle;
      const start = this.#ring.settle(this.#consumed());
      if (start !== published) return this.#writeFrom(start, this.#monotonicMs());
      this.#publish(start);
      return idle;
    } catch (error) {
      if (isTransient(error)) return { kind: 'blocked', failure: error };
      this.fail();
      throw error;
    }
  }

  /** After a successful step: lets the event loop write until the next periodic check is due. */
  lend(): void {
    const untilMs = Math.min(this.#placeDueMs, this.#spaceDueMs);
    this.#loan?.offer(this.#writer.tail, untilMs, this.#placeChecks);
  }

  /**
   * Ends `lend`; until then the writer must not write, sync or close. Throws THEMIS_LOG_FAILED if a
   * write of the event loop has failed permanently.
   */
  reclaim(): void {
    if (this.#loan?.reclaim() !== true) return;
    const { tail } = this.#loan;
    this.#writer.resume(tail);
    this.#inlineBytes += tail.recordBytes;
    const failure = this.#loan.takeFailure();
    if (failure !== null) this.#takeOver(failure);
  }

  /** The checks that cost too much for production. The simulator calls it between steps. */
  checkInvariants(): void {
    this.#writer.checkInvariants();
    if (this.#unwrittenEnd === null) return;
    const units = unitsBetween(this.#consumed(), this.#unwrittenEnd);
    const publishedUnits = unitsBetween(this.#consumed(), this.#published());
    assert(units > 0 && units <= publishedUnits, 'a failed batch is published and not durable');
  }

  /** Seals the event loop's failed batch again, because a retry must write the same bytes. */
  #takeOver(failure: Error): void {
    const start = this.#ring.settle(this.#consumed());
    const end = this.#ring.next(start);
    const offset = this.#ring.offsetOf(start);
    const bytes = unitsBetween(start, end) * unitBytes;
    this.#writer.begin(bytes);
    this.#writer.add(this.#ring.memory, offset, offset + bytes);
    this.#unwrittenEnd = end;
    try {
      this.#writer.commit(failure);
    } catch (error) {
      if (!isTransient(error)) throw error;
    }
  }

  #writeFrom(start: number, began: number): StepResult {
    const writer = this.#writer;
    if (began >= this.#placeDueMs) {
      writer.checkPlace();
      this.#placeChecks++;
      this.#placeDueMs = began + placeMs;
    }
    let end = this.#unwrittenEnd;
    const isRetry = end !== null;
    if (end === null) {
      writer.begin(unitsBetween(start, this.#ring.next(start)) * unitBytes);
      end = this.#fillBatch(start);
      this.#unwrittenEnd = end;
    }
    const records = isRetry ? writer.retry() : writer.commit();
    assert(writer.isSettled, 'a batch is published only after its write and sync');
    this.#unwrittenEnd = null;
    const { shedsLog } = refusalBits;
    if (writer.spacePlan.shedsLog) Atomics.or(this.#control, logWords.refusal, shedsLog);
    else Atomics.and(this.#control, logWords.refusal, ~shedsLog);
    const bytes = unitsBetween(start, end) * unitBytes;
    const written = this.#monotonicMs();
    // Before the writers wake: the log of slow calls reads this batch's time when they do.
    this.#meter.batch(records, bytes, written - began);
    this.#publish(end);
    const allBytes = bytes + this.#inlineBytes;
    this.#inlineBytes = 0;
    const isSpaceLow = this.#isSpaceLow(written);
    const arePoolsDue = writer.logged(allBytes);
    return { kind: 'worked', records, bytes: allBytes, isSpaceLow, arePoolsDue };
  }

  /** Publishes the level of the last measurement, raised to `least` if it is lower. */
  refuse(least: SpaceLevel): void {
    const { level, shedsLog } = this.#writer.spacePlan;
    const word = least | level | (shedsLog ? refusalBits.shedsLog : 0);
    Atomics.store(this.#control, logWords.refusal, word);
    if (least === spaceLevels.blocked) this.#signal();
  }

  /** Makes the producer refuse all records, for lack of file descriptors or memory. */
  refuseForResources(): void {
    Atomics.store(this.#control, logWords.refusal, refusalBits.noResources);
  }

  accept(): void {
    Atomics.store(this.#control, logWords.refusal, spaceLevels.ok);
  }

  /** The disk was full: accepts new records again, unless it still has no space for them. */
  acceptIfSpace(): void {
    this.#publishSpace();
    this.refuse(spaceLevels.ok);
  }

  /** Measures free space periodically, because other programs fill the disk, too. */
  #isSpaceLow(nowMs: number): boolean {
    if (nowMs < this.#spaceDueMs) return false;
    const bytes = this.#publishSpace();
    const lastsMs = Math.min(bytes / filledBytesMax, spaceMsMax);
    this.#spaceDueMs = nowMs + Math.max(lastsMs, spaceMsMin);
    return bytes === 0;
  }

  #publishSpace(): number {
    const bytes = this.#writer.reclaimSpace().leftBytes;
    const kibibytes = Math.min(Math.floor(bytes / KiB), 2 ** 31 - 2);
    Atomics.store(this.#control, logWords.spaceLeft, 1 + kibibytes);
    return bytes;
  }

  /** Whether new records are refused. The producer may have raised the level itself. */
  get isRefusing(): boolean {
    return (Atomics.load(this.#control, logWords.refusal) & ~refusalBits.shedsLog) !== 0;
  }

  /** Publishes that the log has failed, and wakes the producer. */
  fail(): void {
    // The first failure is the one that is reported.
    void outcomeOf(() => this.reclaim());
    // The next write must report the failure, not a lack of space.
    this.accept();
    this.#end(logPhases.failed);
  }

  /** Publishes that the log has stopped on request. */
  stop(): void {
    this.#end(logPhases.stopped);
  }

  #end(phase: number): void {
    Atomics.store(this.#control, logWords.phase, phase);
    this.#signal();
  }

  #publish(position: number): void {
    Atomics.store(this.#control, logWords.durable, position | 0);
    this.#signal();
  }

  #signal(): void {
    Atomics.add(this.#control, logWords.signal, 1);
    Atomics.notify(this.#control, logWords.signal);
  }

  /** Adds the published records from `start` on that are contiguous and fit; returns their end. */
  #fillBatch(start: number): number {
    const ring = this.#ring;
    const published = this.#published();
    const unitsMax = Math.min(this.#unitsMax, this.#writer.room / unitBytes);
    let end = ring.next(start);
    for (let records = 1; end !== published && records < limits.batchRecordsMax; records++) {
      if (ring.offsetOf(end) === 0 || ring.settle(end) !== end) break;
      const next = ring.next(end);
      if (unitsBetween(start, next) > unitsMax) break;
      end = next;
    }
    const offset = ring.offsetOf(start);
    this.#writer.add(ring.memory, offset, offset + unitsBetween(start, end) * unitBytes);
    return end;
  }

  #consumed(): number {
    return Atomics.load(this.#control, logWords.durable) >>> 0;
  }

  #published(): number {
    return Atomics.load(this.#control, logWords.published) >>> 0;
  }
}
