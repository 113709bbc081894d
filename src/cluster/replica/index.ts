/**
 * replica: one node: its folder and its log, its replicas (shards/) and large values (values/).
 * Invariants: a node sends no promise or acknowledgement before its log has synced it.
 */
export { ClusterNode } from './cluster-node.js';
export {
  canContinue,
  compareLogs,
  compareReplicas,
  type ForkedLogs,
  findFork,
  type GroupLogs,
  hasReplica,
  type OpenedLogs,
} from './group-logs.js';
export { divergedName, hasDiverged, refuseDiverged } from './last-copy.js';
export { readLogEnds } from './log-ends.js';
export {
  checkRemains,
  isAway,
  lastBootOf,
  requireMovable,
  setAside,
} from './lost-nodes.js';
export {
  NodeEngine,
  type NodeEngineDeps,
  type ReplicaSummary,
} from './node-engine.js';
export { NodeFolder, readNodeFile, shardFolder } from './node-folder.js';
export { type NodeMachine, nodeMachine } from './node-machine.js';
export { type NodeTelemetry, nodeTelemetry } from './node-telemetry.js';
export { observeNodes } from './observe-nodes.js';
export { type ClusterPorts, portsOf, readBlock, writeBlock } from './sealed-file.js';
export { type LossCause, lossTexts } from './shards/leader-losses.js';
export { isDamage, stoppedError } from './shards/open-errors.js';
export { eraseReplica, unreadyReplica } from './shards/replica-erasure.js';
export { ReplicaHost } from './shards/replica-host.js';
export { ShardReplica } from './shards/shard-replica.js';
export { isSameMember } from './unsafe-recover.js';
export { tooWideFor } from './values/cluster-code.js';
export { eraseFragments } from './values/fragment-erasure.js';
export { hasDevices } from './values/local-fragments.js';
