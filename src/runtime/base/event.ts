/** A rare thing that happened in a store or a node. */

export const eventLevels = ['debug', 'info', 'warn', 'error'] as const;

export type EventLevel = (typeof eventLevels)[number];

/** Extra fields. A JSON log prints them beside `time`, `level`, `event`, `node` and `message`. */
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
