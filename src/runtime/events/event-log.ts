/** The recent events of a node or an embedded store, in memory. */
import {
  type EventDetails,
  type EventLevel,
  escapedLine,
  type FileRepair,
  messageOf,
  reportIfDefect,
  type ThemisEvent,
  wasInterrupted,
  withoutSecrets,
} from '../base/index.ts';
import { limits } from '../config/index.ts';
import type { Clock } from '../io/index.ts';
import type { EventRecorder } from './event.ts';
import { withoutKeys } from './event-keys.ts';

type EventListener = (event: ThemisEvent) => void;

export class EventLog implements EventRecorder {
  /** Stamped on the events that are recorded from now on. */
  node: number | null = null;
  readonly #clock: Pick<Clock, 'wallMs'>;
  readonly #listeners = new Set<EventListener>();
  /** A read-only store repairs only its scratch copies, so it records no repair. */
  readonly #isReadOnly: boolean;
  #kept: ThemisEvent[] = [];

  constructor(clock: Pick<Clock, 'wallMs'>, { isReadOnly = false } = {}) {
    this.#isReadOnly = isReadOnly;
    this.#clock = clock;
  }

  /** In the order in which they were recorded. */
  get all(): readonly ThemisEvent[] {
    return this.#kept;
  }

  record(level: EventLevel, event: string, message: string, details: EventDetails = {}): void {
    const entries = Object.entries(details).map(([name, value]) => {
      return [name, typeof value === 'string' ? asText(value) : value] as const;
    });
    this.add({
      timeMs: Math.floor(this.#clock.wallMs()),
      level,
      event,
      message: asText(message),
      node: this.node,
      details: Object.fromEntries(entries),
    });
  }

  /** Reports the failure of background work that is retried. health() reports outages itself. */
  workFailed(work: string, error: unknown): void {
    reportIfDefect(error);
    const lastMs = this.#kept.findLast(({ details }) => details['work'] === work)?.timeMs;
    const ageMs = Math.abs(this.#clock.wallMs() - (lastMs ?? Infinity));
    if (wasInterrupted(error) || ageMs < limits.workFailedEventMs) return;
    const message = `${work} failed, and is retried: ${messageOf(error)}`;
    this.record('warn', 'work failed', message, { work });
  }

  /** The one way to report the repair of a file; `countRepairs` counts these events. */
  readonly repaired = ({ kind, path, what }: FileRepair): void => {
    if (this.#isReadOnly) return;
    const message = `${path}: ${what.replace(/\.$/, '')}.`;
    this.record(kind === 'crash' ? 'info' : 'warn', 'file repaired', message, { kind, path });
  };

  /** Adds an event that another log has recorded. */
  add(event: ThemisEvent): void {
    this.#kept.push(event);
    this.#trim();
    for (const listener of this.#listeners) {
      try {
        const result: unknown = listener({ ...event, details: { ...event.details } });
        if (result instanceof Promise) result.catch(warnOfListener);
      } catch (error) {
        warnOfListener(error);
      }
    }
  }

  /** Puts the events of an earlier run before the others, without calling the listeners. */
  restore(earlier: readonly ThemisEvent[]): void {
    this.#kept = [...earlier, ...this.#kept];
    this.#trim();
  }

  eraseKeys(): void {
    this.#kept = this.#kept.map(withoutKeys);
  }

  /** Returns a function that unsubscribes. */
  subscribe(listener: EventListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Drops the oldest of the most frequent kind, so that a flood does not displace rare events. */
  #trim(): void {
    while (this.#kept.length > limits.eventsKeptMax) {
      const kinds = [...Map.groupBy(this.#kept, ({ event, level }) => level + event).values()];
      const most = kinds.reduce((a, b) => (b.length > a.length ? b : a));
      const dropped = new Set(most.slice(0, Math.ceil(most.length / 10)));
      this.#kept = this.#kept.filter((event) => !dropped.has(event));
    }
  }
}

function asText(text: string): string {
  const start = withoutSecrets(text).slice(0, limits.eventTextMax);
  return escapedLine(start).slice(0, limits.eventTextMax);
}

/** A failing logger must not fail the election or the write that is being logged. */
function warnOfListener(error: unknown): void {
  process.emitWarning(`A listener of events failed: ${messageOf(error)}`);
}
