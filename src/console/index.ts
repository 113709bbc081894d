/**
 * console: the pages for operators.
 *
 *   api/      the admin API of a node, and its description
 */
export { AdminApi, type AdminCaller } from './api/admin-api.js';
export type { AdminNode } from './api/admin-node.js';
