/** The conditions of a write that commits a transaction. */
import type { KeySpan } from './key-span.ts';

/** Values of one shard that a commit has read, and whose expiries its turn holds up. */
export interface HeldExpiries {
  /** The ranges of the turn. */
  readonly spans: readonly KeySpan[];
  /** The earliest expiry of those values. */
  readonly expiresMs: number;
}

/**
 * Receives the version of a write, as `getEntry` shows it. The version counts only if the write
 * then succeeds; a repeated write reports another one.
 */
export type OnVersion = (version: number) => void;

/** The validation and the ordering of a transaction's write, applied when it is proposed. */
export interface WriteCheck {
  /** Called right before the write is proposed; throwing refuses the write. */
  readonly check: () => void;
  /** Ticket of the transaction's turn: the write overtakes the writes that wait for that turn. */
  readonly ticket?: number | undefined;
  /** The write takes or releases locks, so it precedes all writes that may wait for them. */
  readonly isAhead?: boolean;
  /** The log may keep the write for a few milliseconds, to share the round or sync of later ones. */
  readonly canWait?: boolean;
  /** Assigns the sequence number that makes a retry exactly-once. Called right after `check`. */
  readonly number?: () => { readonly client: number; readonly sequence: number };
  /** The client session in which `number` counts. */
  readonly session?: number;
  /** Earliest expiry of the values that the write depends on; `check` throws from then on. */
  readonly expiresMs?: number | undefined;
  /** The write also depends on these values; the shard refuses it once they were found expired. */
  readonly held?: HeldExpiries | undefined;
  readonly onVersion?: OnVersion | undefined;
}
