/** Counts the keys of one attempt of a split, as they are copied and then deleted. */
import { compareBytes } from '../../../runtime/base/index.js';
import type { SplitReport } from '../../../store/contract/index.js';

/** Each milestone has this many times the keys of the previous one, which bounds their number. */
const milestoneFactor = 1.02;

/** Invariant: `keys` never exceeds `total`. */
export class SplitProgress {
  #phase: SplitReport['phase'] = 'copying';
  #keys = 0;
  #total: number | null = null;
  /** The keys that were copied up to some keys. A deleted page reports only where it ends. */
  readonly #milestones: { readonly upTo: Uint8Array; readonly keys: number }[] = [];

  get report(): Pick<SplitReport, 'phase' | 'keys' | 'total'> {
    const total = this.#total === null ? null : Math.max(this.#total, this.#keys);
    return { phase: this.#phase, keys: this.#keys, total };
  }

  /** The part of the whole split that is done. Both phases read every key of the shard. */
  get part(): number {
    const { keys, total, phase } = this.report;
    return ((phase === 'clearing' ? 1 : 0) + (total ? keys / total : 0)) / 2;
  }

  expect(keys: number): void {
    this.#total = Math.round(keys);
  }

  /** `upTo` is the end of the page; null after the last. */
  copied(keys: number, upTo: Uint8Array | null): void {
    this.#keys += keys;
    if (upTo === null) this.#total = this.#keys;
    else if (this.#keys > milestoneFactor * (this.#milestones.at(-1)?.keys ?? 0)) {
      // A copy, because the key is a view of its whole page.
      this.#milestones.push({ upTo: Uint8Array.from(upTo), keys: this.#keys });
    }
  }

  beginClearing(): void {
    this.#phase = 'clearing';
    this.#keys = 0;
  }

  cleared(upTo: Uint8Array | null): void {
    if (upTo === null) this.#keys = this.#total ?? 0;
    else this.#keys = this.#milestones.findLast((m) => compareBytes(m.upTo, upTo) <= 0)?.keys ?? 0;
  }
}
