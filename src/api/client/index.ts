/**
 * client: the store of a cluster of nodes that are other processes.
 *
 *   connect          checks options, and opens the store
 *   client-store     the router over the shards of remote nodes
 *   cluster-access   certificates, and a session with each node; needs no leader
 *   node-finder      asks any node for a description of the cluster
 *   cluster-tracker  the newest description, refreshed when a node cannot be reached
 *   observe-cluster  the same access for the command line and the console
 *
 * Invariants: a client holds no state but sessions; its view of the cluster is a hint, and the
 * nodes refuse outdated calls. No call is sent before the node's greeting has shown the client's
 * cluster id. May import: earlier groups, level, database.
 */

/** @internal For tools. Its types need packages that users do not install. */
export type { ClusterAccess } from './cluster-access.ts';
export { connect, connectWithin } from './connect.ts';
export { type ConnectOptions, isSourceOfNodes } from './connect-options.ts';
/** @internal For tools, like `ClusterAccess`. */
export { requireOneCluster } from './node-finder.ts';
/** @internal For tools, like `ClusterAccess`. */
export { noAnswer, observeCluster, type ReachedCluster, reachCluster } from './observe-cluster.ts';
