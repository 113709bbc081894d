/**
 * member: nodes as a cluster: handshake, gossip, directory and slot moves. Invariants: a node votes
 * only under a name that no other node uses, and only if it still has every promise that it made
 * under that name.
 *
 *   name          a node's number and its incarnation, which rises whenever it loses its data
 *   start         one run of a process: a name and a boot number
 *   directory     the cluster's nodes, shards and slot map, stored in the metadata shard (group 0)
 *   membership    a node's stored copy of the directory, its own start, and the others' newest
 *   introduction  the gossip message: a node's membership and its current state
 *
 * The loose files are a node's types, options and links. Each folder imports only earlier ones:
 *
 *   directory/   the handshake, gossip, transfers of leadership, and the metadata leader's duties
 *   peers/       sessions with other nodes, and the store of the whole cluster
 *   compare/     comparisons of the replicas of a group
 *   observe/     status, health, events and probes
 *   stopped/     the folders of stopped nodes: their survey, and recovery without a majority
 *   start/       the process of a node, from its folder to its stop
 *   embedded/    all nodes of a cluster in one process
 *
 * failover/ has the rules for fences, spares and power, and imports none of these.
 */

export { openClusterOn } from './embedded/open-cluster.ts';
export { openScratchCluster } from './embedded/scratch-cluster.ts';
export { FenceAgent } from './failover/fence-agent.ts';
export type { PowerPolicy } from './failover/power-switch.ts';
export { LoopLoad } from './loop-load.ts';
export type {
  NodeCheck,
  NodeFailure,
  NodeOptions,
  NodePhase,
  NodeStatus,
  NodeStoreOptions,
  RunningNode,
} from './node.ts';
export type { NodeData, NodeHandlers, NodeLinks } from './node-links.ts';
export { validateNodeOptions } from './node-options.ts';
export { readinessOf } from './observe/node-checks.ts';
export type { NodeProcess } from './start/node-process.ts';
export { startNodeOn } from './start/start-node-on.ts';
export {
  nodeFolder,
  readCluster,
} from './stopped/cluster-folder.ts';
export { absenceOf } from './stopped/plan.ts';
export {
  planRecovery,
  type RecoveryPlan,
  readSurvivors,
  recoverCluster,
} from './stopped/recover-cluster.ts';
export { findCluster, surveyReplicas } from './stopped/survey.ts';
