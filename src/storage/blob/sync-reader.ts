/** Synchronous reads: runs the reading task in the calling thread. */
import { assert, must, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { ReaderDeps } from './blob-reader.ts';
import type { Manifest } from './manifest.ts';
import { PathTable, planPiece } from './piece-plan.ts';
import { decompressSpan, spanOf } from './read-frames.ts';
import { pieceLayout, readPieces } from './read-pieces.ts';
import { checkReadable } from './read-stripes.ts';
import { lostPiece, mayChange, reportFindings } from './read-triage.ts';
import { type StripeRange, stripeLength, stripeRanges } from './stripe-layout.ts';
import { TaskContext, type TaskDeps } from './task-context.ts';

export type SyncReaderDeps = TaskDeps & Omit<ReaderDeps, 'compute' | 'random' | 'clock' | 'timers'>;

export class SyncReader {
  readonly #deps: SyncReaderDeps;
  /** Created by the first read. */
  #context: TaskContext | null = null;
  readonly #progress = new Int32Array(1);

  constructor(deps: SyncReaderDeps) {
    this.#deps = deps;
  }

  /**
   * Bytes [start, end) of the value. Throws THEMIS_BLOB_LOST, THEMIS_VALUE_TOO_LARGE, and
   * THEMIS_OVERLOADED while other reads use all memory.
   */
  read(manifest: Manifest, start: number, end: number): Buffer {
    checkReadable(end - start);
    const target = Buffer.allocUnsafeSlow(end - start);
    let at = 0;
    for (const range of stripeRanges(manifest, start, end)) {
      if (manifest.frames === undefined) this.#readStripe(manifest, range, target, at);
      else target.set(this.#readFrames(manifest, range), at);
      at += range.to - range.from;
    }
    return target;
  }

  close(): void {
    this.#context?.close();
    this.#context = null;
  }

  #readFrames(manifest: Manifest, range: StripeRange): Uint8Array {
    const span = spanOf(manifest, range);
    const stored = Buffer.allocUnsafeSlow(span.stored.to - span.stored.from);
    this.#readStripe(manifest, span.stored, stored, 0);
    return decompressSpan(this.#deps.kernel, span, stored);
  }

  #readStripe(manifest: Manifest, range: StripeRange, target: Uint8Array, at: number): void {
    const { slab } = this.#deps;
    const layout = pieceLayout({
      ...manifest,
      ...range,
      length: stripeLength(manifest, range.stripe),
    });
    const offset = slab.take((manifest.data + manifest.parity) * layout.stride);
    if (offset < 0) {
      const message =
        'Reads of large values use all memory for reads. Retry, or read asynchronously.';
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    try {
      this.#readInto(manifest, range, offset);
      const begin = offset + layout.start;
      target.set(slab.bytes.subarray(begin, begin + range.to - range.from), at);
    } finally {
      slab.free(offset);
    }
  }

  #readInto(manifest: Manifest, range: StripeRange, offset: number): void {
    const { devices, clusterId, slab } = this.#deps;
    this.#context ??= new TaskContext(this.#deps);
    for (let attempt = 1; attempt <= limits.blobReadAttempts; attempt++) {
      const table = new PathTable();
      const plan = planPiece(manifest, range, offset, devices, table, () => false);
      const { paths } = table;
      const pieces = [plan.piece];
      const progress = this.#progress;
      const argument = { slab: slab.posted, clusterId, paths, pieces, progress };
      const { kind, findings } = must(readPieces(argument, this.#context)[0], 'a result');
      reportFindings(this.#deps, plan, findings);
      if (kind === 'ok') return;
      if (attempt === limits.blobReadAttempts || !mayChange(this.#deps, plan)) {
        throw lostPiece(this.#deps, plan, findings);
      }
    }
    assert(false, 'the last attempt returns or throws');
  }
}
