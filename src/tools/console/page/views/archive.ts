/** The continuous archive, and backups on demand. */
import type { VNode } from 'preact';
import type { ConsoleViews } from '../../model.ts';
import { propose } from '../parts/action-dialog.ts';
import { useView } from '../parts/api.ts';
import {
  badge,
  el,
  empty,
  field,
  form,
  loaded,
  type Markup,
  pairs,
  panel,
} from '../parts/elements.ts';
import { duration, moment } from '../parts/format.ts';

const archiveTones = {
  starting: 'info',
  shipping: 'good',
  standby: 'quiet',
  failing: 'bad',
  fenced: 'bad',
} as const;

export function ArchiveView(): VNode {
  const folder = el('input', {
    name: 'folder',
    required: true,
    placeholder: '/var/backups/themis',
  });
  return el(
    'div.stack',
    panel('Archive', 'For a restore to any second', loaded(useView('archive', 2_500), archive)),
    panel(
      'Backup',
      'A copy of one point in time, while clients go on',
      form(
        ({ folder = '' }) => propose({ kind: 'backup', folder }),
        el('div.grow', field('Folder on the machine that runs this console', folder)),
        el('button', { 'aria-haspopup': 'dialog' }, 'Back up'),
      ),
    ),
  );
}

function archive({ status }: ConsoleViews['archive']): Markup {
  if (status === null) {
    const how = [el('code', 'themis node --archive'), ' or the option ', el('code', 'archive')];
    return empty('No archive is reported. Set one with ', how, '.');
  }
  const { state, location, lagMs, earliestMs, archivedMs, baseMs, problem } = status;
  return [
    problem !== null && el('p.notice.warn', problem),
    pairs([
      ['State', badge(archiveTones[state], state)],
      ['Location', el('code', location)],
      [
        'Restores to',
        earliestMs === null
          ? 'no restore point yet'
          : `any second from ${moment(earliestMs)} to ${moment(archivedMs)}`,
      ],
      ['Lag', duration(lagMs)],
      ['Newest base', moment(baseMs)],
    ]),
  ];
}
