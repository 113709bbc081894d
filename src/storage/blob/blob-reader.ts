/**
 * Reads any range of a large value from local devices, for stores and nodes. Each stripe's part of
 * the range is planned as a piece (piece-plan.ts), and the first of these that succeeds reads it:
 *
 *   the addon, on the event loop    short pieces that are in the page cache, within a budget
 *   the addon, in libuv's threads   all others, until a task is late
 *   compute threads                 through the injected file system; they find out which
 *                                   fragment is damaged or slow, and read around it
 *
 * Invariants: a returned byte was verified, or computed from verified bytes; a buffer that the
 * addon has failed to fill is never returned, since a late task may still write to it; at most
 * `addonTasksMax` of libuv's threads are in use, even if devices hang.
 */
import { eachInParallel, ThemisError, Waiters } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { within } from '../../runtime/io/index.ts';
import type { FragmentReads } from '../../runtime/kernel/index.ts';
import { costOfCopy, LoopBudget } from '../state/index.ts';
import { undecodable } from './frames.ts';
import type { Manifest } from './manifest.ts';
import { type Piece, planPiece } from './piece-plan.ts';
import { readPieces } from './read-pieces.ts';
import { ReadAttempts, type TriageDeps } from './read-triage.ts';
import { bytesOf, type StripeRange, stripeRanges } from './stripe-layout.ts';
import { TaskBatcher } from './task-batcher.ts';
import { TaskContext, type TaskDeps } from './task-context.ts';
import { type ThreadReadDeps, ThreadReads } from './thread-reads.ts';

export interface ReaderDeps extends TriageDeps, ThreadReadDeps, TaskDeps {
  /** Null without the addon, and on an injected file system. The reader closes it. */
  readonly reads: FragmentReads | null;
  /** Runs a task in a later turn of the event loop. */
  readonly defer: (task: () => void) => void;
}

interface AddonRead {
  readonly piece: Piece;
  readonly target: Uint8Array;
}

/** libuv has four threads for all file operations of the process. */
export const addonTasksMax = 2;
/** Decompression is about this much slower than a verified copy. */
const frameCost = 4;

