/** Bounds of `themis console`. */
import { KiB } from '../base/index.ts';

/** The newest events that the page receives. */
export const consoleEventsMax = 500;
/** Wait for the data of a view, in milliseconds. A shard without a leader would take longer. */
export const consoleViewMs = 5_000;
/** Longest body of a request. */
export const consoleBodyBytesMax = 16 * KiB;
/** Longest head of a request: it may name two of the longest keys, escaped. */
export const consoleHeadBytesMax = 128 * KiB;
export const consoleConnectionsMax = 64;
/** Different views and plans that may wait for the store at once. */
export const consoleCallsMax = 64;
/** Wait for a slow browser, in milliseconds. */
export const consoleClientMs = 10_000;
/** Browsers signed in, plans not yet confirmed, and actions listed; the oldest one is dropped. */
export const consoleRecordsMax = 16;
/** Keys or records in a page, and bytes shown of a value in the list and on its own. */
export const consoleKeysListed = 50;
export const consolePreviewBytes = 120;
export const consoleValueBytes = 16 * KiB;
/** Rows of a list without pages: jobs, queues, sublevels, and the fields of a record. */
export const consoleRowsMax = 200;
/** Fields of records that get a column. */
export const consoleColumnsMax = 12;
