/**
 * Reads pieces in compute threads, around damaged fragments and slow devices. Waiting reads share a
 * task.
 *
 * A task publishes the device that it reads. A late task blocks that device, for as long as it
 * stays there, and its requests are queued again; the first result wins. No new task reads a
 * blocked device: a request that needs one waits without a thread or memory.
 */
import { dirname } from 'node:path';
import { closingError, MiB, type ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { DiskMeter, Timing } from '../../runtime/io/index.ts';
import type { BlobCompute } from './blob-tasks.ts';
import { undecodable } from './frames.ts';
import type { Piece } from './piece-plan.ts';
import type { PieceResult, ReadArgument } from './read-pieces.ts';
import type { ReadAttempts } from './read-triage.ts';
import { coalesced } from './task-batcher.ts';
import { asThemisError } from './task-error.ts';

export interface ThreadReadDeps extends Timing {
  readonly compute: BlobCompute;
  /** Gets the waits for blocked devices. */
  readonly disk?: DiskMeter;
  readonly clusterId: Uint8Array;
}

interface PieceRequest {
  readonly attempts: ReadAttempts;
  readonly target: Uint8Array;
  readonly resolve: () => void;
  readonly reject: (error: ThemisError) => void;
  /** Tasks and queue entries that may still answer it. */
  chances: number;
  isDone: boolean;
}

/** The requests of one task; `at` is the offset of a piece in the task's memory. */
interface PieceBatch {
  readonly entries: { request: PieceRequest; piece: Piece; at: number }[];
  bytes: number;
}

/** Shared with the thread of one task at a time, so that a hung task holds no memory of others. */
type TaskMemory = Pick<ReadArgument, 'target' | 'progress'>;

export class ThreadReads {
  readonly #deps: ThreadReadDeps;
  readonly #hedge = new HedgeDelay();
  /** The device on which each late task was last seen, if any. */
  readonly #late = new Map<PieceBatch, number | undefined>();
  readonly #freeMemory: TaskMemory[] = [];
  readonly #waiting: PieceRequest[] = [];
  /** Requests that need a blocked device. */
  readonly #parked: PieceRequest[] = [];
  /** Tasks that are not late. */
  #running = 0;
  #isClosed = false;
  /** Requests of the same tick share tasks. */
  readonly #schedule = coalesced(() => this.#next());

  constructor(deps: ThreadReadDeps) {
    this.#deps = deps;
  }

  /** Errors: THEMIS_BLOB_LOST, THEMIS_TASK_FAILED, THEMIS_CLOSED. */
  read(attempts: ReadAttempts, target: Uint8Array): Promise<void> {
    if (this.#isClosed) return Promise.reject(closingError());
    return new Promise((resolve, reject) => {
      this.#add({ attempts, target, resolve, reject, chances: 0, isDone: false });
    });
  }

  /** Rejects queued reads; running ones continue. */
  close(): void {
    this.#isClosed = true;
    const queued = [...this.#waiting.splice(0), ...this.#parked.splice(0)];
    for (const request of queued) this.#fail(request, closingError());
  }

  #add(request: PieceRequest): void {
    request.chances += 1;
    this.#waiting.push(request);
    this.#schedule();
  }

  #next(): void {
    while (this.#running < this.#deps.compute.threads && this.#waiting.length > 0) {
      const batch = this.#takeBatch();
      if (batch.bytes > 0) void this.#run(batch);
    }
  }

  #takeBatch(): PieceBatch {
    const blocked = new Set(this.#late.values());
    const batch: PieceBatch = { entries: [], bytes: 0 };
    let taken = 0;
    for (const request of this.#waiting) {
      const { attempts, target } = request;
      if (batch.bytes > 0 && batch.bytes + target.length > limits.blobReadBatchBytes) break;
      taken += 1;
      if (request.isDone) continue;
      const piece = attempts.plan(blocked);
      if (piece !== null) {
        batch.entries.push({ request, piece, at: batch.bytes });
        batch.bytes += piece.bytes;
      } else if (attempts.plan() !== null) this.#parked.push(request);
      else this.#fail(request, attempts.lost());
    }
    this.#waiting.splice(0, taken);
    return batch;
  }

  async #run(batch: PieceBatch): Promise<void> {
    const { clock, compute, clusterId } = this.#deps;
    const { entries, bytes } = batch;
    const free = this.#freeMemory.pop();
    const memory = free !== undefined && free.target.length >= bytes ? free : taskMemory(bytes);
    const pieces = entries.map(({ piece }) => piece);
    const began = clock.monotonicMs();
    this.#running += 1;
    const unwatch = this.#watch(batch, memory.progress);
    try {
      const results = await compute.run('read-pieces', { clusterId, pieces, ...memory });
      if (!entries[0]?.request.isDone) this.#hedge.observe(bytes, clock.monotonicMs() - began);
      for (const [i, { request, piece, at }] of entries.entries()) {
        this.#settle(request, piece, results[i] ?? null, memory.target.subarray(at));
      }
    } catch (error) {
      for (const { request } of entries) this.#fail(request, error);
    }
    unwatch();
    if (this.#freeMemory.length < compute.threads) this.#freeMemory.push(memory);
    if (!this.#late.delete(batch)) this.#running -= 1;
    this.#next();
  }

  /** Follows a task from device to device once it is late. Returns the function that stops. */
  #watch(batch: PieceBatch, progress: Int32Array): () => void {
    const { timers, disk } = this.#deps;
    let endWait: (() => void) | undefined;
    const leave = (): void => {
      if (!this.#late.has(batch)) return;
      endWait?.();
      this.#waiting.unshift(...this.#parked.splice(0));
      this.#schedule();
    };
    const look = (): void => {
      timer = timers.after(this.#hedge.after(batch.bytes), look);
      const sources = batch.entries.flatMap(({ piece }) => piece.sources);
      const reading = Atomics.load(progress, 0) - 1;
      // Undefined while the task is queued or computes.
      const source = sources.find(({ place }) => place.device === reading);
      const device = source?.place.device;
      if (device === this.#late.get(batch)) return;
      leave();
      endWait = source && disk?.lane(`reads of device ${device}`, dirname(source.path)).begin();
      if (!this.#late.has(batch)) {
        this.#running -= 1;
        for (const { request } of batch.entries) this.#add(request);
      }
      this.#late.set(batch, device);
    };
    let timer = timers.after(this.#hedge.after(batch.bytes), look);
    return () => {
      timer.cancel();
      leave();
    };
  }

  #settle(request: PieceRequest, piece: Piece, result: PieceResult, bytes: Uint8Array): void {
    const isRead = result !== null && request.attempts.judge(piece, result);
    if (request.isDone) return;
    if (isRead) {
      request.target.set(bytes.subarray(0, piece.bytes));
      request.isDone = true;
      request.resolve();
    } else if (result === null) {
      this.#fail(request, undecodable());
    } else {
      request.chances -= 1;
      this.#add(request);
    }
  }

  /** Rejects the request unless another task may still answer it. */
  #fail(request: PieceRequest, error: unknown): void {
    request.chances -= 1;
    if (request.chances === 0) request.reject(asThemisError(error, 'reading a value'));
  }
}

function taskMemory(bytes: number): TaskMemory {
  const target = new Uint8Array(new SharedArrayBuffer(Math.max(bytes, limits.blobReadBatchBytes)));
  return { target, progress: new Int32Array(new SharedArrayBuffer(4)) };
}

/** Gains of RFC 6298, and its factor for the deviation. */
const meanGain = 1 / 8;
const deviationGain = 1 / 4;
const deviations = 4;

/**
 * The delay before a read is hedged: mean plus deviation of recent reads, scaled by size, as TCP
 * estimates its retransmission timeout (RFC 6298).
 */
class HedgeDelay {
  #mean = 0;
  #deviation = 0;
  #isFirst = true;

  /** The hedge delay for a read of `bytes`, in milliseconds. */
  after(bytes: number): number {
    const each = this.#mean + deviations * this.#deviation;
    // Without the upper bound, one read that waited out a hang would postpone later hedges.
    return Math.max(limits.blobHedgeMsMin, Math.min(each * unitsOf(bytes), limits.slowCallMs));
  }

  observe(bytes: number, tookMs: number): void {
    const each = tookMs / unitsOf(bytes);
    if (this.#isFirst) {
      this.#isFirst = false;
      this.#mean = each;
      this.#deviation = each / 2;
      return;
    }
    const error = Math.abs(each - this.#mean);
    this.#deviation += deviationGain * (error - this.#deviation);
    this.#mean += meanGain * (each - this.#mean);
  }
}

/** The fixed cost of a read is about that of one MiB. */
function unitsOf(bytes: number): number {
  return 1 + bytes / MiB;
}
