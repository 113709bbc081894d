/**
 * consensus: how commands become committed. A pure step function (docs/internals/CONSENSUS.md has
 * the rules) and the interfaces that it consumes. Invariants: indexes are contiguous; committed
 * entries stay; commits are in order; a replica sends only durable state. May import: base, config,
 * io, telemetry, kernel.
 */
export { AdaptiveTimeout } from './adaptive-timeout.js';
export { type Ballot, ballotAbove, ceilingFor, nodeOf } from './ballot.js';
export type { ClusterView } from './cluster-view.js';
export { type ConnectivityTiming, connectivityTiming } from './connectivity.js';
export { ConsensusMeter } from './consensus-meter.js';
export { type ConsensusMetrics, defineConsensusMetrics } from './consensus-metrics.js';
export {
  areConnected,
  type ConsensusTiming,
  consensusTiming,
  type LeaderLoss,
} from './election.js';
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
} from './entry-block.js';
export type { GroupEffect, GroupRole } from './group-effect.js';
export {
  type GroupEvent,
  journalBaseOf,
  type MembershipChange,
  type RecoveredGroup,
} from './group-event.js';
export { GroupLog } from './group-log.js';
export type { GroupReplica } from './group-replica.js';
export { readRecord, recordBytes, writeRecord } from './journal-codec.js';
export type { BaseRecord, JournalRecord } from './journal-record.js';
export { JournalReplay, type LostSequences } from './journal-replay.js';
export {
  type Member,
  type MemberName,
  type Membership,
  memberOf,
  quorumOf,
  votersOf,
} from './membership.js';
export { decodeMembership, encodeMembership } from './membership-codec.js';
export type {
  Envelope,
  GroupMessage,
  RangeMessage,
  SnapshotPart,
  SnapshotProgress,
} from './message.js';
export { decodePacket, encodePacket } from './message-codec.js';
export { PaxosGroup } from './paxos-group.js';
export {
  type GroupObserver,
  type NodeEffect,
  type NodeEvent,
  type NodeGroupEffect,
  PaxosNode,
} from './paxos-node.js';
export { markIn, rangeMark, splitAt } from './range-marks.js';
export type { ReplicatedLog, WriteNumber } from './replicated-log.js';
export { WriteSessionTable } from './session-table.js';
export { SingleVoter } from './single-voter.js';
