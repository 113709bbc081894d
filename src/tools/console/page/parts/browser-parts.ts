/** The parts that the browsers of collections, queues and keys share. */
import { h, type VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { CutList, CutText, SublevelRow } from '../../model.ts';
import { addressOf, go, type ViewQuery } from './address.ts';
import { refreshViews, useView } from './api.ts';
import type { ViewProps } from './cluster-parts.ts';
import { el, empty, field, form, link, loaded, type Markup, panel, table } from './elements.ts';

/** Data is read again at each click, so it need not be polled often. */
export const rereadMs = 60_000;

/** A confined certificate cannot read the whole store, so it begins in its first sublevel. */
export function applicationOf({ about, settings }: ViewProps): string {
  return settings['application'] ?? about.confinedTo?.[0]?.application ?? '';
}

/** The way from the store to an application, and to a collection or queue in it. */
export function pathOf(view: string, props: ViewProps, last?: string): VNode {
  const { confinedTo } = props.about;
  const names = applicationOf(props).split('/').filter(Boolean);
  const step = (name: string, depth: number): Markup => {
    const application = names.slice(0, depth).join('/');
    const holds = (own: SublevelRow) => `${application}/`.startsWith(`${own.application}/`);
    const isLink =
      (last !== undefined || depth < names.length) && (confinedTo?.some(holds) ?? true);
    return el('li', isLink ? link(addressOf(view, { application }), name) : name);
  };
  const steps = [['Store', ...names].map(step), last !== undefined && el('li', last)];
  return el('nav.path', { 'aria-label': 'Path' }, el('ol', steps));
}

/** The sublevels of an application, and the other sublevels of a confined certificate. */
export function Sublevels(props: ViewProps & { readonly view: string }): VNode {
  const current = applicationOf(props);
  const contents = useView('contents', rereadMs, { application: current });
  const granted = (props.about.confinedTo ?? []).filter((one) => one.application !== current);
  const name = ({ application }: SublevelRow) =>
    application === '' ? '–' : link(addressOf(props.view, { application }), application);
  const keys = ({ prefix }: SublevelRow) => link(addressOf('keys', { prefix }), prefix);
  const list = (label: string, rows: readonly SublevelRow[]): VNode =>
    table(label, rows, [
      ['Name', name],
      ['Keys', keys, 'wrap'],
    ]);
  const title = 'Applications and sublevels';
  return el(
    'div.stack',
    panel(
      title,
      'Each has its own collections, queues and keys',
      loaded(contents, ({ sublevels }) =>
        sublevels.rows.length === 0
          ? empty('There is no sublevel here.')
          : [list(title, sublevels.rows), cutNote(sublevels, 'themis collection list')],
      ),
    ),
    granted.length > 0 && panel('Also in this certificate', null, list('Granted', granted)),
  );
}

export function cutNote({ rows, hasMore }: CutList<unknown>, command: string): Markup {
  const text = [`These are the first ${rows.length}; `, el('code', command), ' prints more.'];
  return hasMore && el('p.notice.quiet', text);
}

export function valueText(label: string, { text, isCut }: CutText, command: string): Markup {
  return [
    el('pre', { tabIndex: 0, role: 'group', 'aria-label': label, dir: 'auto' }, text),
    isCut && el('p.notice.quiet', `Only the beginning is shown; ${command} prints all of it.`),
  ];
}

/** Shows a row's details, and reads them again if they are shown already. */
export function rowButton(
  view: string,
  settings: ViewQuery,
  name: string,
  value: string,
  text = value,
): VNode {
  const onClick = (): void => {
    go(view, { ...settings, [name]: value });
    refreshViews();
  };
  return el(
    'button.text',
    { 'aria-pressed': settings[name] === value, onClick },
    text || '(empty)',
  );
}

export function textField(label: string, name: string, settings: ViewQuery): VNode {
  const plain = { autocomplete: 'off', spellcheck: false };
  return field(label, el('input', { name, defaultValue: settings[name] ?? '', ...plain }));
}

/** A form whose fields go into the address, beside `kept`. It follows Back and Forward. */
export function searchForm(view: string, kept: ViewQuery, ...body: Markup[]): VNode {
  const search = (values: ViewQuery): void => {
    go(view, { ...kept, ...values });
    refreshViews();
  };
  return h(Resetting, { content: form(search, ...body) }) as VNode;
}

function Resetting({ content }: { readonly content: VNode }): VNode {
  const holder = useRef<HTMLElement>(null);
  useEffect(() => holder.current?.querySelector('form')?.reset(), [location.hash]);
  return el('div', { ref: holder }, content);
}

/** Pages of a list that starts over when `query` changes. `buttons` takes the end of this page. */
export function usePages(query: ViewQuery) {
  const list = JSON.stringify(query);
  const [state, setState] = useState({ list, ends: [] as readonly string[] });
  const ends = state.list === list ? state.ends : [];
  const turn = (text: string, next: readonly string[] | null): VNode => {
    const onClick = () => next && setState({ list, ends: next });
    return el('button', { 'aria-disabled': next === null, onClick }, text);
  };
  const after = ends.at(-1);
  return {
    query: after === undefined ? query : { ...query, after },
    buttons: (end: string | undefined): Markup => [
      `Page ${ends.length + 1}`,
      turn('Previous', ends.length === 0 ? null : ends.slice(0, -1)),
      turn('Next', end === undefined ? null : [...ends, end]),
    ],
  };
}
