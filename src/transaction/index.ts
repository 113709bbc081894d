/**
 * transaction: serializable transactions over the stores of shards.
 *
 *   recent-writes        recently written keys; reads are validated against them at the commit
 *   transaction-attempt  one run of a callback: its reads, its own writes, its commit
 *   transaction-runner   retries within a budget, and turns for attempts that conflicted
 *   key-locks            keys that are locked while several shards commit together
 *   commit-protocol      the protocols of such commits, and the isolation of each
 *   record               log records of such a commit
 *   two-phase/           two-phase commit: coordinator and participant
 *   three-phase/         three-phase commit: a majority of shards decides
 *   unfinished-transactions  those commits as their callers and operators see them
 *
 * Invariants: a commit within a shard is one command, proposed in the tick in which its reads were
 * checked; one over several shards takes effect in all of them or in none; an attempt sees one
 * moment and its own writes; nothing is kept, and no write pays, while no transaction is open. May
 * import: base, config, io, telemetry, remote, state.
 */
export {
  type CommandOperation,
  commandOperationBytes,
  readCommand,
  writeCommand,
  writeCommandOperation,
} from './command-operations.js';
export {
  type CommitProtocol,
  commitProtocols,
  defaultProtocol,
  type Isolation,
  type ProtocolName,
} from './commit-protocol.js';
export { KeyLocks } from './key-locks.js';
export { isInRange, type KeySpan, keyOf, keySpan, nameOf, rangeOf } from './key-span.js';
export { MergedCursor } from './merged-cursor.js';
export { defineConflicts } from './percolator/metrics.js';
export { type Reader, type Reads, RecentWrites } from './recent-writes.js';
export { recordKeys } from './record.js';
export { RunningCallbacks } from './running-callbacks.js';
export type { VotingAnswer, VotingMessage } from './three-phase/messages.js';
export { votingAnswer, votingMessage } from './three-phase/voting-wire.js';
export { endedError, TransactionAttempt } from './transaction-attempt.js';
export { TransactionCursor } from './transaction-cursor.js';
export { defineTransactionMetrics, type TransactionMeter } from './transaction-metrics.js';
export { attemptsExhausted, TransactionRunner } from './transaction-runner.js';
export type { TransactionShard, TransactionShards } from './transaction-shard.js';
export {
  type Attempt,
  defaultBudget,
  type TransactionBudget,
  type Transactions,
  type TransactionWork,
} from './transactions.js';
export { committedWrites } from './two-phase/committed-writes.js';
export { type CommittingShard, isRefused } from './two-phase/coordinator.js';
export type { PartEnd } from './two-phase/part-state.js';
export { Participant } from './two-phase/participant.js';
export type { TransactionPeer } from './two-phase/peer.js';
export type {
  CommitRequest,
  RangeRead,
  ShardCommits,
  ValueRead,
  VersionedReads,
  VersionRead,
} from './two-phase/shard-commits.js';
export {
  type PartsWanted,
  type TransactionOutcome,
  type TransactionPart,
  type TransactionStatus,
  type UnfinishedTransactions,
  unfinishedOver,
} from './unfinished-transactions.js';
export type { WriteCheck, WritePlace } from './write-check.js';
export { type TransactionOperation, WriteSet } from './write-set.js';
