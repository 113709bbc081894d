/**
 * consensus: how commands become committed. A pure step function (docs/internals/CONSENSUS.md has
 * the rules) and the interfaces that it consumes. Invariants: indexes are contiguous; committed
 * entries stay; commits are in order; a replica sends only durable state. May import: base, config,
 * io, telemetry, kernel.
 */
export { AdaptiveTimeout } from './adaptive-timeout.ts';
export { type Ballot, ballotAbove, ceilingFor, nodeOf } from './ballot.ts';
export type { ClusterView } from './cluster-view.ts';
export { type ConnectivityTiming, connectivityTiming } from './connectivity.ts';
export { ConsensusMeter } from './consensus-meter.ts';
export { type ConsensusMetrics, defineConsensusMetrics } from './consensus-metrics.ts';
export {
  areConnected,
  type ConsensusTiming,
  consensusTiming,
  type LeaderLoss,
} from './election.ts';
export {
  blockOf,
  type Entry,
  EntryBlock,
  type EntryDraft,
  type EntryName,
  entryKinds,
  frameEnd,
  joined,
  logStart,
} from './entry-block.ts';
export type { GroupEffect, GroupRole } from './group-effect.ts';
export {
  type GroupEvent,
  journalBaseOf,
  type MembershipChange,
  type RecoveredGroup,
} from './group-event.ts';
export { GroupLog } from './group-log.ts';
export type { GroupReplica } from './group-replica.ts';
export { readRecord, recordBytes, writeRecord } from './journal-codec.ts';
export type { BaseRecord, JournalRecord } from './journal-record.ts';
export { JournalReplay, type LostSequences } from './journal-replay.ts';
export {
  type Member,
  type MemberName,
  type Membership,
  memberOf,
  quorumOf,
  votersOf,
} from './membership.ts';
export { decodeMembership, encodeMembership } from './membership-codec.ts';
export type {
  Envelope,
  GroupMessage,
  RangeMessage,
  SnapshotPart,
  SnapshotProgress,
} from './message.ts';
export { decodePacket, encodePacket } from './message-codec.ts';
export { PaxosGroup } from './paxos-group.ts';
export {
  type GroupObserver,
  type NodeEffect,
  type NodeEvent,
  type NodeGroupEffect,
  PaxosNode,
} from './paxos-node.ts';
export { markIn, rangeMark, splitAt } from './range-marks.ts';
export type { ReplicatedLog, WriteNumber } from './replicated-log.ts';
export { WriteSessionTable } from './session-table.ts';
export { SingleVoter } from './single-voter.ts';
