/**
 * Compresses a stripe in frames, so that a range read decompresses little more than its range.
 *
 *   value    | frame 0: 256 KiB | frame 1: 256 KiB | frame 2: the rest |
 *   stripe   | Snappy block | frame 1 as it is | Snappy block |
 *
 * The manifest has the stored length of each frame. A frame of its full length is not compressed.
 * Parity and checksums cover the stored bytes, so repair and scrub never decompress.
 */
import { KiB, must, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { decompressInto, type Kernel } from '../../runtime/kernel/index.ts';
import {
  fillSlot,
  fragmentLength,
  frameBytes,
  rawFrames,
  type StripeInSlot,
  slotBytes,
  strideOf,
  sumOf,
} from './stripe-layout.ts';
import type { PostedSlab, TaskContext } from './task-context.ts';

/** A stripe whose data fragments are filled with `length` bytes of the value. */
type FilledStripe = Omit<StripeInSlot, 'blob' | 'stripe'>;

/** Compression must save an eighth, of a sample and then of its frame. */
const storedShareMax = 7 / 8;
/** Long enough to hold several records, whose common parts Snappy finds. */
const sampleBytes = 8 * KiB;

/** For each frame, whether a sample from its middle shrinks. */
export function compressibleFrames(kernel: Kernel, slab: Uint8Array, stripe: FilledStripe) {
  return Array.from(rawFrames(stripe.length), (length, frame) => {
    const sampled = Math.min(sampleBytes, length);
    const from = frame * frameBytes + ((length - sampled) >>> 1);
    return compressed(kernel, bytesIn(slab, stripe, from, sampled)) !== null;
  });
}

function compressed({ snappy }: Kernel, bytes: Uint8Array): Uint8Array | null {
  const block = must(snappy, 'only a kernel with Snappy is asked to compress').compress(bytes);
  return block.length <= storedShareMax * bytes.length ? block : null;
}

/**
 * Replaces the bytes in a slot by their frames, unless those take as many blocks of the devices.
 * Returns the stored length of each frame.
 */
export function compressStripe(
  kernel: Kernel,
  slab: Uint8Array,
  stripe: FilledStripe,
): Uint32Array {
  const raw = rawFrames(stripe.length);
  const blocks = compressibleFrames(kernel, slab, stripe).map((isCompressible, frame) => {
    const length = raw[frame] as number;
    return isCompressible
      ? compressed(kernel, bytesIn(slab, stripe, frame * frameBytes, length))
      : null;
  });
  const frames = raw.map((length, frame) => blocks[frame]?.length ?? length);
  if (slotBytes(stripe, sumOf(frames)) === slotBytes(stripe, stripe.length)) return raw;
  const stored = Array.from(raw, (length, frame) => {
    return blocks[frame] ?? bytesIn(slab, stripe, frame * frameBytes, length);
  });
  fillSlot(slab, stripe.offset, stripe, Buffer.concat(stored));
  return frames;
}

interface DecompressArgument {
  readonly stored: Uint8Array;
  readonly frames: Uint32Array;
  /** The slot that receives `length` bytes of the value. */
  readonly slab: PostedSlab;
  readonly offset: number;
  readonly length: number;
}

/** `decompressFrames` as the task of a compute thread. */
export function decompressToSlot(argument: DecompressArgument, context: TaskContext): null {
  const { stored, frames, slab, offset, length } = argument;
  const target = context.slabOf(slab).bytes.subarray(offset, offset + length);
  decompressFrames(context.kernel, stored, frames, target);
  return null;
}

/** Fills `target` with the adjacent frames in `stored`. Throws THEMIS_BLOB_LOST. */
export function decompressFrames(
  kernel: Kernel,
  stored: Uint8Array,
  frames: Uint32Array,
  target: Uint8Array,
): void {
  let at = 0;
  for (const [frame, length] of frames.entries()) {
    const block = stored.subarray(at, at + length);
    const part = target.subarray(frame * frameBytes, (frame + 1) * frameBytes);
    at += length;
    if (length === part.length) part.set(block);
    else if (!decompressInto(kernel, block, part)) throw undecodable();
  }
}

export function undecodable(): ThemisError {
  const message = 'A large value has sound checksums but does not decompress. Write it again.';
  return new ThemisError('THEMIS_BLOB_LOST', message);
}

/** Bytes of the value in a slot: a view, or a copy if they span fragments. */
function bytesIn(slab: Uint8Array, stripe: FilledStripe, from: number, length: number): Uint8Array {
  const bytes = fragmentLength(stripe, stripe.length);
  const pieces: Uint8Array[] = [];
  for (let at = from; at < from + length;) {
    const fragment = stripe.offset + Math.floor(at / bytes) * strideOf(bytes) + limits.blockBytes;
    const count = Math.min(from + length - at, bytes - (at % bytes));
    pieces.push(slab.subarray(fragment + (at % bytes), fragment + (at % bytes) + count));
    at += count;
  }
  return pieces.length === 1 ? must(pieces[0], 'there is one') : Buffer.concat(pieces);
}
