/** Work that has not ended: transactions over several shards, sagas and leases. */
import type { VNode } from 'preact';
import type { ConsoleViews } from '../../model.ts';
import { incompleteText } from '../../phrases.ts';
import { actionButton } from '../parts/action-dialog.ts';
import { useView } from '../parts/api.ts';
import { badge, el, empty, loaded, type Markup, panel, table } from '../parts/elements.ts';
import { amount, duration, moment } from '../parts/format.ts';

const rowsMax = 200;

function cutNote({ length }: readonly unknown[]): Markup {
  return length > rowsMax && el('p.notice.quiet', `The first ${rowsMax} of ${amount(length)}.`);
}

export function TransactionsView(): VNode {
  const list = ({ listed: all, missingShards }: ConsoleViews['transactions']): Markup => {
    const gap = missingShards.length > 0 && el('p.notice.warn', incompleteText(missingShards));
    if (all.length === 0) return gap || empty('All transactions have ended. None holds a lock.');
    const rows = all.toSorted((a, b) => b.waiting - a.waiting).slice(0, rowsMax);
    return [
      gap,
      table(
        'Transactions',
        rows,
        [
          ['Id', ({ id }) => el('code', id), 'wrap'],
          ['State', ({ state, waiting }) => badge(waiting > 0 ? 'warn' : 'info', state)],
          ['Protocol', ({ protocol }) => protocol],
          ['Shards', ({ shards }) => shards.join(', ')],
          [
            'Decided by',
            ({ protocol, home }) => (protocol === 'three-phase' ? 'a majority' : `shard ${home}`),
          ],
          ['Age', ({ ageMs }) => duration(ageMs), 'number'],
          ['Calls blocked', ({ waiting }) => amount(waiting), 'number'],
          ['Actions', ({ id }) => actionButton({ kind: 'resolve', id }, id), 'buttons'],
        ],
        ({ id }) => id,
      ),
      cutNote(all),
    ];
  };
  const hint = 'Over several shards; those that block most calls first';
  return panel('Unfinished transactions', hint, loaded(useView('transactions', 2_000), list));
}

export function SagasView(): VNode {
  const list = (all: ConsoleViews['sagas']): Markup => {
    if (all.length === 0) return empty('All sagas have ended. None is parked.');
    const parked = all.filter(({ state }) => state === 'parked');
    const rows = [...parked, ...all.filter(({ state }) => state !== 'parked')].slice(0, rowsMax);
    return [
      table(
        'Sagas',
        rows,
        [
          [
            'Saga',
            ({ id, name, application }) => [
              el('code', id),
              el('span.under', name, application && ` in ${application}`),
            ],
            'wrap',
          ],
          ['State', ({ state }) => badge(state === 'parked' ? 'warn' : 'info', state)],
          ['Step', ({ step }) => step],
          ['Because', ({ error, errorCode }) => [error, el('code.under', errorCode)], 'wrap'],
          ['Begun', ({ begunMs }) => moment(begunMs)],
          [
            'Actions',
            ({ id, state, application }) =>
              state === 'parked' && actionButton({ kind: 'resume', id, application }, id),
            'buttons',
          ],
        ],
        ({ id, application }) => `${application} ${id}`,
      ),
      cutNote(all),
    ];
  };
  return panel('Unfinished sagas', 'Parked ones first', loaded(useView('sagas', 3_000), list));
}

export function LeasesView(): VNode {
  const list = (all: ConsoleViews['leases']): Markup => {
    if (all.length === 0) return empty('No lease is held or waited for.');
    return [
      table('Leases', all.slice(0, rowsMax), [
        ['Name', ({ name }) => el('code', name), 'wrap'],
        ['State', ({ token }) => (token === null ? badge('quiet', 'free') : badge('good', 'held'))],
        ['Holder', ({ holder }) => holder ?? '–', 'wrap'],
        ['Token', ({ token }) => token ?? '–', 'number'],
        ['Time left', ({ remainingMs }) => duration(remainingMs), 'number'],
        ['Of', ({ ttlMs }) => duration(ttlMs), 'number'],
        ['Waiting', ({ waiting }) => amount(waiting), 'number'],
      ]),
      cutNote(all),
    ];
  };
  const hint = 'A holder renews its lease before the time is up';
  return panel('Leases', hint, loaded(useView('leases', 2_000), list));
}
