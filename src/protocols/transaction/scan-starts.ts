/**
 * Lets the scans of an attempt begin after the keys that it has deleted. Without that, taking the
 * first key of a range n times would step over n² deleted keys.
 */
import { assert, evictOldest, type KeyRange } from '../../runtime/base/index.ts';
import { isAboveRange, isBelowRange, nameOf } from './common/key-span.ts';

export interface ScanStart {
  /** The key at which the scan may begin; null for the start of its range. */
  readonly name: string | null;
  /** Reports a deleted key before which the scan has found no entry. */
  passed(name: string): void;
}

interface Skipped {
  readonly range: KeyRange;
  name: string;
}

/** Each put looks at every start, so few are kept; the oldest is dropped. */
const startsMax = 64;

/**
 * Invariant: from the first bound of a range up to its `name`, exclusive, the attempt sees no entry
 * and has tracked its read, so a key that another writer adds there is a conflict.
 */
export class ScanStarts {
  /** By the direction and the first bound of a scan. */
  readonly #skipped = new Map<string, Skipped>();
  #puts = 0;

  of(range: KeyRange): ScanStart {
    const [inclusive, exclusive] = range.reverse ? [range.lte, range.lt] : [range.gte, range.gt];
    const bound = inclusive ?? exclusive;
    const id = [
      range.reverse === true,
      inclusive === undefined,
      bound && `=${nameOf(bound)}`,
    ].join();
    assert(this.#skipped.size <= startsMax, 'the starts of scans are bounded');
    const puts = this.#puts;
    const passed = (name: string): void => {
      // The scan does not see later puts.
      if (puts !== this.#puts) return;
      this.#skipped.set(id, { range, name });
      evictOldest(this.#skipped, startsMax);
    };
    return { name: this.#skipped.get(id)?.name ?? null, passed };
  }

  put(name: string): void {
    this.#puts++;
    for (const skipped of this.#skipped.values()) {
      const isSkipped = skipped.range.reverse
        ? name > skipped.name && !isAboveRange(name, skipped.range)
        : name < skipped.name && !isBelowRange(name, skipped.range);
      if (isSkipped) skipped.name = name;
    }
  }
}
