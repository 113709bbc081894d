/** The validation and the ordering of a transaction's write, applied when it is proposed. */
export interface WriteCheck {
  /** Called right before the write is proposed; throwing refuses the write. */
  readonly check: () => void;
  /** Ticket of the transaction's turn: the write overtakes the writes that wait for that turn. */
  readonly ticket?: number | undefined;
  /** The write takes or releases locks, so it precedes all writes that may wait for them. */
  readonly isAhead?: boolean;
  /** No caller waits for the write, so the log may keep it for its next round. */
  readonly canWait?: boolean;
  /** Assigns the sequence number that makes a retry exactly-once. Called right after `check`. */
  readonly number?: () => { readonly client: number; readonly sequence: number };
  /** The client session in which `number` counts. */
  readonly session?: number;
  /** Earliest expiry of the values that the write depends on; `check` throws from then on. */
  readonly expiresMs?: number | undefined;
}
