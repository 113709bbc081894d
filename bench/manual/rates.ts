/** The section `rates` as cells, table and plot. Each product has its own number of rates. */
import { ThemisError } from '../../src/runtime/base/index.ts';
import type { Row } from '../harness/index.ts';
import type { Cell, Cells } from './figures.ts';
import { colors, svgOf, text } from './svg.ts';

const products = [
  { name: 'Themis', contestant: 'themis client', color: colors.subject },
  { name: 'etcd', contestant: 'etcd', color: colors.peer },
];
/** With the share of puts that are slower. */
const percentiles = [
  ['p50', 'p50Us', 0.5],
  ['p99', 'p99Us', 0.01],
  ['p99.9', 'p999Us', 0.001],
] as const;
const units = {
  ...{ Offered: '/s', Acknowledged: '/s', p50: ' ms', p99: ' ms', 'p99.9': ' ms' },
  ...{ Refused: ' %', Unfinished: ' %' },
};
type Point = Partial<Record<keyof typeof units, Cell>>;

/** A percentile that falls on puts without an acknowledgement has no cell. */
export function rateCellsOf(rows: readonly Row[]): Cells {
  const cell = (value: number): Cell => [Number(value.toPrecision(3)), 0];
  const cells: Cells = {};
  for (const { name, contestant } of products) {
    const own = rows.filter((row) => row.workload === 'rates' && row.contestant === contestant);
    if (own.length === 0) throw new ThemisError('THEMIS_TASK_FAILED', `The rates lack ${name}.`);
    for (const { parameters, result, amounts = {} } of own) {
      const [{ rate = 0 }, { refusedShare = 0, unfinishedShare = 0 }] = [parameters, amounts];
      const known = percentiles.filter(([, , share]) => refusedShare + unfinishedShare < share);
      cells[`${name} ${rate}`] = {
        ...{ Offered: cell(rate), Acknowledged: cell(result.perSecond) },
        ...Object.fromEntries(known.map(([title, field]) => [title, cell(result[field] / 1000)])),
        ...{ Refused: cell(100 * refusedShare), Unfinished: cell(100 * unfinishedShare) },
      };
    }
  }
  return cells;
}

function pointsOf(cells: Cells, product: string): Point[] {
  return Object.entries(cells).flatMap(([title, line]) =>
    title.startsWith(product) ? [line] : [],
  );
}

export function rateLines(cells: Cells): string[] {
  const columns = Object.keys(units) as (keyof Point)[];
  const rows = products.flatMap(({ name }) => {
    return pointsOf(cells, name).map((point) => {
      const texts = columns.map((column) => {
        const value = point[column]?.[0].toLocaleString('en-US', { maximumSignificantDigits: 3 });
        return value === undefined ? 'none' : `${value}${units[column]}`;
      });
      return `| ${name} | ${texts.join(' | ')} |`;
    });
  });
  return [`|  | ${columns.join(' | ')} |`, `|---|${'--:|'.repeat(columns.length)}`, ...rows];
}

const [left, panelWidth, plotWidth] = [56, 262, 232];
/** The line for percentiles without a latency lies one step above the longest latency. */
const [noneY, bottomY, decadeHeight] = [64, 294, 50];
const decades = ['1 ms', '10 ms', '100 ms', '1 s', '10 s'];

/** A panel for each percentile. Both axes are logarithmic. */
export function plotOf(cells: Cells): string {
  const rates = Object.values(cells).map((point: Point) => point.Offered?.[0] ?? 1);
  const [lowest, highest] = [Math.min(...rates), Math.max(2 * Math.min(...rates), ...rates)];
  const yOf = (ms?: number): number => {
    return ms === undefined ? noneY : Math.round(bottomY - decadeHeight * Math.log10(ms));
  };
  const heading = 'Latency of puts against the offered rate';
  const parts = [text(0, 18, heading, 'font-size="16" font-weight="600"')];
  const levels = [
    ...decades.map((label, at) => [label, yOf(10 ** at)] as const),
    ['none', noneY] as const,
  ];
  for (const [label, y] of levels) parts.push(text(left - 10, y + 4, label, 'text-anchor="end"'));
  for (const [at, [title]] of percentiles.entries()) {
    const x = left + at * panelWidth;
    const xOf = (rate = 1): number => {
      return Math.round(x + (plotWidth * Math.log(rate / lowest)) / Math.log(highest / lowest));
    };
    const grid = levels.map(([, y]) => `M${x} ${y}h${plotWidth}`).join('');
    parts.push(text(x, noneY - 16, title, 'font-size="13" font-weight="600"'));
    parts.push(`<path d="${grid}" stroke="${colors.peer}" stroke-opacity="0.3"/>`);
    for (let rate = lowest; rate <= highest; rate *= 2) {
      parts.push(text(xOf(rate), bottomY + 30, `${rate / 1000}`, 'text-anchor="middle"'));
    }
    for (const { name, color } of products) {
      const marks = pointsOf(cells, name).map((point) => {
        const isWhole = point.Refused?.[0] === 0 && point.Unfinished?.[0] === 0;
        return { x: xOf(point.Offered?.[0]), y: yOf(point[title]?.[0]), isWhole };
      });
      const stroke = `fill="none" stroke="${color}" stroke-width="2"`;
      parts.push(
        `<polyline points="${marks.map(({ x, y }) => `${x},${y}`).join(' ')}" ${stroke}/>`,
      );
      for (const { x, y, isWhole } of marks) {
        const cross = `<path d="M${x - 5} ${y - 5}l10 10m0 -10l-10 10" ${stroke}/>`;
        parts.push(isWhole ? `<circle cx="${x}" cy="${y}" r="3" fill="${color}"/>` : cross);
      }
    }
  }
  for (const [at, { name, color }] of products.entries()) {
    const x = 660 + 90 * at;
    parts.push(`<rect x="${x}" y="12" width="18" height="3" fill="${color}"/>`);
    parts.push(text(x + 24, 18, name, `fill="${color}" font-weight="600"`));
  }
  const caption = 'Thousands of puts offered a second. A cross marks refused or unfinished puts.';
  return svgOf(left + 3 * panelWidth, bottomY + 60, [...parts, text(left, bottomY + 52, caption)]);
}
