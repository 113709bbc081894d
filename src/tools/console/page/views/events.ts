/** The store's recent events, and the actions of this console. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ThemisEvent } from '../../../../runtime/base/index.ts';
import { useView } from '../parts/api.ts';
import { eventTable } from '../parts/cluster-parts.ts';
import { badge, choice, el, empty, jobTones, loaded, panel, table } from '../parts/elements.ts';
import { moment } from '../parts/format.ts';

export function EventsView(): VNode {
  const events = useView('events', 2_500);
  const jobs = useView('jobs', 2_500).value ?? [];
  const [isAll, setAll] = useState(true);
  const [words, setWords] = useState('');
  const isWanted = ({ level, event, message }: ThemisEvent): boolean =>
    (isAll || level === 'warn' || level === 'error') &&
    `${event} ${message}`.toLowerCase().includes(words.toLowerCase());
  const onInput = ({ target }: Event) => setWords((target as HTMLInputElement).value);
  const filters = [
    el('input', { type: 'search', 'aria-label': 'Filter', placeholder: 'Filter', onInput }),
    choice('Level', Object.entries({ All: true, Problems: false }), isAll, setAll),
  ];
  const list = (all: readonly ThemisEvent[]) => {
    const wanted = all.filter(isWanted);
    return wanted.length === 0 ? empty('No such events.') : eventTable(wanted);
  };
  return el(
    'div.stack',
    jobs.length > 0 &&
      panel(
        'Actions of this console',
        null,
        table('Actions', jobs, [
          ['Started', ({ startedMs }) => el('span.muted', moment(startedMs))],
          ['State', ({ state }) => badge(jobTones[state], state)],
          ['Action', ({ title, text }) => [el('strong', title), el('span.under', text)], 'wrap'],
        ]),
      ),
    panel('Events', filters, loaded(events, list)),
  );
}
