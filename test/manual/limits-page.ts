/** Makes docs/internals/LIMITS.md: the constants of `*-limits.ts` that a page names. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { limits } from '../../src/runtime/config/index.ts';
import { pages, root } from './pages.ts';

export const limitsPath = 'docs/internals/LIMITS.md';

const folder = join(root, 'src/runtime/config');

type Units = readonly (readonly [size: number, name: string])[];
const byteUnits: Units = [
  [2 ** 30, 'GiB'],
  [2 ** 20, 'MiB'],
  [2 ** 10, 'KiB'],
  [1, 'bytes'],
];
const timeUnits: Units = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1_000, 's'],
  [1, 'ms'],
];

/** In the largest unit that leaves a whole number. */
function inUnits(value: number, units: Units): string {
  const [size, name] = units.find(([size]) => value % size === 0) ?? [1, ''];
  return `${(value / size).toLocaleString('en-US')} ${name}`;
}

/** A share of the memory is given as its rule, so that every machine writes the same page. */
function shownValue(name: string, expression: string): string {
  const share = /^shareOfMemory\((.+?), \{ least: (.+?), most: (.+?),? \}\)$/.exec(expression);
  if (share !== null) {
    const [part = '', least, most] = share.slice(1).map((one) => one.replaceAll(' * ', ' '));
    return `${part.replaceAll(' ', '')} of the memory, ${least} to ${most}`.replace(
      /(?<!\d )MiB/,
      '1 MiB',
    );
  }
  const value = limits[name as keyof typeof limits];
  if (/bytes/i.test(name)) return inUnits(value, byteUnits);
  if (/Ms(?![a-z])/.test(name)) return inUnits(value, timeUnits);
  if (/Seconds/.test(name)) return inUnits(value * 1_000, timeUnits);
  return value.toLocaleString('en-US');
}

/** The first sentence of a comment, on one line. The source has the reasons. */
function summaryOf(comment: string): string {
  const text = comment.replace(/^\s*\* /gm, '').replace(/\s+/g, ' ');
  return (text.trim().split(/(?<=\.) (?=[A-Z`])/)[0] ?? '').replaceAll('|', '\\|');
}

/** Every `x` of a `limits.x` in the pages. */
export function namedLimits(): Set<string> {
  const texts = [...pages].filter(([path]) => path !== limitsPath).map(([, text]) => text);
  return new Set(texts.join().match(/(?<=`limits\.)\w+/g));
}

export function limitsPage(): string {
  const source = readdirSync(folder)
    .filter((name) => name.endsWith('-limits.ts'))
    .map((name) => readFileSync(join(folder, name), 'utf8'))
    .join('\n');
  const named = namedLimits();
  const constant = /(?:^\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\n)?^export const (\w+) =([^;]+);/gm;
  const rows = [...source.matchAll(constant)]
    .filter(([, , name = '']) => named.has(name))
    .map(([, comment = '', name = '', expression = '']) => {
      const value = shownValue(name, expression.replace(/\s+/g, ' ').trim());
      return `| \`${name}\` | ${value} | ${summaryOf(comment)} |`;
    });
  return `# Limits

\`npm run docs\` writes this table from \`src/runtime/config\`. It has every limit that these pages
name. [Options](../reference/OPTIONS.md) has the limits that a program can meet or change.

| Name | Value | Meaning |
|---|--:|---|
${rows.sort().join('\n')}
`;
}
