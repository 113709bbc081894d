/** Forwards saga metrics from the client that runs the sagas to a node. */
import { assert, harmless, ThemisError } from '../../runtime/base/index.ts';
import type { Timers } from '../../runtime/io/index.ts';
import type { SagaMeter } from './saga-metrics.ts';

export type SagaCount =
  | readonly ['called', ...Parameters<SagaMeter['called']>]
  | readonly ['stopped', ...Parameters<SagaMeter['stopped']>];

/** Maximum events in one call, and how long the first event waits for more. */
const eventsMax = 1_000;
const gatherMs = 100;

/**
 * Counts events locally, and also sends them in batches. A batch that fails is dropped.
 *
 * Invariant: at most `eventsMax` events are buffered; a node refuses a larger batch.
 */
export class ReportedSagas implements SagaMeter {
  readonly #own: SagaMeter;
  readonly #timers: Timers;
  readonly #send: (events: readonly SagaCount[]) => Promise<void>;
  #events: SagaCount[] = [];
  #sent: Promise<void> = Promise.resolve();

  constructor(
    own: SagaMeter,
    timers: Timers,
    send: (events: readonly SagaCount[]) => Promise<void>,
  ) {
    this.#own = own;
    this.#timers = timers;
    this.#send = send;
  }

  called(...event: Parameters<SagaMeter['called']>): void {
    this.#own.called(...event);
    this.#add(['called', ...event]);
  }

  stopped(...event: Parameters<SagaMeter['stopped']>): void {
    this.#own.stopped(...event);
    this.#add(['stopped', ...event]);
    // Flush now: the process may exit after its saga, and the timer would not keep it alive.
    this.#timers.defer(() => void this.flush());
  }

  /** Never rejects. */
  flush(): Promise<void> {
    const events = this.#events.splice(0);
    // If the call fails, the client's own metrics still have the counts.
    if (events.length > 0) this.#sent = this.#send(events).catch(harmless('the counts are a copy'));
    return this.#sent;
  }

  #add(event: SagaCount): void {
    const count = this.#events.push(event);
    assert(count <= eventsMax, 'a full batch was sent');
    if (count === 1) this.#timers.after(gatherMs, () => void this.flush());
    if (count === eventsMax) void this.flush();
  }
}

/** Counts events that came over a connection. Throws THEMIS_MESSAGE_INVALID. */
export function addSagaCounts(meter: SagaMeter, events: unknown): void {
  if (!Array.isArray(events) || events.length > eventsMax || !events.every(Array.isArray)) {
    throw new ThemisError('THEMIS_MESSAGE_INVALID', 'The counts of sagas are malformed.');
  }
  for (const [name, kind, value] of events as unknown[][]) {
    const stop = (['completed', 'compensated', 'parked'] as const).find((one) => one === kind);
    if (name === 'called') meter.called(kind === 'running' ? kind : 'compensating', value === true);
    else if (stop !== undefined && Number.isFinite(value)) meter.stopped(stop, Number(value));
  }
}
