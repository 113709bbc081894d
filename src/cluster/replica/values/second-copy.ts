/**
 * Presents a value that is stored as 1+0 to repair as 1+1, in a cluster that wants parity. Fragment
 * 1 is then a copy of fragment 0 on another node. A real parity fragment is impossible, because the
 * manifest is immutable and has no digest for it. Every release reads a fragment from any node that
 * has it.
 */
import {
  type FragmentCopy,
  fragmentLength,
  type LocatedValue,
  type Manifest,
  type PlaceZones,
  type SharedSlab,
  strideOf,
  stripeLength,
} from '../../../storage/blob/index.js';
import type { FragmentName } from '../../../storage/device/index.js';

export class WithSecondCopy implements LocatedValue {
  /** Valid for the layout only: the digests are those of the stored value. */
  readonly manifest: Manifest;
  readonly zones: PlaceZones;
  readonly #stored: LocatedValue;
  readonly #slab: SharedSlab;

  constructor(stored: LocatedValue & { readonly zones: PlaceZones }, slab: SharedSlab) {
    this.manifest = { ...stored.manifest, parity: 1 };
    this.zones = stored.zones;
    this.#stored = stored;
    this.#slab = slab;
  }

  /**
   * Assigns the best copy to fragment 0 and the rest to fragment 1, so that repair keeps one of
   * each.
   */
  copies(name: FragmentName): FragmentCopy[] {
    const rank = ({ state }: FragmentCopy): number => (state === 'sound' ? 0 : 1);
    const all = this.#stored.copies(first(name)).toSorted((a, b) => rank(a) - rank(b));
    return name.number === 0 ? all.slice(0, 1) : all.slice(1);
  }

  targets(): readonly number[] {
    return this.#stored.targets();
  }

  async rebuild(stripe: number, _wanted: readonly number[], offset: number): Promise<void> {
    const { manifest } = this;
    await this.#stored.rebuild(stripe, [0], offset);
    const stride = strideOf(fragmentLength(manifest, stripeLength(manifest, stripe)));
    this.#slab.bytes.copyWithin(offset + stride, offset, offset + stride);
  }

  append(name: FragmentName, place: number, offset: number, bytes: number): Promise<FragmentCopy> {
    return this.#stored.append(first(name), place, offset, bytes);
  }

  verify(name: FragmentName, copy: FragmentCopy): Promise<string | null> {
    return this.#stored.verify(first(name), copy);
  }

  drop(name: FragmentName, copy: FragmentCopy): Promise<void> {
    return this.#stored.drop(first(name), copy);
  }
}

function first(name: FragmentName): FragmentName {
  return { ...name, number: 0 };
}
