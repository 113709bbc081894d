/** The alert rules, and the commands that the docs give an operator. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export function pathOf(name: string): string {
  return fileURLToPath(new URL(`../../${name}`, import.meta.url));
}

export function textOf(name: string): string {
  return readFileSync(pathOf(name), 'utf8');
}

/** For each section of a page, the lines of each of its `sh` blocks. */
export function commandsOf(page: string): Map<string, string[][]> {
  const sections = textOf(page).split(/^## /m).slice(1);
  return new Map(
    sections.map((section) => {
      const blocks = [...section.matchAll(/^```sh\n(.*?)\n```/gms)];
      const title = section.slice(0, section.indexOf('\n'));
      return [title, blocks.map(([, lines = '']) => lines.split('\n'))];
    }),
  );
}

export const runbooks = commandsOf('docs/RUNBOOKS.md');

export const alertNames = textOf('deploy/prometheus/rules.yml').match(/(?<=- alert: )\w+/g) ?? [];
