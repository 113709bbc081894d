/** themis cluster events: the recent events of all nodes that answer, or of an embedded store. */
import {
  type EventLevel,
  isoTimeOf,
  type ThemisEvent,
  usageError,
} from '../../../runtime/base/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { queryStore } from '../common/with-store.ts';
import { renderTable } from '../text/table.ts';
import { ageMsOf } from '../text/units-text.ts';
import { withObserver } from './read.ts';

export async function run(context: CliContext): Promise<Answer> {
  const { settings, terminal } = context;
  const limit = settings.number('limit') ?? Number.MAX_SAFE_INTEGER - 1;
  const query = {
    sinceMs: sinceOf(context),
    level: settings.text('level') as EventLevel,
    limit: limit + 1,
  };
  // The folder of a node supplies its address as `endpoints`.
  const isEmbedded = !settings.text('endpoints') && settings.text('dir') !== null;
  const { events: found, missing } = isEmbedded
    ? { events: await queryStore(context, (db) => db.events(query)), missing: [] }
    : await withObserver(context, (observer) => observer.events(query));
  const events = found.slice(-limit);
  if (found.length > limit)
    terminal.note(`note: these are the newest ${limit}; --limit shows more\n`);
  for (const { node, why } of missing) {
    terminal.note(`note: the events of node ${node} are missing: ${why}\n`);
  }
  return { value: events, text: events.length === 0 ? 'No events.' : eventTable(events) };
}

/** Throws THEMIS_USAGE. */
function sinceOf({ settings, environment }: CliContext): number | undefined {
  const text = settings.text('since');
  if (text === null) return undefined;
  const ageMs = ageMsOf(text);
  if (ageMs !== null) return environment.clock.wallMs() - ageMs;
  const time = isoTimeOf(text);
  if (time?.hasZone) return time.ms;
  const advice = 'write an age such as 30m, or a time with its zone such as 2026-06-01T12:00Z';
  throw usageError(`--since is ${JSON.stringify(text)}; ${advice}`);
}

function eventTable(events: readonly ThemisEvent[]): string {
  const rows = events.map(({ timeMs, level, node, message }) => {
    return [new Date(timeMs).toISOString(), level, String(node ?? '-'), message];
  });
  return renderTable(['Time', 'Level', '>Node', 'Event'], rows);
}
