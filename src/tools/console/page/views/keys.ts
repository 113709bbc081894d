/** The key browser: pages of keys by prefix, and one value. It changes nothing. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { KeyDetail, KeyPage, KeyRow } from '../../model.js';
import { refreshViews, useView } from '../parts/api.js';
import {
  el,
  empty,
  field,
  form,
  loaded,
  type Markup,
  pairs,
  panel,
  table,
} from '../parts/elements.js';
import { byteSize, moment } from '../parts/format.js';

const rereadMs = 60_000;

export function KeysView(): VNode {
  const [prefix, setPrefix] = useState('');
  // The last key of each earlier page.
  const [trail, setTrail] = useState<readonly string[]>([]);
  const [chosen, setChosen] = useState<string | null>(null);
  const after = trail.at(-1);
  const page = useView('keys', rereadMs, after === undefined ? { prefix } : { prefix, after });
  const search = ({ prefix = '' }: Record<string, string>): void => {
    setPrefix(prefix);
    setTrail([]);
    refreshViews();
  };
  const keyButton = ({ key }: KeyRow): VNode => {
    const attributes = { 'aria-pressed': key === chosen, onClick: () => setChosen(key) };
    return el('button.text', attributes, key || '(empty)');
  };
  const list = ({ rows }: KeyPage): Markup => {
    if (rows.length === 0) return empty(prefix === '' ? 'No keys.' : 'No key begins like this.');
    return table('Keys', rows, [
      ['Key', keyButton],
      ['Value', ({ preview }) => el('code.preview', preview ?? '(on devices)'), 'wide'],
      ['Size', ({ bytes }) => byteSize(bytes), 'number'],
    ]);
  };
  const last = page.value?.hasMore ? page.value.rows.at(-1)?.key : undefined;
  const turn = (text: string, next: readonly string[] | null): VNode =>
    el('button', { 'aria-disabled': next === null, onClick: () => next && setTrail(next) }, text);
  const paging = [
    `Page ${trail.length + 1}`,
    turn('Previous', trail.length === 0 ? null : trail.slice(0, -1)),
    turn('Next', last === undefined ? null : [...trail, last]),
  ];
  const input = el('input', { name: 'prefix', autocomplete: 'off', spellcheck: false });
  return el(
    'div.browser',
    panel(
      'Keys',
      paging,
      form(search, el('div.grow', field('Prefix; \\xNN is one byte', input)), el('button', 'List')),
      loaded(page, list),
    ),
    chosen === null
      ? panel('Value', null, empty('Choose a key to read its value.'))
      : h(ValuePanel, { name: chosen }),
  );
}

function ValuePanel({ name }: { name: string }): VNode {
  const detail = ({ bytes, large, version, expiresMs, text, isCut }: KeyDetail): Markup => [
    pairs([
      ['Key', el('code', name)],
      ['Size', byteSize(bytes)],
      ...(large === null
        ? ([
            ['Version', version],
            ['Expires', moment(expiresMs)],
          ] as const)
        : ([
            ['Redundancy', `${large.data} + ${large.parity}`],
            ['Fragments', `${large.present} of ${large.fragments}`],
          ] as const)),
    ]),
    el('pre', { tabIndex: 0, role: 'group', 'aria-label': 'Contents' }, text),
    isCut && el('p.notice.quiet', 'Only the beginning is shown; themis get prints all of it.'),
  ];
  return panel('Value', null, loaded(useView('key', rereadMs, { key: name }), detail));
}
