/**
 * events: rare things that happened, for logs and operators.
 *
 * Invariants: recording never throws and never waits; the number of kept events and their size are
 * bounded; their text cannot end a line or steer a terminal.
 */
export { type EventQuery, type EventRecorder, isAtLeast } from './event.js';
export { EventFile, eventFileName } from './event-file.js';
export { EventLog } from './event-log.js';
export { checkEventQuery, selectEvents } from './event-query.js';
export { countRepairs } from './repair-counts.js';
