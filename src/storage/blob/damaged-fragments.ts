/** Fragments that a read or the scrub found damaged, until they are rebuilt. */
import { groupBy } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { FragmentName } from '../device/index.js';

export class DamagedFragments {
  /** The device of each damaged fragment, keyed by blob and then by `stripe/number`. */
  readonly #byBlob = new Map<number, Map<string, number>>();
  #size = 0;

  /** Ignored beyond `damagedFragmentsMax`; the scrub finds the fragment again. */
  add({ blob, stripe, number }: FragmentName, device: number): void {
    if (this.#size >= limits.damagedFragmentsMax) return;
    const ofBlob = this.#byBlob.get(blob) ?? new Map<string, number>();
    this.#byBlob.set(blob, ofBlob);
    const name = `${stripe}/${number}`;
    if (!ofBlob.has(name)) this.#size += 1;
    ofBlob.set(name, device);
  }

  has({ blob, stripe, number }: FragmentName): boolean {
    return this.#byBlob.get(blob)?.has(`${stripe}/${number}`) ?? false;
  }

  remove({ blob, stripe, number }: FragmentName): void {
    const ofBlob = this.#byBlob.get(blob);
    if (ofBlob?.delete(`${stripe}/${number}`) !== true) return;
    this.#size -= 1;
    if (ofBlob.size === 0) this.#byBlob.delete(blob);
  }

  removeBlob(blob: number): void {
    this.#size -= this.#byBlob.get(blob)?.size ?? 0;
    this.#byBlob.delete(blob);
  }

  removeDevice(device: number): void {
    for (const [blob, ofBlob] of this.#byBlob) {
      for (const [name, at] of ofBlob) if (at === device && ofBlob.delete(name)) this.#size -= 1;
      if (ofBlob.size === 0) this.#byBlob.delete(blob);
    }
  }

  /** The stripes with the most damaged fragments, up to `notedStripesMax`. */
  worstStripes(): (readonly [blob: number, stripe: number])[] {
    const stripes = [...this.#byBlob].flatMap(([blob, ofBlob]) => {
      const groups = groupBy(ofBlob.keys(), (name) => Number.parseInt(name, 10));
      return [...groups].map(([stripe, { length }]) => ({ blob, stripe, length }));
    });
    const worst = stripes.sort((a, b) => b.length - a.length).slice(0, limits.notedStripesMax);
    return worst.map(({ blob, stripe }) => [blob, stripe]);
  }

  /** Devices that hold a damaged fragment. */
  devices(): Set<number> {
    return new Set([...this.#byBlob.values()].flatMap((ofBlob) => [...ofBlob.values()]));
  }
}
