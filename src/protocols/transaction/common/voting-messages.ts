/**
 * Three-phase commit, as the shards of a transaction see it (E3PC of Keidar and Dolev). Each shard
 * has one vote, and keeps it in its log.
 *
 *   absent -> locked -> prepared -> written -> absent
 *                           `---------------> absent, when the transaction aborted
 *
 * Attempts to end a transaction are numbered. The coordinator has the number 1. A shard that takes
 * over needs a higher one, on which a majority agrees: see three-phase/recovery.ts.
 */

/** The number of the only attempt that needs no election. */
export const coordinatorNumber = 1;

/**
 * The coordinator's question how its transaction has ended. No shard agrees to this number, so it
 * changes no vote, also at earlier releases; only it is answered with `aborted`.
 */
export const outcomeQuestion = { kind: 'elect', number: 0 } as const;

export type CommitVerdict = 'commit' | 'abort';

/** A shard's logged vote on a prepared transaction. */
export interface Vote {
  /** Highest number that the shard has agreed to; it rejects lower attempts. */
  readonly elected: number;
  /** The last attempt that the shard has logged, or null. */
  readonly attempt: { readonly number: number; readonly verdict: CommitVerdict } | null;
}

/** The shards that a transaction writes, and this shard's index among them. */
export interface ParticipantPosition {
  readonly shards: readonly number[];
  readonly place: number;
}

export type VotingState =
  /** The shard never had a part, has aborted it, or has deleted it after all shards wrote. */
  | { readonly kind: 'absent' }
  /** In memory: a shard that loses its leader becomes absent. */
  | { readonly kind: 'locked' }
  | { readonly kind: 'prepared'; readonly vote: Vote }
  | { readonly kind: 'written' };

export type VotingMessage =
  /** Sent when all shards have locked their keys. */
  | { readonly kind: 'prepare'; readonly position: ParticipantPosition }
  | { readonly kind: 'elect'; readonly number: number }
  /** The coordinator's pre-commit, or the verdict of an election. */
  | { readonly kind: 'attempt'; readonly number: number; readonly verdict: CommitVerdict }
  | { readonly kind: 'finish'; readonly verdict: CommitVerdict }
  /** All shards have written. */
  | { readonly kind: 'forget' };

export type VotingAnswer =
  /** The shard applied the message durably. */
  | { readonly kind: 'done' }
  /** It agreed to an election; this was its vote. */
  | { readonly kind: 'agreed'; readonly vote: Vote }
  /** It has agreed to this number already. */
  | { readonly kind: 'refused'; readonly elected: number }
  /** It has no part, and never will: the transaction is not committed. */
  | { readonly kind: 'absent' }
  | { readonly kind: 'written' }
  /** It was prepared, and has logged the abort. */
  | { readonly kind: 'aborted' };
