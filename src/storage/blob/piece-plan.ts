/** Resolves a part of a stripe to files and offsets for a reading thread. */
import type { FragmentLocation } from '../device/index.ts';
import type { BlobDevices } from './blob-ports.ts';
import type { Manifest } from './manifest.ts';
import type { Piece } from './read-pieces.ts';
import { type StripeRange, stripeLength } from './stripe-layout.ts';

/** The volume files of one task, each once, with their devices. */
export class PathTable {
  readonly paths: string[] = [];
  readonly devices: number[] = [];
  readonly #known = new Map<string, number>();

  indexOf(path: string, device: number): number {
    let index = this.#known.get(path);
    if (index === undefined) {
      index = this.paths.length;
      this.#known.set(path, index);
      this.paths.push(path);
      this.devices.push(device);
    }
    return index;
  }
}

export interface PiecePlan {
  readonly piece: Piece;
  /** For each fragment, to detect a later move; null if it is missing. */
  readonly places: readonly (FragmentLocation | null)[];
}

/**
 * Plans to read a part of a stripe into the slot at `offset`. Skips devices in `avoid` as long as
 * `data` fragments are on others.
 */
export function planPiece(
  manifest: Manifest,
  range: StripeRange,
  offset: number,
  devices: Pick<BlobDevices, 'locate' | 'readPlace'>,
  table: PathTable,
  avoid: (device: number) => boolean,
): PiecePlan {
  const { blob, blockBytes, data, parity } = manifest;
  const { stripe } = range;
  const width = data + parity;
  const places = Array.from({ length: width }, (_, number) => {
    return devices.locate(blob, stripe, number);
  });
  const paths = new Int32Array(width).fill(-1);
  const offsets = new Float64Array(width);
  for (const [number, place] of without(places, avoid, data).entries()) {
    if (place === null) continue;
    const found = devices.readPlace(place);
    paths[number] = table.indexOf(found.path, place.device);
    offsets[number] = found.offset;
  }
  const digests = manifest.digests.slice(stripe * width, (stripe + 1) * width);
  const length = stripeLength(manifest, stripe);
  const where = { offset, paths, offsets, digests };
  return { piece: { ...range, ...where, blob, blockBytes, data, parity, length }, places };
}

function without(
  places: readonly (FragmentLocation | null)[],
  avoid: (device: number) => boolean,
  least: number,
): readonly (FragmentLocation | null)[] {
  const rest = places.map((place) => (place === null || avoid(place.device) ? null : place));
  return rest.filter((place) => place !== null).length >= least ? rest : places;
}
