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
} from './cluster-directory.js';
export { directoryKey } from './directory-record.js';
export {
  checkLevel,
  clusterLevel,
  featureLevel,
  previousRelease,
  raisedLevel,
} from './feature-level.js';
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
} from './introduction.js';
export { KeyShards } from './key-shards.js';
export type {
  ClusterChange,
  JoinRequest,
  MetadataCalls,
  MetadataHandlers,
  NodeAddresses,
  NodeFenceRequest,
  Welcome,
} from './node-calls.js';
export {
  foundingMembers,
  foundingTopology,
  isPlacedFounding,
  newShard,
  nextPlacement,
  placedFounding,
  replicasWantedIn,
  withMembers,
} from './placement.js';
export {
  generationOf,
  generationsMax,
  groupOf,
  SlotMap,
  shardNumber,
  shardTitle,
  shownVersion,
  slotOf,
} from './slot-map.js';
export { beginMove, type SlotMove } from './slot-move.js';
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
} from './topology.js';
