/**
 * session: shards and whole stores over a connection, both ends.
 *
 *   calls/         the table of all calls, their arguments and answers, and both ends made from it
 *   questions/     rare calls about a whole store, both ends
 *   access/        which calls a client may make: roles, reserved keys, confinement to sublevels
 *   client/        the calling end of reads, cursors, values and commits, for both of these:
 *   node-client/     of a cluster's nodes, with the routes to them
 *   store-client/    of a whole store, by one connection or at each owner of a shared folder
 *   server/        the answering end of reads, cursors, values and watches, for both of these:
 *   node-server/     of a node and its shards
 *   store-server/    of a process that has a store open
 *
 * Invariants: calls begin in their order; a write without an answer has an unknown outcome.
 */

export { checkClientTargets } from './access/client-writes.js';
export { confinedError } from './access/confined-answers.js';
export { ConfinedOwners } from './access/confined-owners.js';
export { checkTargets } from './access/confined-targets.js';
export { noGuard, type SessionGuard } from './access/session-guard.js';
export type { CallTarget } from './calls/arguments.js';
export { checkCluster } from './calls/node-identity.js';
export { methods, type SessionMethod } from './calls/table.js';
export {
  askEvents,
  askReport,
  askReports,
  type GatheredEvents,
  simultaneous,
} from './node-client/ask-nodes.js';
export { notRelayed } from './node-client/checked-port.js';
export { NodeTable, type NodeTableDeps, type SessionLane } from './node-client/node-table.js';
export { askNodes, givenUpSender } from './node-client/observe-calls.js';
export { RemoteFragments } from './node-client/remote-fragments.js';
export { RemoteNode } from './node-client/remote-node.js';
export { RemoteShard } from './node-client/remote-shard.js';
export type { ClientLeases } from './node-server/client-leases.js';
export { ServedNode } from './node-server/served-node.js';
export { declareCommand, outlastCallers } from './questions/command-callers.js';
export type { SharedOwner, Sharing } from './questions/store-questions.js';
export type { FoundOwner } from './store-client/owner-calls.js';
export { ask, greetOwner, RemoteStore, requireUpgradedOwner } from './store-client/remote-store.js';
export { SharedLink } from './store-client/shared-link.js';
export { DirectLink } from './store-client/store-link.js';
export { serveStore } from './store-server/serve-store.js';
