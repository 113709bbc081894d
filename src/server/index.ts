/**
 * server: the process of a node, from its first start to its last.
 * Invariants: a node takes part only under a name that nobody else uses, and only with all that it
 * promised under it.
 * May import: everything below it (base to rpc).
 */
export { nodePages, readinessOf } from './node-pages.js';
export { startNode } from './start-node.js';
