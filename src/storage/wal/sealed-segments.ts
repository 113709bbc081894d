/** The segments before the current one, and which streams still need them. */
import { assert } from '../../runtime/base/index.ts';
import type { SegmentExtent } from './log-tail.ts';

export class SealedSegments {
  readonly #segments: SegmentExtent[];
  readonly #truncated = new Map<number, number>();

  constructor(segments: readonly SegmentExtent[]) {
    this.#segments = [...segments];
  }

  get count(): number {
    return this.#segments.length;
  }

  countAfter(sequence: number): number {
    return this.#segments.filter((segment) => segment.sequence > sequence).length;
  }

  add(segment: SegmentExtent): void {
    const newest = this.#segments.at(-1)?.sequence ?? -1;
    assert(segment.sequence > newest, 'segments are sealed in the order of their sequences');
    this.#segments.push(segment);
  }

  /** `stream` needs nothing up to and including `index`. */
  truncate(stream: number, index: number): void {
    this.#truncated.set(stream, Math.max(index, this.#truncated.get(stream) ?? 0));
  }

  /** Sequences of the oldest segments, up to the first that a stream needs. */
  get unneeded(): number[] {
    const needed = this.#segments.findIndex((segment) => this.#needing(segment).length > 0);
    return this.#segments.slice(0, needed < 0 ? undefined : needed).map((one) => one.sequence);
  }

  removeOldest(): void {
    this.#segments.shift();
  }

  /** Streams that pin the oldest segment. */
  pinning(): number[] {
    const oldest = this.#segments[0];
    return oldest === undefined ? [] : this.#needing(oldest);
  }

  /** By stream: the segments from the oldest that it needs, each counted as `segmentBytes`. */
  pinnedBytes(segmentBytes: number): Map<number, number> {
    const pinned = new Map<number, number>();
    for (const [at, segment] of this.#segments.entries()) {
      for (const stream of this.#needing(segment)) {
        if (!pinned.has(stream)) pinned.set(stream, (this.count - at) * segmentBytes);
      }
    }
    return pinned;
  }

  checkInvariants(current: number): void {
    let before = 0;
    for (const { sequence } of this.#segments) {
      assert(sequence > before && sequence < current, 'sealed segments precede the current one');
      before = sequence;
    }
  }

  #needing(segment: SegmentExtent): number[] {
    return [...segment.lastIndexes]
      .filter(([stream, index]) => index > (this.#truncated.get(stream) ?? 0))
      .map(([stream]) => stream);
  }
}
