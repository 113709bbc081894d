/** Disk usage of a store: sizes of ranges, counts, and compaction. */

/** Counts of a store's keys and values. */
export interface KeyTotals {
  /** Keys that have a value, including expired ones until they are deleted. */
  readonly keys: number;
  /** False when `keys` is estimated from a sample. */
  readonly isExact: boolean;
  /** The number of large values, and the size of their fragments. */
  readonly largeValues: number;
  readonly largeBytes: number;
}

export interface StoreContents extends KeyTotals {
  /**
   * Disk space of the folder: the log, the state, snapshots, and the devices that lie in it.
   * Through `connect` it is the `approximateSize` of all keys, which may be 0 for new ones.
   */
  readonly diskBytes: number;
  /**
   * The part of `diskBytes` from which watches read past changes: the log without its current file.
   * The option `snapshotLogBytes` shortens it. 0 in memory and through `connect`.
   */
  readonly historyBytes: number;
}

export interface StoreSpace {
  /** Bytes of files that [start, end) takes; recent writes may be missing. */
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>;
  /** Frees the space of replaced and deleted entries in [start, end). */
  compact(start: Uint8Array, end: Uint8Array): Promise<void>;
  totals(): Promise<KeyTotals>;
}
