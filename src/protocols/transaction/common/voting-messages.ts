/**
 * Three-phase commit, from the participants' side (E3PC of Keidar and Dolev). Each shard has one
 * vote, and keeps it in its log.
 *
 *   absent -> locked -> prepared -> written -> absent
 *                           `---------------> absent, when the transaction aborted
 *
 * Attempts to decide the outcome are numbered, like Paxos ballots. The coordinator's attempt has
 * the number 1. A shard that takes over must first get a majority to agree to a higher number: see
 * three-phase/recovery.ts.
 */

/** The number of the only attempt that needs no election. */
export const coordinatorNumber = 1;

/**
 * The coordinator's query for the outcome, encoded as an election with the number 0. No shard
 * agrees to that number, so the query changes no vote. Only this query is
 * answered with `aborted`.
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

/** The shards that a transaction writes, and this shard's index among them: its rank. */
export interface ParticipantPosition {
  readonly shards: readonly number[];
  readonly rank: number;
}

export type VotingState =
  /** The shard never had a part, has aborted it, or has deleted it after all shards wrote. */
  | { readonly kind: 'absent' }
  /** The lock is only in memory, so a leader change turns this state into `absent`. */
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
  /** Sent when all shards have applied their writes: the record can be deleted. */
  | { readonly kind: 'forget' };

export type VotingAnswer =
  /** The shard applied the message durably. */
  | { readonly kind: 'done' }
  /** The shard agreed to the election; `vote` is its previous vote. */
  | { readonly kind: 'agreed'; readonly vote: Vote }
  /** The shard has already agreed to `elected`, which supersedes the message. */
  | { readonly kind: 'refused'; readonly elected: number }
  /** The shard has no part of the transaction, and will never prepare one. */
  | { readonly kind: 'absent' }
  | { readonly kind: 'written' }
  /** The shard was prepared, and has logged the abort. */
  | { readonly kind: 'aborted' };
