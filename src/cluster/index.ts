/**
 * cluster: nodes as a cluster: handshake, gossip, directory and slot moves. Invariants: a node
 * participates only under a name that no other node uses, and only if it holds every promise that
 * it made under that name.
 */

export { clusterHealth } from './cluster-health.js';
export {
  clusterName,
  holdsCluster,
  memberName,
  nodeFolder,
  readCluster,
} from './local/cluster-folder.js';
export { findCluster, findNodes } from './local/found-cluster.js';
export { openClusterOn } from './local/open-cluster.js';
export { openScratchCluster } from './local/scratch-cluster.js';
export type {
  NodeCheck,
  NodeOptions,
  NodePhase,
  NodeStatus,
  NodeStoreOptions,
  RunningNode,
} from './node.js';
export type { NodeHandlers, NodeLinks } from './node-links.js';
export { validateNodeOptions } from './node-options.js';
export { startNodeOn } from './start-node-on.js';
