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
export { ClusterNode } from './cluster-node.ts';
export { type LossCause, lossTexts } from './driver/leader-losses.ts';
export {
  canContinue,
  compareLogs,
  compareReplicas,
  type ForkedLogs,
  findFork,
  type GroupLogs,
  hasReplica,
  type OpenedLogs,
} from './group-logs.ts';
export { isDamage, stoppedError } from './host/open-errors.ts';
export { eraseReplica, unreadyReplica } from './host/replica-erasure.ts';
export { ShardHost } from './host/shard-host.ts';
export { divergedName, hasDiverged, refuseDiverged } from './last-copy.ts';
export { readLogEnds } from './log-ends.ts';
export {
  checkRemains,
  isAway,
  lastBootOf,
  requireMovable,
  setAside,
} from './lost-nodes.ts';
export {
  NodeEngine,
  type NodeEngineDeps,
  type ReplicaSummary,
} from './node-engine.ts';
export { NodeFolder, readNodeFile, shardFolder } from './node-folder.ts';
export { type NodeMachine, nodeMachine } from './node-machine.ts';
export { type NodeTelemetry, nodeTelemetry } from './node-telemetry.ts';
export { observeNodes } from './observe-nodes.ts';
export { portsOf, readBlock, writeBlock } from './sealed-file.ts';
export { OpenReplica } from './shard/open-replica.ts';
export { isSameMember } from './unsafe-recover.ts';
export { tooWideFor } from './values/cluster-code.ts';
export { eraseFragments } from './values/fragment-erasure.ts';
export { hasDevices } from './values/local-fragments.ts';
