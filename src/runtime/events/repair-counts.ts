/** Counts repairs from their events, so that no repair has one without the other. */
import { repairKinds } from '../base/index.ts';
import type { MetricsArena } from '../telemetry/index.ts';
import type { EventLog } from './event-log.ts';

/** Repairs whose events have names of their own. */
const kindsByEvent: ReadonlyMap<string, string> = new Map([
  ['archive value mended', 'archive'],
  ['stale key fixed', 'order'],
]);

/** Call it before the first file is opened. Large values have counters of their own. */
export function countRepairs(events: EventLog, arena: MetricsArena): void {
  const kinds = [...repairKinds, ...kindsByEvent.values()];
  const help = 'Files that were repaired or replaced, also during the start.';
  const counters = arena.counters('themis_file_repairs_total', help, ['kind', kinds]);
  events.subscribe(({ event, details }) => {
    const kind = event === 'file repaired' ? details['kind'] : kindsByEvent.get(event);
    if (typeof kind === 'string') counters[kind]?.inc();
  });
}
