/** An event, and the one way to record it. */

export const eventLevels = ['debug', 'info', 'warn', 'error'] as const;

export type EventLevel = (typeof eventLevels)[number];

/** A JSON log has them beside `time`, `level`, `event`, `node` and `message`. */
export type EventDetails = Readonly<Record<string, string | number | boolean | null>>;

export interface ThemisEvent {
  /** Wall clock of the node that recorded it. */
  readonly timeMs: number;
  readonly level: EventLevel;
  /** Stable, for programs: `leader elected`. */
  readonly event: string;
  /** One sentence, for people. */
  readonly message: string;
  /** The node that recorded it; null without replicas, and before a node has its number. */
  readonly node: number | null;
  readonly details: EventDetails;
}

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
