/**
 * session: shards and whole stores over a connection, both ends.
 *
 *   calls/      the table of all calls, their arguments and answers, and both ends made from it
 *   remote-*    the calling end: a node, its shards and fragments, a whole store
 *   served-*    the answering end of a node; serve-store is that of a process with a store
 *   *-link      reach a whole store: by one connection, or at each owner of a shared folder
 *
 * Invariants: calls begin in their order; a write without an answer has an unknown outcome.
 */

export {
  askEvents,
  askReport,
  askReports,
  type GatheredEvents,
  simultaneous,
} from './ask-nodes.js';
export type { CallTarget } from './calls/arguments.js';
export { methods, type SessionMethod } from './calls/table.js';
export { notRelayed } from './checked-port.js';
export type { ClientLeases } from './client-leases.js';
export { checkClientTargets } from './client-writes.js';
export { declareCommand, outlastCallers } from './command-callers.js';
export { confinedError } from './confined-answers.js';
export { ConfinedOwners } from './confined-owners.js';
export { checkTargets } from './confined-targets.js';
export { checkCluster } from './node-identity.js';
export { NodeTable, type NodeTableDeps, type SessionLane } from './node-table.js';
export { askNodes, givenUpSender } from './observe-calls.js';
export type { FoundOwner } from './owner-calls.js';
export { RemoteFragments } from './remote-fragments.js';
export { RemoteNode } from './remote-node.js';
export { RemoteShard } from './remote-shard.js';
export { ask, greetOwner, RemoteStore, requireUpgradedOwner } from './remote-store.js';
export { serveStore } from './serve-store.js';
export { ServedNode } from './served-node.js';
export { noGuard, type SessionGuard } from './session-guard.js';
export { SharedLink } from './shared-link.js';
export { DirectLink } from './store-link.js';
export type { SharedOwner, Sharing } from './store-questions.js';
