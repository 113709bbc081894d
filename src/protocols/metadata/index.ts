/**
 * metadata: the directory of a cluster: nodes, shards, and which shard owns a key.
 *
 * Invariants:
 * - The directory is entries in the state of shard 0; every update is based on the newest version.
 * - A key belongs to exactly one slot, and a slot to exactly one shard.
 *
 * May import: base, config, io, telemetry, codec, kernel, pool, wal, consensus, state.
 */
export {
  ClusterDirectory,
  type MetadataStore,
  readSlots,
  type Topology,
  type TopologyUpdate,
  type VersionedTopology,
} from './cluster-directory.ts';
export { directoryKey } from './directory-record.ts';
export {
  checkLevel,
  clusterLevel,
  featureLevel,
  previousRelease,
  raisedLevel,
} from './feature-level.ts';
export {
  type FoundingPlan,
  type GroupMembers,
  type Introduction,
  isOlderStart,
  isTakingPart,
  type LoadReport,
  type MemberPhase,
  type NodeJournals,
  type NodeMembership,
  type NodeStart,
  type NodeVitals,
  packetIdOf,
  storeIdOf,
  type ValueRisk,
} from './introduction.ts';
export { KeyShards } from './key-shards.ts';
export type {
  ClusterChange,
  JoinRequest,
  MetadataCalls,
  MetadataHandlers,
  NodeAddresses,
  NodeFenceRequest,
  Welcome,
} from './node-calls.ts';
export {
  foundingMembers,
  foundingTopology,
  isPlacedFounding,
  newShard,
  nextPlacement,
  placedFounding,
  replicasWantedIn,
  withMembers,
} from './placement.ts';
export {
  generationOf,
  generationsMax,
  groupOf,
  SlotMap,
  shardNumber,
  shardTitle,
  shownVersion,
  slotOf,
} from './slot-map.ts';
export { beginMove, type SlotMove } from './slot-move.ts';
export {
  inState,
  isPresent,
  isReplicaCount,
  type NodeRecord,
  type NodeState,
  nodeMarks,
  nodeStateText,
  type PowerOffRecord,
  type ShardRecord,
  unnamedZone,
} from './topology.ts';
