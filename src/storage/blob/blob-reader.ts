/**
 * Reads stripes in compute threads: plans where the fragments are, batches waiting reads into one
 * task, reports damage and copies the result out.
 *
 * A task publishes the device that it reads. A late task blocks that device, for as long as it
 * stays there, and its requests are queued again; the first result wins. No new task reads a
 * blocked device: a request that needs one waits without a thread or memory. A read is also planned
 * again if a fragment has moved meanwhile.
 */
import { dirname } from 'node:path';
import { MiB, must, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { DiskMeter, RandomStream, Timing } from '../../runtime/io/index.ts';
import type { BlobDevices } from './blob-ports.ts';
import type { BlobCompute } from './blob-tasks.ts';
import type { Manifest } from './manifest.ts';
import { PathTable, type PiecePlan, planPiece } from './piece-plan.ts';
import { type PieceResult, pieceBytes, pieceLayout, type ReadArgument } from './read-pieces.ts';
import { lostPiece, mayChange, reportFindings, type TriageDeps } from './read-triage.ts';
import { SharedSlab } from './shared-slab.ts';
import { type StripeRange, stripeLength } from './stripe-layout.ts';
import { coalesced } from './task-batcher.ts';
import { asThemisError } from './task-error.ts';

export interface ReaderDeps extends TriageDeps, Timing {
  readonly devices: Pick<BlobDevices, 'locate' | 'readPlace' | 'reportReadFailure'>;
  readonly compute: BlobCompute;
  /** Gets the waits for blocked devices. */
  readonly disk?: DiskMeter;
  readonly clusterId: Uint8Array;
  readonly slab: SharedSlab;
  readonly random: RandomStream;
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
  /** Tasks and queue entries that may still answer it. */
  chances: number;
  isDone: boolean;
}

/** The requests of one task. */
interface PieceBatch {
  readonly requests: readonly StripeRequest[];
  readonly plans: readonly PiecePlan[];
  readonly argument: ReadArgument;
  readonly table: PathTable;
  readonly slab: SharedSlab;
  readonly bytes: number;
}

export class BlobReader {
  readonly #deps: ReaderDeps;
  readonly #hedge = new HedgeDelay();
  /** The device on which each late task was last seen, if any. */
  readonly #late = new Map<PieceBatch, number | undefined>();
  /** Replaced when late tasks leave too little of it. */
  #slab: SharedSlab;
  /** Free words for `ReadArgument.progress`. */
  readonly #words: Int32Array[] = [];
  #waiting: StripeRequest[] = [];
  /** Requests that need a blocked device. */
  #parked: StripeRequest[] = [];
  /** Tasks that are not late. */
  #running = 0;
  /** Requests of the same tick share tasks. */
  readonly #schedule = coalesced(() => this.#next());

  constructor(deps: ReaderDeps) {
    this.#deps = deps;
    this.#slab = deps.slab;
  }

  /**
   * Reads part of a stripe; `deliver` must copy the bytes out. Errors: THEMIS_BLOB_LOST,
   * THEMIS_OVERLOADED, THEMIS_TASK_FAILED.
   */
  read(manifest: Manifest, range: StripeRange, deliver: StripeRequest['deliver']): Promise<void> {
    const waiting = this.#waiting.length + this.#parked.length;
    if (waiting >= limits.blobReadsWaitingMax) {
      const message = `${waiting} reads of large values wait for a thread. Retry later.`;
      return Promise.reject(new ThemisError('THEMIS_OVERLOADED', message));
    }
    const length = stripeLength(manifest, range.stripe);
    const slotBytes = pieceBytes({ ...manifest, ...range, length });
    const bytes = range.to - range.from;
    return new Promise((resolve, reject) => {
      const fresh = { attempts: 0, chances: 0, isDone: false };
      this.#add({ manifest, range, deliver, bytes, slotBytes, resolve, reject, ...fresh });
    });
  }

  /** Rejects queued reads; running ones continue. */
  rejectWaiting(error: ThemisError): void {
    const queued = [...this.#waiting.splice(0), ...this.#parked.splice(0)];
    for (const request of queued) this.#fail(request, error);
  }

  #add(request: StripeRequest): void {
    request.chances += 1;
    this.#waiting.push(request);
    this.#schedule();
  }

  #next(): void {
    while (this.#running < this.#deps.compute.threads && this.#waiting.length > 0) {
      const batch = this.#takeBatch();
      if (batch !== null) void this.#run(batch);
      else if (this.#waiting.length === 0 || this.#running > 0) return;
      else this.#slab = new SharedSlab(this.#deps.random, this.#slab.byteLength);
    }
  }

  /** Null while the slab is full, or if no waiting request can run. */
  #takeBatch(): PieceBatch | null {
    const [{ devices, clusterId }, slab] = [this.#deps, this.#slab];
    const blocked = new Set(this.#late.values());
    const table = new PathTable();
    const requests: StripeRequest[] = [];
    const plans: PiecePlan[] = [];
    let [bytes, taken] = [0, 0];
    for (const request of this.#waiting) {
      if (bytes > 0 && bytes + request.bytes > limits.blobReadBatchBytes) break;
      const slot = slab.take(request.slotBytes);
      if (slot < 0) break;
      taken += 1;
      if (request.isDone || this.#mustWait(request, blocked)) {
        slab.free(slot);
        if (!request.isDone) this.#parked.push(request);
        continue;
      }
      const { manifest, range } = request;
      plans.push(planPiece(manifest, range, slot, devices, table, (one) => blocked.has(one)));
      requests.push(request);
      bytes += request.bytes;
    }
    this.#waiting.splice(0, taken);
    if (requests.length === 0) return null;
    const pieces = plans.map(({ piece }) => piece);
    const progress = this.#words.pop() ?? new Int32Array(new SharedArrayBuffer(4));
    const argument = { slab: slab.posted, clusterId, paths: table.paths, pieces, progress };
    return { requests, plans, argument, table, slab, bytes };
  }

  /** True if a blocked device has a fragment, and the others have too few or have failed. */
  #mustWait(request: StripeRequest, blocked: ReadonlySet<number | undefined>): boolean {
    if (blocked.size === 0) return false;
    const { blob, data, parity } = request.manifest;
    const places = Array.from({ length: data + parity }, (_, number) => {
      return this.#deps.devices.locate(blob, request.range.stripe, number) ?? [];
    }).flat();
    const free = places.filter(({ device }) => !blocked.has(device)).length;
    return free < places.length && (free < data || request.attempts > 0);
  }

  async #run(batch: PieceBatch): Promise<void> {
    const { clock, compute } = this.#deps;
    const began = clock.monotonicMs();
    this.#running += 1;
    const unwatch = this.#watch(batch);
    try {
      const results = await compute.run('read-pieces', batch.argument);
      if (!batch.requests[0]?.isDone) this.#hedge.observe(batch.bytes, clock.monotonicMs() - began);
      for (const [i, result] of results.entries()) this.#settle(batch, i, result);
    } catch (error) {
      const failure = asThemisError(error, 'reading a value');
      for (const request of batch.requests) this.#fail(request, failure);
    }
    unwatch();
    // The task has written to its slots until now.
    for (const { offset } of batch.argument.pieces) batch.slab.free(offset);
    this.#words.push(batch.argument.progress);
    if (!this.#late.delete(batch)) this.#running -= 1;
    this.#next();
  }

  /** Follows a task from device to device once it is late. Returns the function that stops. */
  #watch(batch: PieceBatch): () => void {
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
      // Undefined while the task is queued or computes.
      const at = Atomics.load(batch.argument.progress, 0) - 1;
      const [device, path] = [batch.table.devices[at], batch.table.paths[at]];
      if (device === this.#late.get(batch)) return;
      leave();
      endWait =
        path === undefined
          ? undefined
          : disk?.lane(`reads of device ${device}`, dirname(path)).begin();
      if (!this.#late.has(batch)) {
        this.#running -= 1;
        for (const request of batch.requests) this.#add(request);
      }
      this.#late.set(batch, device);
    };
    let timer = timers.after(this.#hedge.after(batch.bytes), look);
    return () => {
      timer.cancel();
      leave();
    };
  }

  #settle({ requests, plans, slab }: PieceBatch, at: number, result: PieceResult): void {
    const request = must(requests[at], 'a request for each result');
    const plan = must(plans[at], 'a plan for each result');
    reportFindings(this.#deps, plan, result.findings);
    if (request.isDone) return;
    if (result.kind === 'ok') {
      const start = plan.piece.offset + pieceLayout(plan.piece).start;
      request.deliver(slab.bytes.subarray(start, start + request.bytes));
      request.isDone = true;
      request.resolve();
      return;
    }
    request.attempts += 1;
    const mayRetry = request.attempts < limits.blobReadAttempts && mayChange(this.#deps, plan);
    if (mayRetry) this.#add(request);
    this.#fail(request, lostPiece(this.#deps, plan, result.findings));
  }

  /** Rejects the request unless another task may still answer it. */
  #fail(request: StripeRequest, error: ThemisError): void {
    request.chances -= 1;
    if (request.chances === 0) request.reject(error);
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
