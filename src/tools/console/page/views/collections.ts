/** Collections: their list, their records by key or index, and one record. It changes nothing. */
import { h, type VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import type {
  CollectionRow,
  Contents,
  RecordDetail,
  RecordField,
  RecordRow,
  RecordTable,
} from '../../model.ts';
import { searchLabels } from '../../phrases.ts';
import { addressOf, type ViewQuery } from '../parts/address.ts';
import { refreshViews, useView } from '../parts/api.ts';
import {
  applicationOf,
  cutNote,
  pathOf,
  rereadMs,
  rowButton,
  Sublevels,
  searchForm,
  textField,
  usePages,
} from '../parts/browser-parts.ts';
import type { ViewProps } from '../parts/cluster-parts.ts';
import {
  badge,
  el,
  empty,
  field,
  link,
  loaded,
  type Markup,
  pairs,
  panel,
  type TableColumn,
  table,
} from '../parts/elements.ts';
import { moment } from '../parts/format.ts';

const view = 'collections';
const recordEveryMs = 3_000;
const noMatch =
  'No record matches. A date without a time is its midnight in UTC: ' +
  `find a whole day with "${searchLabels.gte}" and "${searchLabels.lt}".`;

export function CollectionsView(props: ViewProps): VNode {
  const application = applicationOf(props);
  const contents = useView('contents', rereadMs, { application });
  const { collection } = props.settings;
  if (collection === undefined) {
    const list = loaded(contents, (all) => collectionTable(all, application));
    const sublevels = h(Sublevels, { ...props, view });
    return el('div.stack', pathOf(view, props), panel('Collections', null, list), sublevels);
  }
  const settings = { ...props.settings, application };
  const definition = contents.value?.collections.find(({ name }) => name === collection);
  return el('div.stack', pathOf(view, props, collection), h(Records, { settings, definition }));
}

function collectionTable({ collections }: Contents, application: string): Markup {
  if (collections.length === 0) return empty('There is no collection here.');
  const open = (collection: string, index = '') =>
    link(addressOf(view, { application, collection, index }), index || collection);
  const indexes = ({ name: own, indexes: all, unfinished }: CollectionRow): Markup => [
    all.map(({ name, fields, unique, state }) => {
      const traits = ` (${fields.join(', ')})${unique ? ', unique' : ''} `;
      const isReady = state === 'ready';
      return el('p', isReady ? open(own, name) : name, traits, !isReady && badge('warn', state));
    }),
    unfinished.map((pass) => el('span.under', `Unfinished: ${pass}`)),
  ];
  return table('Collections', collections, [
    ['Name', ({ name }) => open(name)],
    ['Key', ({ key }) => key.join(', ')],
    ['Indexes', indexes, 'wrap'],
  ]);
}

function Records({
  settings,
  definition,
}: {
  settings: ViewQuery;
  definition: CollectionRow | undefined;
}): VNode {
  const { key, ...search } = settings;
  const { application = '', collection = '' } = search;
  const pages = usePages(search);
  const page = useView('records', rereadMs, pages.query);
  // The collection was created after the list was read.
  const isNew = definition === undefined && page.value !== null;
  useEffect(() => void (isNew && refreshViews()), [isNew]);
  const list = ({ keyFields, columns, columnsOmitted, rows }: RecordTable): Markup => {
    if (rows.length === 0) return empty(noMatch);
    const keyCell = (row: RecordRow): Markup => [
      rowButton(view, settings, 'key', row.key, row.label),
      row.cells === null && badge('bad', 'cannot be decoded'),
    ];
    const fields = columns.map((name, at): TableColumn<RecordRow> => {
      return [name || '(empty)', ({ cells }) => el('span.cell', { dir: 'auto' }, cells?.[at])];
    });
    const note = `Fields without a column: ${columnsOmitted}. Click a key to see its whole record.`;
    return [
      columnsOmitted > 0 && el('p.notice.quiet', note),
      table('Records', rows, [[keyFields.join(', '), keyCell], ...fields], (row) => row.position),
    ];
  };
  const last = page.value?.hasMore ? page.value.rows.at(-1) : undefined;
  return el(
    'div.browser',
    panel(
      'Records',
      pages.buttons(last?.position),
      definition && searchForm(view, { application, collection }, searchFields(definition, search)),
      loaded(page, list),
    ),
    key !== undefined && h(RecordPanel, { query: { application, collection, key } }),
  );
}

/** They are the flags of `themis collection scan`. */
function searchFields({ key, indexes }: CollectionRow, search: ViewQuery): Markup {
  const select = (name: string, options: readonly (readonly [value: string, text: string])[]) =>
    el(
      'select',
      { name },
      options.map(([value, text]) =>
        h('option', { value, defaultSelected: value === search[name] }, text),
      ),
    );
  const orders = indexes
    .filter(({ state }) => state === 'ready')
    .map(({ name, fields }) => [name, `${name} (${fields.join(', ')})`] as const);
  const directions = Object.entries({ '': 'ascending', true: 'descending' });
  return [
    field('By', select('index', [['', `key (${key.join(', ')})`], ...orders])),
    Object.entries(searchLabels).map(([name, label]) => textField(label, name, search)),
    field('Order', select('reverse', directions)),
    el('button', 'Find'),
    el(
      'p.hint',
      'A value is for the first field. Give several as JSON: ',
      el('code', '["ada", 7]'),
    ),
  ];
}

function RecordPanel({ query }: { query: ViewQuery }): VNode {
  const row = ({ name, type, text, isCut }: RecordField): VNode =>
    el(
      'div',
      el('dt', name, el('span.under', type)),
      el(
        'dd',
        el('p.value', { dir: 'auto' }, text),
        isCut && el('span.under', 'Cut; themis collection get prints all of it.'),
      ),
    );
  const detail = ({ fields, version, expiresMs }: RecordDetail): Markup => [
    el('dl.pairs.record', { tabIndex: 0, 'aria-label': 'Fields' }, fields.rows.map(row)),
    cutNote(fields, 'themis collection get'),
    pairs([
      ['Version', version],
      ['Expires', moment(expiresMs)],
    ]),
  ];
  return panel(
    'Record',
    el('code', query['key']),
    loaded(useView('record', recordEveryMs, query), detail),
  );
}
