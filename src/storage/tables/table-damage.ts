/** Descriptions of damage in the tables of a state. */

/** Plain data, sent between threads. Both bounds are stored keys, and belong to the range. */
export interface DamagedKeyRange {
  readonly first: Uint8Array;
  readonly last: Uint8Array;
  /** Whether an older table has keys in the range, whose replacements may be lost. */
  readonly hidesOlder: boolean;
  /** No lost record has a higher version. */
  readonly newestVersion: number;
}

/** Plain data, sent between threads. */
export interface TableLosses {
  /** Tables that are damaged beyond repair. One whose data blocks are all sound adds no range. */
  readonly tables: readonly string[];
  readonly ranges: readonly DamagedKeyRange[];
}

/** The tables that a restore reads whole. */
export interface SuspectTables {
  /** The numbers of the tables in which damage was found. */
  readonly numbers: readonly number[];
  /** A state that the result replaces, or null. Tables that it lacks are verified before it goes. */
  readonly replaced: string | null;
}
