/** Writes that a shard's leader checks and commits: see "Commands" in docs/internals/COMMITS.md. */
import type {
  OnVersion,
  TransactionOperation,
  VersionRead,
} from '../../protocols/transaction/index.js';
import type { Increment, IncrementRefusal } from '../writes/index.js';

export interface ConditionalWrite {
  /** The versions are as `getEntry` shows them. */
  readonly conditions: readonly VersionRead[];
  readonly operations: readonly TransactionOperation[];
}

export type ShardCommand =
  | ({ readonly kind: 'writeIf'; readonly wantsVersion: boolean } & ConditionalWrite)
  | ({ readonly kind: 'increment' } & Increment);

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

/** The first condition that does not hold, and the version that its key has. */
export interface FailedCondition {
  readonly at: number;
  readonly version: number;
}

/** Only `written` has an effect. */
export type CommandOutcome =
  /** `result` is the sum of an increment, the version if it was wanted, and otherwise 0. */
  | { readonly kind: 'written'; readonly result: number }
  | ({ readonly kind: 'conflict' } & FailedCondition)
  | { readonly kind: IncrementRefusal }
  /** The caller must run a transaction instead. */
  | { readonly kind: 'declined' }
  /** The leader does not have the session open. */
  | { readonly kind: 'closed' };

export interface CommandAnswer extends Pick<CommandSession, 'committed'> {
  readonly outcome: CommandOutcome;
}

/** Called before the irrevocable step of a write. Throws THEMIS_ABORTED. */
export interface BeforeSend {
  (): void;
  /** Called when the store has refused that step; absent without a signal. */
  readonly refused?: () => void;
}

export type WriteIfAtLeader = (
  write: ConditionalWrite,
  sending: BeforeSend,
  onVersion?: OnVersion,
) => Promise<FailedCondition | 'written' | null>;
