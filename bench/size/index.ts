/**
 * bench/size: stores of gigabytes: their load, their disk and their open.
 * May import: harness, kv, and base and io of src; the engine only through its public API.
 */
export { checkRecord, freshVersion, type JsonRecord, makeRecord, recordBytes } from './records.ts';
export { renderSizeReport } from './report-text.ts';
export type { SizedStore } from './run.ts';
export { checkRoom, isLoaded, loadStore, locateStore, type StoreOptions } from './stores.ts';
export { runSizeSuite } from './suite.ts';
