/** The segments before the current one, and which streams still need them. */
import type { SegmentExtent } from './log-tail.js';

/** With fewer sealed segments, no stream is asked to truncate. */
const unaskedMax = 2;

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
    this.#segments.push(segment);
  }

  /** `stream` needs nothing up to and including `index`. */
  truncate(stream: number, index: number): void {
    this.#truncated.set(stream, Math.max(index, this.#truncated.get(stream) ?? 0));
  }

  /** Sequence of the oldest segment when no stream needs it, else null. */
  get unneeded(): number | null {
    const oldest = this.#segments[0];
    return oldest === undefined || this.#needing(oldest).length > 0 ? null : oldest.sequence;
  }

  removeOldest(): void {
    this.#segments.shift();
  }

  /** Streams that pin the oldest segment, once several segments are kept. */
  pinning(): number[] {
    const oldest = this.#segments[0];
    return oldest === undefined || this.count < unaskedMax ? [] : this.#needing(oldest);
  }

  #needing(segment: SegmentExtent): number[] {
    return [...segment.lastIndexes]
      .filter(([stream, index]) => index > (this.#truncated.get(stream) ?? 0))
      .map(([stream]) => stream);
  }
}
