/**
 * node: one node: its folder and its log, its replicas (replica/) and large values (values/).
 * Invariants: a node sends no promise or acknowledgement before its log has synced it.
 */
export {
  type ClusterManifest,
  type ClusterPorts,
  clusterName,
  clusterOfMembers,
  type FoundCluster,
  holdsCluster,
  isNodeName,
  type MemberFile,
  memberName,
  nodeFolder,
  portsOf,
  readCluster,
  readMembers,
  shardFolder,
  writeCluster,
  writeMember,
} from './cluster-folder.js';
export { ClusterNode } from './cluster-node.js';
export { forcedGroups, haveAll, type VerdictOptions } from './group-verdict.js';
export {
  endsOf,
  isAway,
  isFolderThere,
  type LostNode,
  majorityLost,
  setAside,
  whyLost,
} from './lost-nodes.js';
export { MembershipKeeper } from './membership-keeper.js';
export { metadataStoreOn } from './metadata-port.js';
export { NodeEngine, type ReplicaSummary } from './node-engine.js';
export { NodeFolder } from './node-folder.js';
export { type NodeMachine, nodeMachine } from './node-machine.js';
export { openClusterNode } from './open-cluster-node.js';
export { isDamage, ReplicaHost } from './replica/replica-host.js';
export { ShardReplica } from './replica/shard-replica.js';
export { sampleNodes } from './sample-nodes.js';
