/**
 * bench/cluster: nodes and clients as processes of their own, beside etcd.
 * May import: harness, kv (keys, values, measuring), and src.
 */

export type { ClusterOptions } from './options.js';
export { pidsOf } from './processes.js';
export { renderClusterReport } from './report-text.js';
export { runClusterSuite } from './suite.js';
export { startThemis, type ThemisMembers } from './themis-members.js';
