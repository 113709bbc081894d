/**
 * client: the store of a cluster of nodes that are other processes.
 *
 *   connect          checks options, and opens the store
 *   client-store     the router over the shards of remote nodes
 *   cluster-tracker  the nodes of the cluster, refreshed when one cannot be reached
 *
 * Invariants: a client holds no state but sessions; its view of the cluster is a hint, and the
 * nodes refuse outdated calls. May import: everything below it (base to rpc).
 */
export { connect, connectWithin } from './connect.js';
export type { ConnectOptions } from './connect-options.js';