export class BlobReader {
  readonly budget: LoopBudget;
  readonly #deps: ReaderDeps;
  readonly #threads: ThreadReads;
  /** For synchronous reads. */
  readonly #context: TaskContext;
  readonly #addonTasks = new TaskBatcher<AddonRead, boolean>({
    run: (batch) => this.#runAddonTask(batch),
    tasksMax: addonTasksMax,
    bytesOf: ({ piece }) => piece.bytes,
    bytesMax: limits.blobAddonBatchBytes,
  });
  /** Null once the reader is closed. */
  #addon: FragmentReads | null;
  #lateAddonTasks = 0;
  #active = 0;
  readonly #ended = new Waiters();

  constructor(deps: ReaderDeps) {
    this.#deps = deps;
    this.#addon = deps.reads;
    this.#threads = new ThreadReads(deps);
    this.#context = new TaskContext(deps);
    this.budget = new LoopBudget(() => new Promise<void>(deps.defer));
  }

  /** Reads that have not ended. */
  get active(): number {
    return this.#active;
  }

  /**
   * Returns adjacent ranges of the value in a new buffer. The caller keeps the fragments from being
   * deleted. Errors: THEMIS_BLOB_LOST if the devices have too few sound fragments,
   * THEMIS_VALUE_TOO_LARGE, THEMIS_OVERLOADED, THEMIS_TASK_FAILED, THEMIS_CLOSED.
   */
  async read(manifest: Manifest, ranges: readonly StripeRange[]): Promise<Buffer> {
    if (this.#active > limits.blobReadsWaitingMax) {
      const message = `${this.#active} reads of large values wait for a thread. Retry later.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    this.#active += 1;
    try {
      return (
        (await this.#readByAddon(manifest, ranges)) ?? (await this.#readInThreads(manifest, ranges))
      );
    } finally {
      if (--this.#active === 0) this.#ended.wake();
    }
  }

  /** Like `read` for the whole value, but blocks the event loop. */
  readSync(manifest: Manifest): Buffer {
    const { value, parts } = allocate(stripeRanges(manifest, 0, manifest.length));
    const { clusterId } = this.#deps;
    for (const { range, target } of parts) {
      const attempts = new ReadAttempts(this.#deps, manifest, range);
      for (let isRead = false; !isRead;) {
        const piece = attempts.plan();
        if (piece === null) throw attempts.lost();
        if (this.#addon?.readCached(piece, target)) break;
        const argument = { clusterId, pieces: [piece], target, progress: new Int32Array(1) };
        const [findings] = readPieces(argument, this.#context);
        if (!findings) throw undecodable();
        isRead = attempts.judge(piece, findings);
      }
    }
    return value;
  }

  /** Rejects queued reads, and waits for running ones. */
  async close(): Promise<void> {
    this.#addon?.close();
    this.#addon = null;
    this.#threads.close();
    this.#context.close();
    if (this.#active > 0) await this.#ended.wait();
  }

  async #readInThreads(manifest: Manifest, ranges: readonly StripeRange[]): Promise<Buffer> {
    const { value, parts } = allocate(ranges);
    await eachInParallel(parts, limits.blobStreamStripes, ({ range, target }) => {
      return this.#threads.read(new ReadAttempts(this.#deps, manifest, range), target);
    });
    return value;
  }

  async #readByAddon(manifest: Manifest, ranges: readonly StripeRange[]): Promise<Buffer | null> {
    if (this.#addon === null || this.#lateAddonTasks > 0) return null;
    const { value, parts } = allocate(ranges);
    let hasFailed = false;
    await eachInParallel(parts, limits.blobStreamStripes, async ({ range, target }) => {
      const piece = hasFailed ? null : planPiece(this.#deps.devices, manifest, range);
      if (piece !== null && this.#readOnLoop(piece, target)) return;
      if (piece === null || !(await this.#addonTasks.run({ piece, target }))) hasFailed = true;
    });
    await this.budget.turn;
    return hasFailed ? null : value;
  }

  #readOnLoop(piece: Piece, target: Uint8Array): boolean {
    const { bytes, span, lost, data, fragmentBytes } = piece;
    const rebuilt = lost.length > 0 ? data * Math.min(bytes, fragmentBytes) : 0;
    const copied = bytes + rebuilt + frameCost * (span?.length ?? 0);
    if (copied > limits.loopReadBytes || this.budget.isOverdrawn) return false;
    this.budget.charge(costOfCopy(Math.max(copied, piece.blockBytes)));
    return this.#addon?.readCached(piece, target) === true;
  }

  async #runAddonTask(batch: readonly AddonRead[]): Promise<readonly boolean[]> {
    const { timers } = this.#deps;
    const failed = batch.map(() => false);
    if (this.#addon === null || this.#lateAddonTasks > 0) return failed;
    const task = this.#addon.read(
      batch.map(({ piece }) => piece),
      batch.map(({ target }) => target),
    );
    // The second wait is for an event loop that was late itself, with the result pending.
    const areRead = await within(timers, limits.blobAddonMs, task, () => within(timers, 1, task));
    if (areRead !== undefined) return areRead;
    this.#lateAddonTasks += 1;
    void task.then(() => this.#lateAddonTasks--);
    return failed;
  }
}

/** A buffer for adjacent ranges, and the part of it for each. */
function allocate(ranges: readonly StripeRange[]) {
  const bytes = bytesOf(ranges);
  if (bytes > limits.blobReadBytesMax) {
    const message =
      `${bytes} bytes are too many to read in one piece (${limits.blobReadBytesMax}); ` +
      'read a range or a stream.';
    throw new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
  }
  // Unpooled: a slice of the pool would keep other buffers alive.
  const value = Buffer.allocUnsafeSlow(bytes);
  let end = 0;
  const parts = ranges.map((range) => {
    const start = end;
    end += range.to - range.from;
    return { range, target: value.subarray(start, end) };
  });
  return { value, parts };
}
