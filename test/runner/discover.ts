/** Finds the compiled test files below a folder. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, relative, resolve, sep } from 'node:path';

export interface TestFile {
  readonly path: string;
  /** Path below the root with forward slashes: what is printed and what `--filter` matches. */
  readonly name: string;
  readonly bytes: number;
  /** The cause that the file's line `// real-time: <cause>` gives; null in a deterministic file. */
  readonly realTime: string | null;
  /** Has a line `// long: <why>`, which leaves it to `npm run test:long`. */
  readonly isLong: boolean;
}

const realTimeMarker = /^\/\/ real-time: (\S.*)$/m;
const longMarker = /^\/\/ long: \S/m;

/**
 * Below `dist/test`, a file whose source is gone is left out: an earlier build wrote it, and it
 * would test what no longer exists.
 */
export function findTestFiles(root: string): TestFile[] {
  const folder = resolve(root);
  const suffix = join('dist', 'test');
  const sources = folder.endsWith(sep + suffix)
    ? join(folder.slice(0, -suffix.length), 'test')
    : undefined;
  const files: TestFile[] = [];
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() || !entry.name.endsWith('.test.js')) continue;
    const path = join(entry.parentPath, entry.name);
    const name = relative(folder, path).split(sep).join('/');
    if (name.includes('node_modules/')) continue;
    const source = sources === undefined ? path : join(sources, name.replace(/\.js$/, '.ts'));
    if (!existsSync(source)) continue;
    const text = readFileSync(source, 'utf8');
    const realTime = realTimeMarker.exec(text)?.[1] ?? null;
    files.push({ path, name, bytes: statSync(path).size, realTime, isLong: longMarker.test(text) });
  }
  return files.sort((a, b) => (a.name < b.name ? -1 : 1));
}
