/** Samples of Prometheus' text, and the metrics that a page of the manual names. */
import { readFileSync } from 'node:fs';

/** The sum of the samples that begin with `name`; a histogram gives its count. */
export function sumIn(text: string, name: string): number {
  const isNamed = (line: string): boolean => {
    if (name.includes('{')) return line.startsWith(name);
    return /^(?:_count)?[ {]/.test(line.startsWith(name) ? line.slice(name.length) : '');
  };
  const lines = text.split('\n').filter(isNamed);
  return lines.reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(' '))), 0);
}

/** The names in the first column of a section's table, each with the row's second column. */
export function documented(page: string, heading: string): [name: string, where: string][] {
  const text = readFileSync(new URL(`../../../docs/${page}`, import.meta.url), 'utf8');
  const section = text.split(/^## /m).find((part) => part.startsWith(heading)) ?? '';
  return section.split('\n').flatMap((row) => {
    const [, names = '', where = ''] = row.split('|').map((cell) => cell.trim());
    const found = [...names.matchAll(/`((?:themis|grpc|process|nodejs)\w+)[`{]/g)];
    return found.map(([, name = '']): [string, string] => [name, where]);
  });
}
