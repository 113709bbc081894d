/**
 * The README's chart: a panel for each rate, with Themis and its best peer. It has no background,
 * and its colors have contrast with both white and black.
 */
import { cached, type Figure, isRate, large, nodes, type Table, writes } from './figures.js';
import { lineOf, type Results, standingOf, valueText } from './results.js';

const colors = { text: '#757e8a', subject: '#2f81f7', peer: '#8b949e' };
const [panelsAcross, panelWidth, lineHeight] = [3, 280, 17];
const panelHeight = 3 * lineHeight + 10;
const [labelWidth, barWidthMax] = [92, 96];
const headings = [
  [cached, 'Embedded reads within the cache'],
  [large, 'Embedded reads of 3,000,000 keys'],
  [writes, 'Embedded, durable writes'],
  [nodes, 'Three nodes, beside three members of etcd'],
] as const;

export function chartOf(results: Results): string {
  const parts: string[] = [];
  let y = 0;
  for (const [table, heading] of headings) {
    parts.push(text(0, y + 18, heading, 'font-size="16" font-weight="600"'));
    const figures = table.figures.filter(isRate);
    for (const [at, figure] of figures.entries()) {
      const top = y + 44 + Math.floor(at / panelsAcross) * panelHeight;
      parts.push(panelOf(results, table, figure, (at % panelsAcross) * panelWidth, top));
    }
    y += 38 + Math.ceil(figures.length / panelsAcross) * panelHeight;
  }
  parts.push(
    text(0, y + 4, 'Operations a second; longer is better. Each panel has its own scale.'),
  );
  const [width, height] = [panelsAcross * panelWidth, y + 12];
  const size = `width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"`;
  const font = `font-family="Helvetica, Arial, sans-serif" font-size="12" fill="${colors.text}"`;
  return `<svg xmlns="http://www.w3.org/2000/svg" ${size} ${font}>\n${parts.join('\n')}\n</svg>\n`;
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

function text(x: number, y: number, words: string, style = ''): string {
  return `<text x="${x}" y="${y}"${style && ` ${style}`}>${words}</text>`;
}
