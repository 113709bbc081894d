/**
 * Where the bytes of a value lie in its stripes and fragments; arithmetic only, all in bytes.
 *
 *   value    | stripe 0          | stripe 1          | stripe 2: the rest |
 *   stripe   | data 0 | data 1 | ... | data k-1 (zeros at its end) |   parity k ... k+m-1
 *
 * Every stripe but the last holds `stripeBytes` of the value, a multiple of k pages. Within a
 * stripe all fragments are equally long, and fragment i < k holds the bytes from i x length on;
 * the rest is zeros. The concatenated data fragments (the padded stripe) therefore begin with the
 * value's bytes, and a healthy read puts each fragment at its final place.
 *
 * A compressed value has the same stripes, but each stores its frames in place of its bytes, one
 * after the other (frames.ts). So its stripes differ in length, and so do their fragments.
 *
 * In the slab a stripe is a slot of k + m strides: fragment i from slot + i x stride on, a page for
 * its header, then its data, then zeros up to the next page: as it lies on its device.
 */
import { alignUp, assert, copyShared, KiB } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Code } from './redundancy.ts';

/** Fragments are whole cache lines long, so that kernels have no remainder to handle. */
const fragmentStep = 64;
/** Bytes of the value in every frame but the last of a stripe. A part of the manifest's format. */
export const frameBytes = 256 * KiB;

export interface BlobLayout extends Code {
  /** Bytes of the value. */
  readonly length: number;
  /** Bytes of the value in every stripe but the last. */
  readonly stripeBytes: number;
  /** Stored bytes of each frame, by stripe. Absent unless the value is compressed. */
  readonly frames?: Uint32Array;
}

/** A part of one stripe, in bytes of its padded data. */
export interface StripeRange {
  readonly stripe: number;
  readonly from: number;
  readonly to: number;
}

/** A stripe of a value, and the slab slot that holds it or a part of it. */
export interface StripeInSlot extends Code {
  readonly blob: number;
  readonly stripe: number;
  /** Bytes of the value in the whole stripe. */
  readonly length: number;
  /** Offset of the slot in the slab. */
  readonly offset: number;
}

/** A part of one fragment, in bytes of its data. */
export interface FragmentRange {
  readonly number: number;
  readonly from: number;
  readonly to: number;
}

/**
 * Bytes of the value in a full stripe of a new blob: about `blobStripeBytes`, less when the stripe
 * with its parity would take too much of the slab.
 */
export function fullStripeBytes({ data, parity }: Code): number {
  const page = limits.blockBytes;
  const byData = limits.blobStripeBytes / data;
  const bySlot = limits.blobSlotBytesMax / (data + parity) - page;
  return data * page * Math.max(1, Math.floor(Math.min(byData, bySlot) / page));
}

export function layoutOf(code: Code, length: number): BlobLayout {
  return { data: code.data, parity: code.parity, length, stripeBytes: fullStripeBytes(code) };
}

export function stripeCount({ length, stripeBytes }: BlobLayout): number {
  return Math.ceil(length / stripeBytes);
}

/** Bytes of the value in a stripe. */
export function valueLength({ length, stripeBytes }: BlobLayout, stripe: number): number {
  assert(stripe >= 0 && stripe * stripeBytes < length, 'the stripe is one of the value');
  return Math.min(stripeBytes, length - stripe * stripeBytes);
}

/** Bytes that a stripe stores: fewer than `valueLength` if it is compressed. */
export function stripeLength(layout: BlobLayout, stripe: number): number {
  const length = valueLength(layout, stripe);
  return layout.frames === undefined ? length : sumOf(framesOf(layout, stripe));
}

/** Frames of a stripe with `length` bytes of the value. */
export function frameCount(length: number): number {
  return Math.ceil(length / frameBytes);
}

/** Stored bytes of each frame of a stripe. */
export function framesOf(layout: BlobLayout, stripe: number): Uint32Array {
  const length = valueLength(layout, stripe);
  const first = stripe * frameCount(layout.stripeBytes);
  return layout.frames?.subarray(first, first + frameCount(length)) ?? rawFrames(length);
}

