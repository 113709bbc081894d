/**
 * Presents a value to repair as 1 + m, whatever code it was written with. A *whole copy* of a
 * stripe is any k of its fragments on one node, so m + 1 whole copies survive the loss of m nodes.
 *
 *   written as 2+1   | A   | B   | P   |     |
 *   kept as 1+2      | A B | A B |     | A B |
 *
 * The manifest does not change: it has a digest for each of these fragments, and a read takes a
 * fragment from any node that has it. So no version, watch or transaction notices the change.
 *
 * Invariant: fragments outside a whole copy stay until the stripe has all its whole copies.
 */

import {
  type FragmentCopy,
  fragmentStride,
  type LocatedValue,
  type Manifest,
  type PlaceZones,
} from '../../../storage/blob/index.ts';
import type { FragmentName } from '../../../storage/device/index.ts';

/** Fragments of one stripe on one node. */
export interface HeldFragments extends FragmentCopy {
  readonly numbers: readonly number[];
}

export interface CodedValue extends LocatedValue {
  readonly zones: PlaceZones;
  /** One for each node that has fragments of the stripe, in order of preference. */
  holdings(stripe: number): HeldFragments[];
  /** False for a node whose remaining space belongs to the writes of users. */
  hasRoom(place: number): boolean;
  rebuild(stripe: number, wanted: readonly number[], offset: number): Promise<void>;
}

export class WholeCopies implements LocatedValue<HeldFragments> {
  /** Valid for the layout only: the digests are those of the stored value. */
  readonly manifest: Manifest;
  readonly zones: PlaceZones;
  readonly stored: CodedValue;

  constructor(stored: CodedValue, parity: number) {
    this.manifest = { ...stored.manifest, data: 1, parity };
    this.zones = stored.zones;
    this.stored = stored;
  }

  /** Gives each number one whole copy, the best first. The last number also gets the surplus. */
  copies({ stripe, number }: FragmentName): HeldFragments[] {
    const { parity } = this.manifest;
    const all = this.stored.holdings(stripe);
    const whole = all.filter(({ numbers }) => numbers.length >= this.stored.manifest.data);
    const sound = whole.filter(({ state }) => state === 'sound');
    const ranked = [...sound, ...whole.filter(({ state }) => state !== 'sound')];
    if (number < parity) return ranked.slice(number, number + 1);
    const needsParts = sound.length <= parity || this.zones.isForeign === true;
    const parts = needsParts ? [] : all.filter((one) => !whole.includes(one));
    // Repair neither counts nor keeps a damaged copy.
    return [
      ...ranked.slice(number),
      ...parts.map((one) => ({ ...one, state: 'damaged' as const })),
    ];
  }

  /** Whole copies take more space than k data fragments did, and must not fill a disk. */
  targets(): readonly number[] {
    const { stored } = this;
    return stored.targets().filter((place) => stored.manifest.data === 1 || stored.hasRoom(place));
  }

  /** All new copies are sent from the same data fragments in the slot. */
  rebuild(stripe: number, _wanted: readonly number[], offset: number): Promise<void> {
    return this.stored.rebuild(stripe, this.#dataNumbers, offset);
  }

  /** The result has only the added fragments, so a failed verification deletes no others. */
  async append(
    name: FragmentName,
    place: number,
    offset: number,
    bytes: number,
  ): Promise<HeldFragments> {
    const slot = offset - name.number * bytes;
    const stride = fragmentStride(this.stored.manifest, name.stripe);
    const held = this.#held(name, place);
    const numbers = this.#dataNumbers
      .filter((number) => !held.includes(number))
      .slice(0, this.stored.manifest.data - held.length);
    for (const number of numbers) {
      await this.stored.append({ ...name, number }, place, slot + number * stride, stride);
    }
    return { place, state: 'sound', numbers };
  }

  async verify(name: FragmentName, copy: HeldFragments): Promise<string | null> {
    for (const number of new Set([...this.#held(name, copy.place), ...copy.numbers])) {
      const defect = await this.stored.verify({ ...name, number }, copy);
      if (defect !== null) return defect;
    }
    return null;
  }

  async drop(name: FragmentName, copy: HeldFragments): Promise<void> {
    for (const number of copy.numbers) await this.stored.drop({ ...name, number }, copy);
  }

  /** The fragments of the stripe that a node had when the value was located. */
  #held({ stripe }: FragmentName, place: number): readonly number[] {
    return this.stored.holdings(stripe).find((one) => one.place === place)?.numbers ?? [];
  }

  get #dataNumbers(): number[] {
    return Array.from({ length: this.stored.manifest.data }, (_, number) => number);
  }
}
