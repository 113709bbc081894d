/** Aligned columns for terminals. Cells are escaped and never cut; no line ends in spaces. */
import { escapedLine } from '../../../runtime/base/index.ts';
import { pad, textWidth, wrap } from './text-width.ts';

const gap = '  ';

/**
 * The table, ending in a line feed. A title that begins with `>` marks a numeric column, which is
 * aligned to the right. `paint` colours a cell; `row` and `column` count from 0.
 */
export function renderTable(
  titles: readonly string[],
  rows: readonly (readonly string[])[],
  paint: (cell: string, row: number, column: number) => string = (cell) => cell,
): string {
  const aligns = titles.map((title) => (title.startsWith('>') ? 'right' : 'left'));
  const cells = rows.map((row, at) => row.map((cell, i) => paint(escapedLine(cell), at, i)));
  const lines = [titles.map((title) => title.replace(/^>/, '')), ...cells];
  const widths = titles.map((_, i) =>
    lines.reduce((most, line) => Math.max(most, textWidth(line[i] ?? '')), 0),
  );
  return lines
    .map((line) => line.map((cell, i) => pad(cell, widths[i] ?? 0, aligns[i])).join(gap))
    .map((line) => `${line.trimEnd()}\n`)
    .join('');
}

/** A name and its value, or a word and what it means. */
export type Pair = readonly [name: string, text: string];

/** Longer names stand on a line of their own. */
const nameWidthMax = 40;
/** Minimum width of wrapped text. */
const wrappedWidthMin = 20;

/** Aligned pairs, the texts wrapped to the width of the terminal, ending in a line feed. */
export function renderPairs(raw: readonly Pair[], width = Infinity, indent = ''): string {
  const pairs = raw.map(([name, text]): Pair => [escapedLine(name), escapedLine(text)]);
  const names = pairs.map(([name]) => textWidth(name)).filter((one) => one <= nameWidthMax);
  const nameWidth = Math.max(0, ...names);
  const margin = indent + ' '.repeat(nameWidth) + gap;
  const room = Math.max(wrappedWidthMin, width - margin.length);
  return pairs
    .flatMap(([name, text]) => {
      const [first = '', ...more] = textWidth(text) <= room ? [text] : wrap(text, room);
      const rest = more.map((line) => margin + line);
      if (textWidth(name) > nameWidth) return [indent + name, margin + first, ...rest];
      return [`${indent}${pad(name, nameWidth, 'left')}${gap}${first}`.trimEnd(), ...rest];
    })
    .map((line) => `${line}\n`)
    .join('');
}
