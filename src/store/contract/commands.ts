/** Writes that a shard's leader checks and commits: see "Commands" in docs/internals/COMMITS.md. */
import type { CommandOutcome, Step } from '../writes/index.ts';

export interface ShardCommand {
  readonly steps: readonly Step[];
  readonly wantsVersion: boolean;
}

export interface CommandNumber {
  readonly session: number;
  /** From 1. A router sends each number once. */
  readonly sequence: number;
  /** Unique among commands and transactions. The log entry deletes the receipt of this name. */
  readonly name: string;
}

export interface CommandSession {
  readonly session: number;
  /** A committed index of the log. Commands that are sent later get higher ones. */
  readonly committed: number;
}

export type LeaderOutcome =
  | CommandOutcome
  /** The caller must run a transaction instead. */
  | { readonly kind: 'declined' }
  /** The leader does not have the session open. */
  | { readonly kind: 'closed' };

export interface CommandAnswer extends Pick<CommandSession, 'committed'> {
  readonly outcome: LeaderOutcome;
}
