/** The one way to record an event, and queries for events. */
import { type EventDetails, type EventLevel, eventLevels } from '../base/index.ts';

export interface EventRecorder {
  record(level: EventLevel, event: string, message: string, details?: EventDetails): void;
}

export interface EventQuery {
  /** Events at or after this time, in milliseconds since 1970. */
  readonly sinceMs?: number | undefined;
  /** Events of this level and above. Default: `info`. */
  readonly level?: EventLevel | undefined;
  /** At most so many, the newest. */
  readonly limit?: number | undefined;
}

export function isAtLeast(level: EventLevel, least: EventLevel): boolean {
  return eventLevels.indexOf(level) >= eventLevels.indexOf(least);
}
