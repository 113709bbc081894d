/**
 * Reads parts of stripes from devices into a slab, in a thread or inline, and verifies each block.
 * A damaged or missing data fragment is reconstructed from others.
 *
 *   a slot     | fragment 0 | fragment 1 | ... data | parity ... |   each `stride` long
 *
 * A piece within one fragment needs only some blocks, so its slot holds bytes [base, base + stride)
 * of every fragment. Otherwise the slot is the whole padded stripe, and the piece has the same
 * offset in it as in the stripe.
 *
 * Invariant: the bytes of an `ok` piece were verified, or computed from verified bytes.
 */
import { assert, must } from '../../runtime/base/index.ts';
import type { Slab } from '../../runtime/kernel/index.ts';
import type { FragmentFailure } from '../device/index.ts';
import {
  type FragmentRange,
  fragmentLength,
  fragmentRanges,
  type StripeInSlot,
  type StripeRange,
  strideOf,
} from './stripe-layout.ts';
import type { PostedSlab, TaskContext } from './task-context.ts';

/** A part of one stripe of a value. */
export interface Piece extends StripeInSlot, StripeRange {
  readonly blockBytes: number;
  /** For each fragment: an index into the argument's paths, or -1 for one that is not there. */
  readonly paths: Int32Array;
  /** For each fragment: where its header begins in that file. */
  readonly offsets: Float64Array;
  /** For each fragment, from the manifest. */
  readonly digests: Uint32Array;
}

export interface ReadArgument {
  readonly slab: PostedSlab;
  readonly clusterId: Uint8Array;
  /** Volume files. */
  readonly paths: readonly string[];
  readonly pieces: readonly Piece[];
  /**
   * Shows the caller which device blocks: progress[0] is 1 + the index of the path being read, or
   * 0.
   */
  readonly progress: Int32Array;
}

export type FragmentFinding = { readonly number: number } & FragmentFailure;

export interface PieceResult {
  /** `lost`: fewer than `data` fragments could be read. */
  readonly kind: 'ok' | 'lost';
  readonly findings: readonly FragmentFinding[];
}

export interface PieceLayout {
  readonly fragmentBytes: number;
  readonly ranges: readonly FragmentRange[];
  /** Offset in each fragment at which the slot's copy starts. */
  readonly base: number;
  readonly stride: number;
  /** Where the wanted bytes begin, from the start of the slot. */
  readonly start: number;
}

type Placed = Pick<Piece, 'data' | 'parity' | 'blockBytes' | 'length' | keyof StripeRange>;

export function pieceLayout(piece: Placed): PieceLayout {
  assert(piece.from < piece.to && piece.to <= piece.length, 'the part is one of the stripe');
  const fragmentBytes = fragmentLength(piece, piece.length);
  const ranges = fragmentRanges(piece, fragmentBytes, piece.blockBytes);
  const first = must(ranges[0], 'a part of a stripe has bytes');
  if (ranges.length > 1) {
    return { fragmentBytes, ranges, base: 0, stride: fragmentBytes, start: piece.from };
  }
  const { number, from: base, to } = first;
  const stride = to - base;
  const start = number * stride + piece.from - number * fragmentBytes - base;
  return { fragmentBytes, ranges, base, stride, start };
}

/** Bytes of the slab that a piece takes. */
export function pieceBytes(piece: Placed): number {
  return (piece.data + piece.parity) * pieceLayout(piece).stride;
}

export function readPieces(argument: ReadArgument, context: TaskContext): PieceResult[] {
  const slab = context.slabOf(argument.slab);
  return argument.pieces.map((piece) => readPiece(piece, slab, argument, context));
}

function readPiece(
  piece: Piece,
  slab: Slab,
  argument: ReadArgument,
  context: TaskContext,
): PieceResult {
  const { blob, stripe, data, parity, offset, offsets, digests } = piece;
  const { ranges, fragmentBytes, base, stride } = pieceLayout(piece);
  const { paths, progress } = argument;
  const reader = context.readerOf(argument.clusterId);
  const findings: FragmentFinding[] = [];

  /** Reads and verifies a range of a fragment. On failure, records a finding and returns false. */
  const readRange = ({ number, from, to }: FragmentRange): boolean => {
    const path = must(piece.paths[number], 'a path for each fragment');
    if (path < 0) return false;
    const place = {
      path: must(paths[path], 'the path is one of the argument'),
      offset: must(offsets[number], 'an offset for each fragment'),
      bytes: strideOf(fragmentBytes),
    };
    const digest = must(digests[number], 'a digest for each fragment');
    const expected = { blob, stripe, number, digest };
    const target = offset + number * stride + from - base;
    Atomics.store(progress, 0, path + 1);
    const result = reader.read(place, expected, { from, to }, slab.bytes, target);
    Atomics.store(progress, 0, 0);
    if (result.kind === 'ok') return true;
    findings.push({ number, ...result });
    return false;
  };

  /** Reconstructs the lost ranges from `data` other fragments. */
  const reconstruct = (lost: readonly FragmentRange[]): boolean => {
    if (parity === 0) return false;
    const from = Math.min(...lost.map((range) => range.from));
    const to = Math.max(...lost.map((range) => range.to));
    let present = 0n;
    let count = 0;
    for (let number = 0; number < data + parity && count < data; number++) {
      if (lost.some((range) => range.number === number)) continue;
      const known = ranges.find((one) => one.number === number);
      const isRead = known !== undefined && known.from <= from && known.to >= to;
      if (!isRead && !readRange({ number, from, to })) continue;
      present |= 1n << BigInt(number);
      count += 1;
    }
    if (count < data) return false;
    const wanted = lost.reduce((mask, { number }) => mask | (1n << BigInt(number)), 0n);
    const coder = context.coderOf(piece);
    coder.reconstruct(slab, offset + from - base, stride, to - from, present, wanted);
    return true;
  };

  const lost = ranges.filter((range) => !readRange(range));
  return { kind: lost.length === 0 || reconstruct(lost) ? 'ok' : 'lost', findings };
}
