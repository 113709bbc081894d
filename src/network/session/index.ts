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

export { checkClientTargets } from './access/client-writes.ts';
export { confinedError } from './access/confined-answers.ts';
export { ConfinedOwners } from './access/confined-owners.ts';
export { checkTargets } from './access/confined-targets.ts';
export { noGuard, type SessionGuard } from './access/session-guard.ts';
export type { CallTarget } from './calls/arguments.ts';
export { checkCluster } from './calls/node-identity.ts';
export { methods, type SessionMethod } from './calls/table.ts';
export {
  askEvents,
  askReport,
  askReports,
  type GatheredEvents,
  simultaneous,
} from './node-client/ask-nodes.ts';
export { notRelayed } from './node-client/checked-port.ts';
export { NodeTable, type NodeTableDeps, type SessionLane } from './node-client/node-table.ts';
export { askNodes, givenUpSender } from './node-client/observe-calls.ts';
export { RemoteFragments } from './node-client/remote-fragments.ts';
export { RemoteNode } from './node-client/remote-node.ts';
export { RemoteShard } from './node-client/remote-shard.ts';
export type { ClientLeases } from './node-server/client-leases.ts';
export { ServedNode } from './node-server/served-node.ts';
export { declareCommand, outlastCallers } from './questions/command-callers.ts';
export type { SharedOwner, Sharing } from './questions/store-questions.ts';
export type { FoundOwner } from './store-client/owner-calls.ts';
export { ask, greetOwner, RemoteStore, requireUpgradedOwner } from './store-client/remote-store.ts';
export { SharedLink } from './store-client/shared-link.ts';
export { DirectLink } from './store-client/store-link.ts';
export { serveStore } from './store-server/serve-store.ts';
