/**
 * Reads stripes in compute threads: plans where the fragments are, batches waiting reads into one
 * task, reports damage and copies the result out.
 *
 * A slow task is hedged: its thread publishes the device it is blocked on, a second task reads
 * without that device, and the first result wins. Reads avoid the device until it answers. A read
 * is planned again if a fragment has moved meanwhile.
 */
import { MiB, must, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { DiskMeter, TimerHandle, Timing } from '../../runtime/io/index.js';
import type { BlobDevices } from './blob-ports.js';
import type { BlobCompute } from './blob-tasks.js';
import type { Manifest } from './manifest.js';
import { PathTable, type PiecePlan, planPiece } from './piece-plan.js';
import { type PieceResult, pieceBytes, pieceLayout, type ReadArgument } from './read-pieces.js';
import { lostPiece, mayChange, reportFindings, type TriageDeps } from './read-triage.js';
import type { SharedSlab } from './shared-slab.js';
import { type StripeRange, stripeLength } from './stripe-layout.js';
import { coalesced } from './task-batcher.js';
import { asThemisError } from './task-error.js';

export interface ReaderDeps extends TriageDeps, Timing {
  readonly devices: Pick<BlobDevices, 'locate' | 'readPlace' | 'reportReadFailure'>;
  readonly compute: BlobCompute;
  /** Gets the reads that were hedged. */
  readonly disk?: DiskMeter;
  readonly clusterId: Uint8Array;
  readonly slab: SharedSlab;
}

interface StripeRequest {
  readonly manifest: Manifest;
  readonly range: StripeRange;
  /** Must copy the bytes before it returns. */
  readonly deliver: (bytes: Uint8Array) => void;
  readonly bytes: number;
  readonly slotBytes: number;
  readonly resolve: () => void;
  readonly reject: (error: ThemisError) => void;
  attempts: number;
  /** Includes slow devices, because the others had too few fragments. */
  includesSlow: boolean;
}

/** The requests of one task. */
interface PieceBatch {
  readonly requests: readonly StripeRequest[];
  readonly plans: readonly PiecePlan[];
  readonly argument: ReadArgument;
  readonly table: PathTable;
  readonly bytes: number;
}

export class BlobReader {
  readonly #deps: ReaderDeps;
  readonly #hedge = new HedgeDelay();
  /** Devices that currently block a read. */
  readonly #slow = new Set<number>();
  /** Free words for `ReadArgument.progress`. */
  readonly #words: Int32Array[] = [];
  #waiting: StripeRequest[] = [];
  #running = 0;
  /** Requests of the same tick share tasks. */
  readonly #schedule = coalesced(() => this.#next());

  constructor(deps: ReaderDeps) {
    this.#deps = deps;
  }

  /**
   * Reads part of a stripe; `deliver` must copy the bytes out. Errors: THEMIS_BLOB_LOST,
   * THEMIS_OVERLOADED, THEMIS_TASK_FAILED.
   */
  read(manifest: Manifest, range: StripeRange, deliver: StripeRequest['deliver']): Promise<void> {
    if (this.#waiting.length >= limits.blobReadsWaitingMax) {
      const message = `${this.#waiting.length} reads of large values wait for a thread. Retry later.`;
      return Promise.reject(new ThemisError('THEMIS_OVERLOADED', message));
    }
    const length = stripeLength(manifest, range.stripe);
    const slotBytes = pieceBytes({ ...manifest, ...range, length });
    const bytes = range.to - range.from;
    return new Promise((resolve, reject) => {
      const fresh = { attempts: 0, includesSlow: false };
      this.#add({ manifest, range, deliver, bytes, slotBytes, resolve, reject, ...fresh });
    });
  }

  /** Rejects queued reads; running ones continue. */
  rejectWaiting(error: ThemisError): void {
    for (const { reject } of this.#waiting.splice(0)) reject(error);
  }

  #add(request: StripeRequest): void {
    this.#waiting.push(request);
    this.#schedule();
  }

  #next(): void {
    while (this.#running < this.#deps.compute.threads && this.#waiting.length > 0) {
      const { requests, slots } = this.#takeBatch();
      if (requests.length === 0) return;
      this.#running += 1;
      void this.#run(requests, slots);
    }
  }

  /** Empty while the slab is full. */
  #takeBatch(): { requests: StripeRequest[]; slots: number[] } {
    let bytes = 0;
    const slots: number[] = [];
    for (const request of this.#waiting) {
      if (slots.length > 0 && bytes + request.bytes > limits.blobReadBatchBytes) break;
      const slot = this.#deps.slab.take(request.slotBytes);
      if (slot < 0) break;
      slots.push(slot);
      bytes += request.bytes;
    }
    return { requests: this.#waiting.splice(0, slots.length), slots };
  }

  async #run(requests: readonly StripeRequest[], slots: readonly number[]): Promise<void> {
    try {
      for (const request of requests) request.attempts += 1;
      await this.#readBatch(this.#plan(requests, slots));
    } catch (error) {
      const failure = asThemisError(error, 'reading a value');
      for (const { reject } of requests) reject(failure);
    } finally {
      this.#running -= 1;
      this.#next();
    }
  }

  #plan(requests: readonly StripeRequest[], slots: readonly number[]): PieceBatch {
    const { devices, clusterId, slab } = this.#deps;
    const table = new PathTable();
    const plans = requests.map((request, i) => {
      const { manifest, range, includesSlow } = request;
      const slot = must(slots[i], 'a slot for each request');
      const avoid = (device: number): boolean => !includesSlow && this.#slow.has(device);
      return planPiece(manifest, range, slot, devices, table, avoid);
    });
    const { paths } = table;
    const pieces = plans.map(({ piece }) => piece);
    const progress = this.#words.pop() ?? new Int32Array(new SharedArrayBuffer(4));
    const argument = { slab: slab.posted, clusterId, paths, pieces, progress };
    const bytes = requests.reduce((sum, request) => sum + request.bytes, 0);
    return { requests, plans, argument, table, bytes };
  }

  /** Hedges the task when it is late, and resolves with the first result. */
  #readBatch(batch: PieceBatch): Promise<void> {
    const { clock, timers } = this.#deps;
    const began = clock.monotonicMs();
    return new Promise((resolve, reject) => {
      let timer: TimerHandle | null = null;
      let isDone = false;
      let running = 0;
      const end = (): void => {
        isDone = true;
        timer?.cancel();
      };
      const run = async (one: PieceBatch): Promise<void> => {
        running += 1;
        try {
          const results = await this.#deps.compute.run('read-pieces', one.argument);
          for (const [i, { findings }] of results.entries()) {
            reportFindings(this.#deps, must(one.plans[i], 'a plan for each result'), findings);
          }
          if (isDone) return;
          end();
          if (one === batch) this.#hedge.observe(one.bytes, clock.monotonicMs() - began);
          this.#settle(one, results);
          resolve();
        } catch (error) {
          // The other task may still succeed.
          if (running > 1 && !isDone) return;
          end();
          reject(error);
        } finally {
          running -= 1;
          this.#release(one);
        }
      };
      const arm = (): void => {
        timer = timers.after(this.#hedge.after(batch.bytes), () => {
          const path = Atomics.load(batch.argument.progress, 0) - 1;
          // The task is queued or computing, not blocked on a device.
          if (path < 0) return arm();
          const device = must(batch.table.devices[path], 'progress names a path of the task');
          this.#slow.add(device);
          this.#deps.disk?.lane(`reads of device ${device}`).time(first);
          void first.finally(() => this.#slow.delete(device));
          const other = this.#planHedge(batch);
          if (other !== null) void run(other);
        });
      };
      const first = run(batch);
      arm();
    });
  }

  /** Plans the same requests in new slots, without slow devices; null if the slab is full. */
  #planHedge({ requests }: PieceBatch): PieceBatch | null {
    const { slab } = this.#deps;
    const slots: number[] = [];
    for (const { slotBytes } of requests) {
      const slot = slab.take(slotBytes);
      if (slot < 0) {
        for (const taken of slots) slab.free(taken);
        return null;
      }
      slots.push(slot);
    }
    return this.#plan(requests, slots);
  }

  /** Call only after the task has ended: it writes to its slots until then. */
  #release({ argument }: PieceBatch): void {
    for (const { offset } of argument.pieces) this.#deps.slab.free(offset);
    this.#words.push(argument.progress);
    this.#next();
  }

  #settle(batch: PieceBatch, results: readonly PieceResult[]): void {
    for (const [i, { kind, findings }] of results.entries()) {
      const request = must(batch.requests[i], 'a request for each result');
      const plan = must(batch.plans[i], 'a plan for each result');
      if (kind === 'ok') this.#deliver(request, plan);
      else if (this.#mayRetry(request, plan)) this.#add(request);
      else request.reject(lostPiece(this.#deps, plan, findings));
    }
  }

  #deliver({ deliver, bytes, resolve }: StripeRequest, { piece }: PiecePlan): void {
    const start = piece.offset + pieceLayout(piece).start;
    deliver(this.#deps.slab.bytes.subarray(start, start + bytes));
    resolve();
  }

  #mayRetry(request: StripeRequest, plan: PiecePlan): boolean {
    // A slow device may hold the only sound fragments, so a retry includes it.
    request.includesSlow = true;
    return request.attempts < limits.blobReadAttempts && mayChange(this.#deps, plan);
  }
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
    return Math.max(limits.blobHedgeMsMin, each * unitsOf(bytes));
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
