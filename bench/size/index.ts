/**
 * bench/size: stores of gigabytes: their load, their disk and their open.
 * May import: harness, kv, and base and io of src; the engine only through its public API.
 */
export { checkRecord, freshVersion, type JsonRecord, makeRecord, recordBytes } from './records.js';
export { renderSizeReport } from './report-text.js';
export type { SizedStore } from './run.js';
export { checkRoom, isLoaded, loadStore, locateStore, type StoreOptions } from './stores.js';
export { runSizeSuite } from './suite.js';
