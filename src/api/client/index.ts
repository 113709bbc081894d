/**
 * client: the store of a cluster of nodes that are other processes.
 *
 *   connect          checks options, and opens the store
 *   client-store     the router over the shards of remote nodes
 *   node-finder      asks any node for a description of the cluster
 *   cluster-tracker  the newest description, refreshed when a node cannot be reached
 *   remote-nodes     a session with each node, by the routes that NodeDialer chooses
 *
 * Invariants: a client holds no state but sessions; its view of the cluster is a hint, and the
 * nodes refuse outdated calls. Nothing is sent on a session before its node has named the client's
 * cluster. May import: earlier groups, level, database.
 */

export { ClusterObserver } from './cluster-observer.js';
export { connect, connectWithin } from './connect.js';
export { type ConnectOptions, isSourceOfNodes } from './connect-options.js';
export { noAnswer } from './no-answer.js';
export { observeCluster } from './observe-cluster.js';
