/**
 * bench/cluster: nodes and clients as processes of their own, beside etcd.
 * May import: harness, kv (keys, values, measuring), and src.
 */

export type { ClusterOptions } from './options.ts';
export { pidsOf } from './processes.ts';
export { renderClusterReport } from './report-text.ts';
export { runClusterSuite } from './suite.ts';
export { startThemis, type ThemisMembers } from './themis-members.ts';
