/** How the write of a transaction is proposed. */
export interface WriteCheck {
  /** Called right before the write is proposed; throwing refuses the write. */
  readonly check: () => void;
  /** Of the transaction's turn: the write precedes those that wait for that turn. */
  readonly ticket?: number | undefined;
  /** The write takes or releases locks, so it precedes all writes that may wait for them. */
  readonly isAhead?: boolean;
  /** Gives the write its number in a session, right after the check. */
  readonly number?: () => { readonly client: number; readonly sequence: number };
  /** The session of that number. */
  readonly session?: number;
  /** When the first value expires that the write depends on; `check` throws from then on. */
  readonly expiresMs?: number | undefined;
}
