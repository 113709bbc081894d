/** The building blocks of all views. Data becomes text nodes only, never markup. */
import {
  type AllHTMLAttributes,
  type ComponentChildren,
  h,
  isValidElement,
  type JSX,
  type VNode,
} from 'preact';
import type { LiveView } from './api.ts';
import { moment } from './format.ts';

export type Markup = JSX.Element | string | number | null | undefined | false | readonly Markup[];
export type Tone = 'good' | 'warn' | 'bad' | 'info' | 'quiet' | 'plain';
type ElementProps = AllHTMLAttributes<HTMLElement> & { readonly key?: string | number };

export const jobTones = { running: 'info', done: 'good', failed: 'bad' } as const;

/** `el('p.note.warn', { role: 'status' }, 'text')`; the attributes are optional. */
export function el(selector: string, first?: ElementProps | Markup, ...rest: Markup[]): VNode {
  const [tag = 'div', ...classes] = selector.split('.');
  const hasProps =
    typeof first === 'object' && first !== null && !Array.isArray(first) && !isValidElement(first);
  const props: object = { class: classes.join(' ') || undefined, ...(hasProps ? first : {}) };
  const children = (hasProps ? rest : [first, ...rest]) as Markup[];
  // `dir` marks a user's value. Unless it is JSON, it is prose, which keeps its own direction.
  const isProse = 'dir' in props && !/^[[{]/.test(String(children[0]));
  return h(
    tag,
    props,
    ...((isProse ? children : children.map(isolated)) as ComponentChildren[]),
  ) as VNode;
}

const rightToLeft =
  /[\u0590-\u08ff\u200f\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]+/u;
const quotedOrRightToLeft = new RegExp(
  String.raw`("(?:[^"\\\n]|\\.)*"?|${rightToLeft.source}(?: ${rightToLeft.source})*)`,
  'u',
);

/** Right-to-left text would reverse the numbers and punctuation beside it. Copies stay exact. */
function isolated(child: Markup): Markup {
  if (Array.isArray(child)) return child.map(isolated);
  if (typeof child !== 'string' || !rightToLeft.test(child)) return child;
  const pieces = child.split(quotedOrRightToLeft);
  return h(
    'span',
    null,
    pieces.map((one) => (rightToLeft.test(one) ? h('bdi', null, one) : one)),
  );
}

/** `aside` stands at the right of the title. */
export function panel(title: string, aside: Markup, ...body: Markup[]): VNode {
  return el('section.panel', el('header', el('h2', title), el('div.aside', aside)), ...body);
}

export function badge(tone: Tone, text: string): VNode {
  return el(`span.badge.${tone}`, text);
}

export function empty(...text: Markup[]): VNode {
  return el('p.empty', ...text);
}

export function link(view: string, text: string): VNode {
  return el('a', { href: `#${view}` }, text);
}

/** A bar, and the same figure as text. */
export function meter(ratio: number, text: string, tone: Tone = 'info'): VNode {
  const width = `${Math.max(0, Math.min(1, ratio)) * 100}%`;
  const bar = el('span.bar', el(`span.${tone}`, { style: { width } }));
  return el('span.meter', bar, el('span.figure', text));
}

export type HeadlineFigure = readonly [label: string, value: string, note: string, tone?: Tone];

export function figures(items: readonly HeadlineFigure[]): VNode {
  const figure = ([label, value, note, tone = 'plain']: HeadlineFigure) =>
    el('div', el('dt', label), el(`dd.value.${tone}`, value), el('dd.note', note));
  return el('dl.figures', items.map(figure));
}

export function pairs(items: readonly (readonly [string, Markup])[]): VNode {
  return el(
    'dl.pairs',
    items.map(([name, value]) => el('div', el('dt', name), el('dd', value))),
  );
}

/** `style` is a class: `number` and `buttons` align right, `wrap` and `wide` take the spare width. */
export type TableColumn<Row> = readonly [
  title: string,
  cell: (row: Row) => Markup,
  style?: 'number' | 'wrap' | 'buttons' | 'wide',
];

/** Scrolls sideways on a narrow screen, also by keyboard. `keyOf` keeps the focus in its row. */
export function table<Row>(
  label: string,
  rows: readonly Row[],
  columns: readonly TableColumn<Row>[],
  keyOf?: (row: Row) => string | number,
): VNode {
  const head = columns.map(([title, , style = 'plain']) =>
    el(`th.${style}`, { scope: 'col' }, title),
  );
  const body = rows.map((row, i) => {
    const cells = columns.map(([, cell, style = 'plain']) => el(`td.${style}`, {}, cell(row)));
    return el('tr', { key: keyOf?.(row) ?? i }, cells);
  });
  const region = { role: 'group', 'aria-label': label, tabIndex: 0 } as const;
  return el('div.scroll', region, el('table', el('thead', el('tr', head)), el('tbody', body)));
}

/** A group of buttons, exactly one of which is selected. */
export function choice<Value>(
  label: string,
  options: readonly (readonly [text: string, value: Value])[],
  chosen: Value,
  choose: (value: Value) => void,
): VNode {
  const buttons = options.map(([text, value]) => {
    return el('button', { 'aria-pressed': value === chosen, onClick: () => choose(value) }, text);
  });
  return el('div.choice', { role: 'group', 'aria-label': label }, buttons);
}

export function field(label: string, control: VNode): VNode {
  return el('label.field', el('span', label), control);
}

/** Passes the texts of the named fields to `submit`. */
export function form(submit: (values: Record<string, string>) => void, ...body: Markup[]): VNode {
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    const fields = new FormData(event.target as HTMLFormElement);
    submit(Object.fromEntries(fields) as Record<string, string>);
  };
  return el('form.fields', { onSubmit }, ...body);
}

/** The view's data, and the reason of a failure. Data that may be old has its time. */
export function loaded<T>(
  { value, failure, atMs, isSlow }: LiveView<T>,
  show: (value: T) => Markup,
): Markup {
  if (value === null && failure === null) return el('p.empty.loading', 'Loading…');
  const lead = value === null ? 'Not available. ' : `As of ${moment(atMs)}. `;
  return [
    failure &&
      el('p.notice.warn', el('strong', lead), failure.message, ' ', el('code', failure.code)),
    isSlow && failure === null && el('p.as-of', `as of ${moment(atMs)}`),
    value !== null && show(value),
  ];
}
