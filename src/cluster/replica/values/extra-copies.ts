/**
 * Presents a value with one data fragment to repair with more parity than it was written with: 1+0
 * of a lone node as 1+1, and 1+1 as 1+2 once the cluster has three nodes. Each extra fragment is
 * a copy of fragment 0 on another node. A real parity fragment is impossible, because the manifest
 * is immutable and has no digest for it. Every release reads a fragment from any node that has it.
 */

import type { WorkMeter } from '../../../runtime/background/index.js';
import {
  type FragmentCopy,
  fragmentStride,
  type LocatedValue,
  type Manifest,
  type PlaceZones,
  type SharedSlab,
} from '../../../storage/blob/index.js';
import type { FragmentName } from '../../../storage/device/index.js';

export class WithExtraCopies implements LocatedValue {
  /** Valid for the layout only: the digests are those of the stored value. */
  readonly manifest: Manifest;
  readonly zones: PlaceZones;
  readonly #stored: LocatedValue;
  readonly #slab: SharedSlab;

  constructor(
    stored: LocatedValue & { readonly zones: PlaceZones },
    parity: number,
    slab: SharedSlab,
  ) {
    this.manifest = { ...stored.manifest, parity };
    this.zones = stored.zones;
    this.#stored = stored;
    this.#slab = slab;
  }

  /**
   * Deals the copies of fragment 0 out, the best to itself and the rest to the extra fragments, so
   * that repair keeps one of each.
   */
  copies(name: FragmentName): FragmentCopy[] {
    if (this.#storedNumber(name.number) !== 0) return [...this.#stored.copies(name)];
    const rank = ({ state }: FragmentCopy): number => (state === 'sound' ? 0 : 1);
    const all = this.#stored.copies(this.#storedName(name)).toSorted((a, b) => rank(a) - rank(b));
    const at = Math.max(0, name.number - this.#stored.manifest.parity);
    return all.slice(at, name.number === this.manifest.parity ? undefined : at + 1);
  }

  targets(): readonly number[] {
    return this.#stored.targets();
  }

  async rebuild(
    stripe: number,
    wanted: readonly number[],
    offset: number,
    meter: WorkMeter,
  ): Promise<void> {
    const { manifest } = this;
    const numbers = new Set(wanted.map((number) => this.#storedNumber(number)));
    await this.#stored.rebuild(stripe, [...numbers].sort(), offset, meter);
    const stride = fragmentStride(manifest, stripe);
    for (const number of wanted.filter((one) => one !== this.#storedNumber(one))) {
      this.#slab.bytes.copyWithin(offset + number * stride, offset, offset + stride);
    }
  }

  append(name: FragmentName, place: number, offset: number, bytes: number): Promise<FragmentCopy> {
    return this.#stored.append(this.#storedName(name), place, offset, bytes);
  }

  verify(name: FragmentName, copy: FragmentCopy): Promise<string | null> {
    return this.#stored.verify(this.#storedName(name), copy);
  }

  drop(name: FragmentName, copy: FragmentCopy): Promise<void> {
    return this.#stored.drop(this.#storedName(name), copy);
  }

  #storedName(name: FragmentName): FragmentName {
    return { ...name, number: this.#storedNumber(name.number) };
  }

  #storedNumber(number: number): number {
    return number > this.#stored.manifest.parity ? 0 : number;
  }
}
