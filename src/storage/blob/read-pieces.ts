/**
 * Reads pieces through the injected file system, in a compute thread or inline. The addon does the
 * same in native/binding/fragment_reads.cc, but does not report why a piece has failed.
 *
 *   the scratch slab   | fragment 0 | fragment 1 | ... data | parity ... |   each `stride` long
 *
 * A piece within one fragment needs only some blocks, so the slab holds bytes [base, base + stride)
 * of every fragment. Otherwise it holds the whole padded stripe.
 *
 * Invariant: a piece without findings was verified, or computed from verified bytes.
 */
import { must } from '../../runtime/base/index.ts';
import { unlessRefused } from '../../runtime/io/index.ts';
import { shardMask } from '../../runtime/kernel/index.ts';
import type { FragmentFailure } from '../device/index.ts';
import { decompressFrames } from './frames.ts';
import type { Piece } from './piece-plan.ts';
import { fragmentRanges } from './stripe-layout.ts';
import type { TaskContext } from './task-context.ts';

export interface ReadArgument {
  readonly clusterId: Uint8Array;
  readonly pieces: readonly Piece[];
  /** Receives the pieces, one after the other. */
  readonly target: Uint8Array;
  /** Shows the caller which device blocks: progress[0] is 1 + the device being read, or 0. */
  readonly progress: Int32Array;
}

export type FragmentFinding = { readonly number: number } & FragmentFailure;

/** The sources that have failed; null if all are sound, but a frame does not decompress. */
export type PieceResult = readonly FragmentFinding[] | null;

export function readPieces(argument: ReadArgument, context: TaskContext): PieceResult[] {
  let end = 0;
  return argument.pieces.map((piece) => {
    end += piece.bytes;
    const target = argument.target.subarray(end - piece.bytes, end);
    const { stored, findings } = readStored(piece, argument, context);
    const { span } = piece;
    if (findings.length > 0) return findings;
    return unlessRefused(() => {
      const bytes = span === null ? stored : Buffer.allocUnsafeSlow(span.length);
      if (span !== null) decompressFrames(context.kernel, stored, span.frames, bytes);
      target.set(bytes.subarray(span?.from).subarray(0, piece.bytes));
      return findings;
    }, 'THEMIS_BLOB_LOST');
  });
}

/** `stored` is a view of the scratch slab, and undefined if there are findings. */
function readStored(piece: Piece, { clusterId, progress }: ReadArgument, context: TaskContext) {
  const { blob, stripe, data, parity, fragmentBytes, sources, lost } = piece;
  const ranges = fragmentRanges(piece, fragmentBytes, piece.blockBytes);
  const first = must(ranges[0], 'a piece has bytes');
  const { from: base, to: end } = ranges.length > 1 ? { from: 0, to: fragmentBytes } : first;
  const stride = end - base;
  const slab = context.scratch((data + parity) * stride);
  const reader = context.readerOf(clusterId);
  const findings = sources.flatMap(({ number, digest, path, offset, place }, at) => {
    const range = lost.length > 0 ? { number, from: base, to: end } : must(ranges[at], 'its range');
    const target = range.number * stride + range.from - base;
    const extent = { path, offset, bytes: place.bytes };
    Atomics.store(progress, 0, place.device + 1);
    const result = reader.read(extent, { blob, stripe, number, digest }, range, slab.bytes, target);
    Atomics.store(progress, 0, 0);
    return result.kind === 'ok' ? [] : [{ number, ...result }];
  });
  if (findings.length === 0 && lost.length > 0) {
    const present = shardMask(sources.map(({ number }) => number));
    context.coderOf(piece).reconstruct(slab, 0, stride, stride, present, shardMask(lost));
  }
  const start = piece.from - first.number * (fragmentBytes - stride) - base;
  return { stored: slab.bytes.subarray(start, start + piece.to - piece.from), findings };
}