/** The frames of a stripe that is stored as it is. */
export function rawFrames(length: number): Uint32Array {
  const frames = new Uint32Array(frameCount(length));
  return frames.map((_, frame) => Math.min(frameBytes, length - frame * frameBytes));
}

export function sumOf(frames: Uint32Array): number {
  return frames.reduce((sum, bytes) => sum + bytes, 0);
}

/** Bytes of data in each fragment of a stripe that holds `stripeBytes` of the value. */
export function fragmentLength({ data }: Code, stripeBytes: number): number {
  return alignUp(Math.ceil(stripeBytes / data), fragmentStep);
}

/** The bytes that each sealed fragment of a stripe takes in a slot, and on a device. */
export function fragmentStride(layout: BlobLayout, stripe: number): number {
  return strideOf(fragmentLength(layout, stripeLength(layout, stripe)));
}

/** From the start of one fragment in the slab to the next: its bytes on a device. */
export function strideOf(fragmentBytes: number): number {
  return limits.blockBytes + alignUp(fragmentBytes, limits.blockBytes);
}

/** Bytes of the slab that a stripe takes. */
export function slotBytes(code: Code, stripeBytes: number): number {
  return (code.data + code.parity) * strideOf(fragmentLength(code, stripeBytes));
}

/** Bytes that all fragments of a value take on devices, headers included. */
export function deviceBytes(layout: BlobLayout): number {
  let bytes = 0;
  for (let stripe = 0; stripe < stripeCount(layout); stripe++) {
    bytes += slotBytes(layout, stripeLength(layout, stripe));
  }
  return bytes;
}

/** Bytes of a value after compression, without parity. */
export function storedBytes({ length, frames }: BlobLayout): number {
  return frames === undefined ? length : sumOf(frames);
}

/** Copies the bytes of a stripe into the data fragments of its slot. */
export function fillSlot(slab: Uint8Array, offset: number, code: Code, part: Uint8Array): void {
  const bytes = fragmentLength(code, part.length);
  const stride = strideOf(bytes);
  for (let number = 0; number * bytes < part.length; number++) {
    const piece = part.subarray(number * bytes, (number + 1) * bytes);
    copyShared(slab, offset + number * stride + limits.blockBytes, piece);
  }
}

/** The stripes that hold the bytes [start, end) of the value, and where in them. */
export function stripeRanges(layout: BlobLayout, start: number, end: number): StripeRange[] {
  assert(start >= 0 && start <= end && end <= layout.length, 'the range is one of the value');
  const { stripeBytes } = layout;
  const ranges: StripeRange[] = [];
  for (let at = start; at < end;) {
    const stripe = Math.floor(at / stripeBytes);
    const base = stripe * stripeBytes;
    const to = Math.min(end - base, stripeBytes);
    ranges.push({ stripe, from: at - base, to });
    at = base + to;
  }
  return ranges;
}

export function bytesOf(ranges: readonly StripeRange[]): number {
  return ranges.reduce((sum, { from, to }) => sum + to - from, 0);
}

/**
 * The data fragments that hold a part of a stripe, widened to whole blocks, since only those can be
 * verified. The ranges are adjacent in the padded stripe.
 */
export function fragmentRanges(
  range: StripeRange,
  fragmentBytes: number,
  blockBytes: number,
): FragmentRange[] {
  const ranges: FragmentRange[] = [];
  for (let at = range.from; at < range.to;) {
    const number = Math.floor(at / fragmentBytes);
    const base = number * fragmentBytes;
    const from = Math.floor((at - base) / blockBytes) * blockBytes;
    const last = Math.min(range.to - base, fragmentBytes);
    ranges.push({ number, from, to: Math.min(alignUp(last, blockBytes), fragmentBytes) });
    at = base + last;
  }
  return ranges;
}
