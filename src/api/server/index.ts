/**
 * server: a node as a process: its sockets, certificates, gRPC handlers and HTTP pages.
 *
 * Invariants: a node participates only under a name that no other node uses, and only if it holds
 * every promise that it made under that name. May import: earlier groups, level, database.
 */

export { nodePages } from './node-pages.js';
export { adminApis, startNode } from './start-node.js';
