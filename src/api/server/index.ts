/**
 * server: a node as a process: its sockets, certificates, gRPC handlers and HTTP pages.
 *
 * Invariants: handlers keep no data; they check a request and pass it to the node's store.
 * May import: earlier groups, level, database.
 */

export { nodePages } from './node-pages.ts';
export { adminApis, startNode } from './start-node.ts';
