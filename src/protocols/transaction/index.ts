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
} from './attempt-shell.ts';
export { versionLost } from './attempts.ts';
export { commitProtocols, defaultProtocol, type Isolation } from './commit-protocol.ts';
export {
  blobsOfCommand,
  type CommandOperation,
  commandBytesOf,
  commandOperationBytes,
  readCommand,
  writeCommand,
  writeCommandOperation,
} from './common/command-operations.ts';
export {
  allEnded,
  type CommittingShard,
  isNeverLogged,
  isRefused,
  type ProtocolName,
  type StagingShard,
} from './common/cross-shard-commit.ts';
export { type Claim, KeyLocks, type LockedKeys } from './common/key-locks.ts';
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
} from './common/key-span.ts';
export { CommitWaves, weightOf } from './common/long-commit.ts';
export { defineConflicts, defineTransactionMetrics } from './common/metrics.ts';
export { isInOrderedSublevel } from './common/ordered-keys.ts';
export { type Reader, type Reads, RecentWrites } from './common/recent-writes.ts';
export {
  blobsOfRecord,
  isRecordName,
  receiptKey,
  recordKeys,
  transactionOf,
} from './common/record.ts';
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
} from './common/unfinished-transactions.ts';
export { votingAnswer, votingMessage } from './common/voting-wire.ts';
export type { HeldExpiries, OnVersion, WriteCheck } from './common/write-check.ts';
export { commitInOneRound } from './coordinator/percolator.ts';
export { likelyShare, MergedCursor } from './merged-cursor.ts';
export { committedWrites } from './participant/committed-writes.ts';
export { LeaderTurns } from './participant/leader-turns.ts';
export type { PartEnd } from './participant/part-state.ts';
export { Participant } from './participant/participant.ts';
export { RecordedFor } from './participant/recorded-for.ts';
export type {
  CommitRequest,
  ShardCommits,
  ShardPart,
  TrackedPoint,
  TrackedRead,
  TrackedScan,
  TrackRequest,
  TransactionPeer,
  ValueRead,
  VersionedReads,
  VersionRead,
} from './participant/shard-commits.ts';
export { trackedRead } from './remote-reads.ts';
export type { AttemptCommit, RemoteShards, ShardLeaders } from './remote-shards.ts';
export {
  commitOnePart,
  lockedKeysOf,
  readConflict,
  unchangedCheck,
  withDeadlines,
} from './remote-validation.ts';
export { ResultGroups } from './result-groups.ts';
export { localAttempts } from './transaction-attempt.ts';
export { TransactionPermits } from './transaction-permits.ts';
export { TransactionRunner } from './transaction-runner.ts';
export type { PartValues, TransactionShard, TransactionShards } from './transaction-shard.ts';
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
} from './transactions.ts';
export type { TurnQueues } from './turn-queues.ts';
export { versionedAttempts } from './versioned-attempt.ts';
export type { TransactionOperation } from './write-set.ts';
