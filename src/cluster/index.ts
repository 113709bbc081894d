/**
 * cluster: nodes as a cluster: handshake, gossip, directory and slot moves. Invariants: a node
 * participates only under a name that no other node uses, and only if it holds every promise that
 * it made under that name.
 */

export {
  clusterName,
  holdsCluster,
  memberName,
  needsMigration,
  nodeFolder,
  readCluster,
} from './embedded/cluster-folder.js';
export { findCluster, findNodes } from './embedded/found-cluster.js';
export { openClusterOn } from './embedded/open-cluster.js';
export { openScratchCluster } from './embedded/scratch-cluster.js';
export { FenceAgent } from './failover/fence-agent.js';
export type { PowerPolicy } from './failover/power-switch.js';
export type {
  NodeCheck,
  NodeFailure,
  NodeOptions,
  NodePhase,
  NodeStatus,
  NodeStoreOptions,
  RunningNode,
} from './node.js';
export { readinessOf } from './node-checks.js';
export type { NodeData, NodeHandlers, NodeLinks } from './node-links.js';
export { validateNodeOptions } from './node-options.js';
export type { NodeProcess } from './node-process.js';
export { startNodeOn } from './start-node-on.js';
export { readSurvivors } from './survivors/read-survivors.js';
export { planRecovery, type RecoveryPlan, recoverCluster } from './survivors/recover-cluster.js';
export { isNodeFolder } from './survivors/surviving-folders.js';
