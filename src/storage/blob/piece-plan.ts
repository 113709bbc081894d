/** Chooses the fragments from which a part of a stripe is read. */
import type { AddonPiece, AddonSource } from '../../runtime/kernel/index.ts';
import type { FragmentLocation } from '../device/index.ts';
import type { BlobDevices } from './blob-ports.ts';
import { digestOf, type Manifest } from './manifest.ts';
import {
  fragmentLength,
  frameBytes,
  frameCount,
  framesOf,
  type StripeRange,
  stripeLength,
  sumOf,
  valueLength,
} from './stripe-layout.ts';

export interface PieceSource extends AddonSource {
  readonly place: FragmentLocation;
}

export interface Piece extends AddonPiece {
  readonly sources: readonly PieceSource[];
  /** Bytes of the value that the piece yields. */
  readonly bytes: number;
}

/** The whole frames around a range. */
interface FrameSpan {
  readonly stored: StripeRange;
  readonly frames: Uint32Array;
  /** Bytes of the value in these frames, and the range within those bytes. */
  readonly length: number;
  readonly from: number;
  readonly to: number;
}

/** Plans to read a range of the value from usable fragments; null if there are too few. */
export function planPiece(
  devices: Pick<BlobDevices, 'locate' | 'readPlace'>,
  manifest: Manifest,
  range: StripeRange,
  isUsable: (number: number, place: FragmentLocation) => boolean = () => true,
): Piece | null {
  const { blob, data, parity, blockBytes } = manifest;
  const { stripe } = range;
  const span = manifest.frames === undefined ? null : spanOf(manifest, range);
  const { from, to } = span?.stored ?? range;
  const fragmentBytes = fragmentLength(manifest, stripeLength(manifest, stripe));
  const sources: PieceSource[] = [];
  const add = (number: number): boolean => {
    const place = devices.locate(blob, stripe, number);
    if (place === null || !isUsable(number, place)) return false;
    const { path, offset } = devices.readPlace(place);
    sources.push({ number, digest: digestOf(manifest, { stripe, number }), path, offset, place });
    return true;
  };
  const lost: number[] = [];
  for (let number = Math.floor(from / fragmentBytes); number * fragmentBytes < to; number++) {
    if (!add(number)) lost.push(number);
  }
  if (lost.length > 0) {
    sources.length = 0;
    for (let number = 0; number < data + parity && sources.length < data; number++) add(number);
    if (sources.length < data) return null;
    // The parity of a single data fragment is a copy of it.
    if (data === 1) lost.length = 0;
  }
  const bytes = range.to - range.from;
  return {
    blob,
    stripe,
    data,
    parity,
    blockBytes,
    fragmentBytes,
    from,
    to,
    sources,
    lost,
    span,
    bytes,
  };
}

export function spanOf(manifest: Manifest, { stripe, from, to }: StripeRange): FrameSpan {
  const [first, end] = [Math.floor(from / frameBytes), frameCount(to)];
  const all = framesOf(manifest, stripe);
  const stored = { stripe, from: sumOf(all.subarray(0, first)), to: sumOf(all.subarray(0, end)) };
  const base = first * frameBytes;
  const length = Math.min(end * frameBytes, valueLength(manifest, stripe)) - base;
  return { stored, frames: all.slice(first, end), length, from: from - base, to: to - base };
}
