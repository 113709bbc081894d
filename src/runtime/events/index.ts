/**
 * events: rare things that happened, for logs and operators.
 *
 * Invariants: recording never throws and never waits; the number of kept events and their size are
 * bounded; their text cannot end a line or steer a terminal.
 */
export { type EventQuery, type EventRecorder, isAtLeast } from './event.ts';
export { EventFile, eventFileName } from './event-file.ts';
export { EventLog } from './event-log.ts';
export { checkEventQuery, selectEvents } from './event-query.ts';
export { countRepairs } from './repair-counts.ts';
