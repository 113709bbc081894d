/** The key browser: pages of keys by prefix, and one value. It changes nothing. */
import { h, type VNode } from 'preact';
import type { KeyDetail, KeyPage } from '../../model.ts';
import { useView } from '../parts/api.ts';
import {
  rereadMs,
  rowButton,
  searchForm,
  textField,
  usePages,
  valueText,
} from '../parts/browser-parts.ts';
import type { ViewProps } from '../parts/cluster-parts.ts';
import { el, empty, loaded, type Markup, pairs, panel, table } from '../parts/elements.ts';
import { byteSize, moment } from '../parts/format.ts';

export function KeysView({ about, settings }: ViewProps): VNode {
  const { prefix = about.confinedTo?.[0]?.prefix ?? '', key: chosen } = settings;
  const pages = usePages({ prefix });
  const page = useView('keys', rereadMs, pages.query);
  const list = ({ rows }: KeyPage): Markup => {
    if (rows.length === 0) return empty(prefix === '' ? 'No keys.' : 'No key begins like this.');
    return table('Keys', rows, [
      ['Key', ({ key }) => rowButton('keys', settings, 'key', key)],
      [
        'Value',
        ({ preview }) => el('code.preview', { dir: 'auto' }, preview ?? '(on devices)'),
        'wide',
      ],
      ['Size', ({ bytes }) => byteSize(bytes), 'number'],
    ]);
  };
  const input = textField('Prefix; \\xNN is one byte', 'prefix', { prefix });
  return el(
    'div.browser',
    panel(
      'Keys',
      pages.buttons(page.value?.hasMore ? page.value.rows.at(-1)?.key : undefined),
      searchForm('keys', {}, el('div.grow', input), el('button', 'List')),
      loaded(page, list),
    ),
    chosen === undefined
      ? panel('Value', null, empty('Choose a key to read its value.'))
      : h(ValuePanel, { name: chosen }),
  );
}

function ValuePanel({ name }: { name: string }): VNode {
  const detail = ({ bytes, large, version, expiresMs, ...value }: KeyDetail): Markup => [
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
    valueText('Contents', value, 'themis get'),
  ];
  return panel('Value', null, loaded(useView('key', rereadMs, { key: name }), detail));
}
