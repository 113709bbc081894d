/** Keeps delayed writes of keys and of ranges in call order. Others do not wait for them. */

import { isInRange, nameOf } from '../../protocols/transaction/index.js';
import { compareBytes, KeyOrder } from '../../runtime/base/index.js';
import type { KeyRange } from '../../storage/state/index.js';

interface RangeWrite {
  readonly range: KeyRange;
  readonly ended: Promise<void>;
}

export class WriteOrder {
  readonly #keys = new KeyOrder();
  readonly #ranges = new Set<RangeWrite>();

  /** Resolves when the writes that cover one of these keys have ended; null if there are none. */
  before(keys: readonly Uint8Array[]): Promise<unknown> | null {
    const ofKeys = this.#keys.before(keys);
    if (this.#ranges.size === 0) return ofKeys;
    const names = keys.map(nameOf);
    return this.#with(ofKeys, (range) => names.some((name) => isInRange(name, range)));
  }

  /** The same for the keys of a range. */
  beforeRange(range: KeyRange): Promise<unknown> | null {
    const keys = this.#keys.keys().filter((key) => isInRange(nameOf(key), range));
    const overlaps = (other: KeyRange) => !isBelow(range, other) && !isBelow(other, range);
    return this.#with(this.#keys.before(keys), overlaps);
  }

  /**
   * Holds back later writes of these keys until the returned function is called, and until `before`
   * has resolved: a write that fails early must still keep later writes after earlier ones.
   */
  enter(keys: readonly Uint8Array[], before: Promise<unknown> | null): () => void {
    const { ended, end } = ending();
    this.#keys.enter(keys, before === null ? ended : before.then(() => ended));
    return end;
  }

  /** Holds back later writes in a range until the returned function is called. */
  enterRange(range: KeyRange): () => void {
    const { ended, end } = ending();
    const write = { range, ended };
    this.#ranges.add(write);
    return () => {
      this.#ranges.delete(write);
      end();
    };
  }

  #with(
    ofKeys: Promise<unknown> | null,
    isWaitedFor: (range: KeyRange) => boolean,
  ): Promise<unknown> | null {
    const ranges = [...this.#ranges].filter(({ range }) => isWaitedFor(range));
    return ranges.length === 0 ? ofKeys : Promise.all([ofKeys, ...ranges.map((one) => one.ended)]);
  }
}

function ending(): { readonly ended: Promise<void>; readonly end: () => void } {
  let end: () => void = () => undefined;
  const ended = new Promise<void>((resolve) => {
    end = resolve;
  });
  return { ended, end };
}

/** Counts exclusive bounds as inclusive, which costs a wait at worst. */
function isBelow(lower: KeyRange, upper: KeyRange): boolean {
  const high = lower.lte ?? lower.lt;
  const low = upper.gte ?? upper.gt;
  return high !== undefined && low !== undefined && compareBytes(high, low) < 0;
}
