/**
 * replica: one node. Its own files have the node's folder, its log, its open and its metrics.
 *
 *   driver/      runs consensus for all groups over one log, one transport and one timer
 *   apply/       from a group's committed entries to its state: ring, snapshots, digests, memory
 *   values/      large values, as fragments on the devices of several nodes
 *   shard/       the store of one replica, and the duties of its leader
 *   repair/      restores a failed or lagging state: from the log, from ranges or from a full copy
 *   host/        owns the folder of one replica, and reopens its store after a repair
 *   service/     answers the calls of routers for one shard
 *
 * Invariants: a node sends no promise or acknowledgement before its log has synced it.
 */
export { ClusterNode } from './cluster-node.js';
export { type LossCause, lossTexts } from './driver/leader-losses.js';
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
export { isDamage, stoppedError } from './host/open-errors.js';
export { eraseReplica, unreadyReplica } from './host/replica-erasure.js';
export { ShardHost } from './host/shard-host.js';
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
export { portsOf, readBlock, writeBlock } from './sealed-file.js';
export { OpenReplica } from './shard/open-replica.js';
export { isSameMember } from './unsafe-recover.js';
export { tooWideFor } from './values/cluster-code.js';
export { eraseFragments } from './values/fragment-erasure.js';
export { hasDevices } from './values/local-fragments.js';
