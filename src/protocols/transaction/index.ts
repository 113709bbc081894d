/**
 * transaction: transactions within one shard, and atomic commits over several.
 *
 *   transaction-runner   retries within a budget
 *   retry-turns          the turns of attempts that follow a conflict
 *   transaction-attempt  one run of a callback: its reads, its own writes, its commit
 *   versioned-attempt    the same for shards in other processes
 *   remote-reads         a leader's reads and validation for attempts in other processes
 *   commit-protocol      the protocols of commits over several shards, and the isolation of each
 *   coordinator/         the caller's side of each protocol
 *   participant/         a shard's side: its parts, and the recovery of abandoned ones
 *   three-phase/         votes and elections of three-phase commit
 *   common/              locks, recent writes, log records, messages and metrics
 *
 * Terms:
 *   attempt   one run of a transaction's callback; a conflict starts the next attempt
 *   turn      a lock with a timeout on the keys of a retry, so that the retry does not starve
 *   part      the locks and writes that a cross-shard transaction has in one shard
 *   home      the shard whose log decides a cross-shard transaction (Percolator's primary)
 *   orphan    a part whose coordinator has failed or is too slow; the shards resolve it
 *   name      a key as a latin1 string
 *
 * Invariants:
 * - A commit within a shard is one command, proposed in the tick in which its reads were validated.
 * - A cross-shard commit takes effect in all of its shards or in none.
 * - An attempt sees one point in time, plus its own writes.
 * - While no transaction is open, plain writes are neither recorded nor delayed.
 *
 * May import: base, config, io, telemetry, codec, state, metadata.
 */

export {
  type Deadlines,
  endedError,
  writeConflict,
} from './attempt-shell.js';
export { versionLost } from './attempts.js';
export { commitProtocols, defaultProtocol, type Isolation } from './commit-protocol.js';
export {
  type CommandOperation,
  commandBytesOf,
  commandOperationBytes,
  readCommand,
  writeCommand,
  writeCommandOperation,
} from './common/command-operations.js';
export {
  allEnded,
  type CommittingShard,
  isNeverLogged,
  isRefused,
  type ProtocolName,
  type StagingShard,
} from './common/cross-shard-commit.js';
export { type Claim, KeyLocks, type LockedKeys } from './common/key-locks.js';
export {
  isAboveRange,
  isBelowRange,
  isInRange,
  joined,
  type KeySpan,
  keyName,
  keyOf,
  keySpan,
  nameOf,
  overlaps,
  rangeOf,
  spanOf,
} from './common/key-span.js';
export { CommitWaves, weightOf } from './common/long-commit.js';
export { defineConflicts, defineTransactionMetrics } from './common/metrics.js';
export { isInOrderedSublevel } from './common/ordered-keys.js';
export { type Reader, type Reads, RecentWrites } from './common/recent-writes.js';
export { isRecordName, receiptKey, recordKeys, transactionOf } from './common/record.js';
export {
  listingOf,
  type PartsWanted,
  type TransactionListing,
  type TransactionListOptions,
  type TransactionOutcome,
  type TransactionPart,
  type TransactionStatus,
  type UnfinishedTransactions,
  unfinishedOver,
  unfinishedPageParts,
} from './common/unfinished-transactions.js';
export { votingAnswer, votingMessage } from './common/voting-wire.js';
export type { HeldExpiries, OnVersion, WriteCheck } from './common/write-check.js';
export { commitInOneRound } from './coordinator/percolator.js';
export { likelyShare, MergedCursor } from './merged-cursor.js';
export { committedWrites } from './participant/committed-writes.js';
export { LeaderTurns } from './participant/leader-turns.js';
export type { PartEnd } from './participant/part-state.js';
export { Participant } from './participant/participant.js';
export { RecordedFor } from './participant/recorded-for.js';
export type {
  CommitRequest,
  ShardCommits,
  ShardPart,
  TrackedPoint,
  TrackedRead,
  TrackRequest,
  TransactionPeer,
  ValueRead,
  VersionedReads,
  VersionRead,
} from './participant/shard-commits.js';
export { trackedRead } from './remote-reads.js';
export type { AttemptCommit, PinnedShard, RemoteShards, ShardLeaders } from './remote-shards.js';
export {
  commitOnePart,
  lockedKeysOf,
  unchangedCheck,
  withDeadlines,
} from './remote-validation.js';
export { ResultGroups } from './result-groups.js';
export { localAttempts } from './transaction-attempt.js';
export { TransactionPermits } from './transaction-permits.js';
export { TransactionRunner } from './transaction-runner.js';
export type { TransactionShard, TransactionShards } from './transaction-shard.js';
export {
  type Attempt,
  defaultBudget,
  type LeanWork,
  type OutcomeReceiver,
  readingWork,
  type TransactionBudget,
  type Transactions,
  type TransactionWork,
  withCommit,
} from './transactions.js';
export type { TurnQueues } from './turn-queues.js';
export { versionedAttempts } from './versioned-attempt.js';
export type { TransactionOperation } from './write-set.js';
