/** The README's chart: a panel for each rate, with Themis and its best peer. */
import { cached, type Figure, isRate, large, nodes, type Table, writes, ycsb } from './figures.ts';
import { lineOf, type Results, standingOf, valueText } from './results.ts';
import { colors, svgOf, text } from './svg.ts';

const [panelsAcross, panelWidth, lineHeight] = [3, 280, 17];
const panelHeight = 3 * lineHeight + 10;
const [labelWidth, barWidthMax] = [92, 96];
const headings = [
  [cached, 'Embedded reads within the cache'],
  [large, 'Embedded reads of 3,000,000 keys'],
  [writes, 'Embedded, durable writes'],
  [ycsb, 'Embedded, YCSB with 64 callers'],
  [nodes, 'Three nodes, beside three members of etcd'],
] as const;

export function chartOf(results: Results): string {
  const parts: string[] = [];
  let y = 0;
  for (const [table, heading] of headings) {
    const figures = table.figures.filter((one) => isRate(one) && 'Themis' in lineOf(results, one));
    if (figures.length === 0) continue;
    parts.push(text(0, y + 18, heading, 'font-size="16" font-weight="600"'));
    for (const [at, figure] of figures.entries()) {
      const top = y + 44 + Math.floor(at / panelsAcross) * panelHeight;
      parts.push(panelOf(results, table, figure, (at % panelsAcross) * panelWidth, top));
    }
    y += 38 + Math.ceil(figures.length / panelsAcross) * panelHeight;
  }
  parts.push(
    text(0, y + 4, 'Operations a second; longer is better. Each panel has its own scale.'),
  );
  return svgOf(panelsAcross * panelWidth, y + 12, parts);
}

function panelOf(results: Results, table: Table, figure: Figure, x: number, y: number): string {
  const line = lineOf(results, figure);
  const columns = ['Themis', standingOf(results, table, figure).peer].filter((one) => one in line);
  const values = columns.map((column) => line[column]?.[0] ?? 0);
  const bars = columns.map((column, at) => {
    const [value = 0, base] = [values[at], y + (at + 1) * lineHeight + 2];
    const width = Math.max(1, Math.round((barWidthMax * value) / Math.max(...values)));
    const style = at === 0 ? `fill="${colors.subject}" font-weight="600"` : '';
    const box = `x="${x + labelWidth}" y="${base - 10}" width="${width}" height="11" rx="2"`;
    return [
      text(x, base, column, style),
      `<rect ${box} fill="${at === 0 ? colors.subject : colors.peer}"/>`,
      text(x + labelWidth + width + 5, base, valueText(figure, value), style),
    ].join('');
  });
  const title = text(x, y, figure.title.replaceAll('`', ''), 'font-size="13" font-weight="600"');
  return [title, ...bars].join('');
}
