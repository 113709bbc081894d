/** Ordering of a transaction's write among other writes. */

/** A place in a shard's write queue: later writers wait until it is used or left. */
export interface WritePlace {
  /** Resolves when all writes before it are proposed. */
  readonly reached: Promise<void>;
  readonly leave: () => void;
}

/** How the write of a transaction is proposed. */
export interface WriteCheck {
  /** Called right before the write is proposed; throwing refuses the write. */
  readonly check: () => void;
  /** The write's reserved place; null to queue last. */
  readonly place: WritePlace | null;
  /** The write takes or releases locks, so it precedes all writes that may wait for them. */
  readonly isAhead?: boolean;
  /** Gives the write its number in a session, right after the check. */
  readonly number?: () => { readonly client: number; readonly sequence: number };
  /** The session of that number. */
  readonly session?: number;
}
