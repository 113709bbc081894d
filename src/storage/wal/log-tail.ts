/** The result of recovery that the writer needs: where the log continues, and its segments. */

/** A segment, and the last index of every stream that has records in it. */
export interface SegmentExtent {
  readonly sequence: number;
  readonly lastIndexes: ReadonlyMap<number, number>;
}

/** Plain data: it can be sent to another thread. */
export interface LogTail {
  readonly sequence: number;
  readonly segmentTag: number;
  /** Where in the segment the next batch goes. */
  readonly offset: number;
  readonly chain: number;
  /** Number of the next batch. */
  readonly batchNumber: number;
  readonly syncedPosition: number;
  /** The segments before the current one, oldest first. */
  readonly sealed: readonly SegmentExtent[];
  /** Last indexes in the current segment. */
  readonly current: ReadonlyMap<number, number>;
  /** Last indexes in the whole log, where the next records must follow; none after damage. */
  readonly lastIndexes: ReadonlyMap<number, number>;
  /**
   * Set if the log lost its end: the position it had reached. The next batch starts a segment after
   * it, so every later start detects the gap. Until then the lost files can be put back.
   */
  readonly lostUpTo?: number;
  /** The log lost its end, or damage hides it: `offset` is not where it had ended. */
  readonly isEndHidden?: boolean;
}
