/** The pages of the manual, by their path from the root of the repository. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { transformSync } from 'esbuild';
import { withSlashes } from '../../src/runtime/io/index.ts';

export const root = fileURLToPath(new URL('../..', import.meta.url));

const files = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' });
const docs = files.filter((name) => name.endsWith('.md')).map(withSlashes);

const others = ['README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'deploy/README.md'];

export const pages: ReadonlyMap<string, string> = new Map(
  [...others, ...docs.map((name) => `docs/${name}`)].map((path) => [
    path,
    readFileSync(join(root, path), 'utf8'),
  ]),
);

const lesson =
  /^docs\/learn\/(?:recipes\/|(?:GETTING-STARTED|COLLECTIONS|SCHEMA-CHANGES|LISTS|KEYS|ERRORS|RECIPES|PACKAGES)\.md)/;

/** The programs of these pages have several files; scenario/learn.test.ts runs them. */
export function isLesson(path: string): boolean {
  return lesson.test(path);
}

/** The fenced blocks of a page in these languages. */
export function blocksOf(text: string, ...languages: readonly string[]): string[] {
  return [...text.matchAll(/^```(\w*)\n([\s\S]*?)^```$/gm)]
    .filter(([, language = '']) => languages.includes(language))
    .map(([, , code = '']) => code);
}

/** A block in TypeScript or JavaScript, as plain JavaScript. */
export function runnable(block: string): string {
  return transformSync(block, { loader: 'ts' }).code.replace(/\.mts"/g, '.mjs"');
}
