/**
 * bench/metering: the usage metering of an API, by `db.commit` and by SQLite.
 * May import: harness, kv (measuring), cluster (nodes), and src.
 */
export { runMeteringSuite } from './suite.ts';
