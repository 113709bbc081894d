/**
 * A few intervals in which a scan has found only deleted keys. LevelDB keeps deletions until a
 * compaction, so each read of the head of a queue would otherwise pass all finished entries again.
 *
 * Invariant: a gap has no value at its version, or at any later one. So each put narrows the gaps
 * when it is proposed.
 */
import { assert, compareKeys, keyAfter } from '../../../runtime/base/index.ts';
import { leavesNoValue, operationKey, operationKind } from '../records/command.ts';
import { toStoredKey } from '../records/state-key.ts';

/** The stored keys from `from` up to `to`; never empty. */
export interface KeyGap {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  readonly version: number;
  /** The direction of the scan. A put leaves the part that such a scan reaches first. */
  readonly isReverse: boolean;
}

const gapsMax = 16;
/** Each put is compared with each gap, so they are dropped after this many puts without a use. */
const unusedPutsMax = 16_384;

export class KeyGaps {
  /** Disjoint; the oldest first. */
  #gaps: KeyGap[] = [];
  #unusedPuts = 0;

  /** The first gap that a scan of [from, to) at this version meets. */
  first(from: Uint8Array, to: Uint8Array, isReverse: boolean, version: number): KeyGap | null {
    let first: KeyGap | null = null;
    for (const gap of this.#gaps) {
      if (gap.version > version || !isBelow(from, gap.to) || !isBelow(gap.from, to)) continue;
      if (first === null || isBelow(gap.from, first.from) !== isReverse) first = gap;
      this.#unusedPuts = 0;
    }
    return first;
  }

  /** Takes a gap of the newest version. The caller then reports the writes proposed since. */
  add(gap: KeyGap): void {
    let { from, to } = gap;
    const apart: KeyGap[] = [];
    for (const other of this.#gaps) {
      if (isBelow(other.to, gap.from) || isBelow(gap.to, other.from)) apart.push(other);
      else {
        if (isBelow(other.from, from)) from = other.from;
        if (isBelow(to, other.to)) to = other.to;
      }
    }
    const joined = { ...gap, from: Uint8Array.from(from), to: Uint8Array.from(to) };
    this.#gaps = [...apart.slice(1 - gapsMax), joined];
    this.#unusedPuts = 0;
  }

  proposed(operations: Uint8Array, offset: number): void {
    if (this.#gaps.length === 0 || leavesNoValue(operationKind(operations, offset))) return;
    if (++this.#unusedPuts > unusedPutsMax) this.clear();
    const key = toStoredKey(operationKey(operations, offset));
    const at = this.#gaps.findIndex(({ from, to }) => !isBelow(key, from) && isBelow(key, to));
    if (at < 0) return;
    const gap = this.#gaps[at] as KeyGap;
    const left = gap.isReverse
      ? { ...gap, from: keyAfter(key) }
      : { ...gap, to: Uint8Array.from(key) };
    if (isBelow(left.from, left.to)) this.#gaps[at] = left;
    else this.#gaps.splice(at, 1);
  }

  checkInvariants(): void {
    assert(this.#gaps.length <= gapsMax, 'the gaps are bounded');
    for (const gap of this.#gaps) {
      assert(isBelow(gap.from, gap.to), 'a gap is not empty');
      for (const other of this.#gaps) {
        const isApart = !isBelow(other.from, gap.to) || !isBelow(gap.from, other.to);
        assert(other === gap || isApart, 'gaps are disjoint');
      }
    }
  }

  /** Part of `PendingIndex.checkInvariants`, for the operation at this offset. */
  checkExcludes(operations: Uint8Array, offset: number, version: number): void {
    if (this.#gaps.length === 0 || leavesNoValue(operationKind(operations, offset))) return;
    const key = toStoredKey(operationKey(operations, offset));
    for (const gap of this.#gaps) {
      const isOutside = isBelow(key, gap.from) || !isBelow(key, gap.to);
      assert(isOutside || version <= gap.version, 'a gap has no later put');
    }
  }

  clear(): void {
    this.#gaps = [];
  }
}

function isBelow(key: Uint8Array, other: Uint8Array): boolean {
  return compareKeys(key, other) < 0;
}
