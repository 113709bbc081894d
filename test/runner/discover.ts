/** Finds the compiled test files below a folder, and sorts them into three suites. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, posix, relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Part } from './part.js';

export interface TestFile extends Part {
  /** `quick` is `npm test`; `long` has the files with a line `// long: <why>`. */
  readonly suite: 'quick' | 'files' | 'long';
}

/** The compiled tests of this checkout. */
export const testRoot = fileURLToPath(new URL('..', import.meta.url));

/** `npm test` runs the files whose names begin so, and those that import from `test/contract`. */
export const quickFiles: readonly string[] = [
  // The contracts of the public API.
  ...['promises/', 'api/database/abstract-level.'],
  // The tree and the manual, the places of planted bugs, and the cost of this list.
  ...['tidy/', 'manual/', 'scenario/readme.', 'scenario/reference.', 'scenario/types.'],
  ...['planted/', 'runner/schedule.'],
  // The files of a put, and seeds of every simulated world but the slow one of nodes.
  ...['simulation/seeds.', 'simulation/engine/', 'simulation/values/'],
  ...['simulation/nodes/put-path.', 'simulation/sagas/', 'simulation/transactions/'],
  // A store against a map, through all levels of LevelDB.
  'model/',
  // Kills, power cuts, failing calls and damage.
  ...['crash/kill.', 'crash/engine-', 'crash/wal-crashes.', 'crash/device-crashes.'],
  'crash/fault-pairs.',
];

/** Files that only compute, on clocks of their own, so that no deadline passes while they wait. */
const virtualTime =
  /^(simulation\/|protocols\/consensus\/|runtime\/kernel\/coder|storage\/blob\/blob-crash|crash\/(engine|device|repair|wal)-)/;

/** Estimates for files that costs.json does not list. */
const usualSeconds = { long: 60, realTime: 15, other: 2 };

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
    if (existsSync(source)) files.push(describe(name, path, readFileSync(source, 'utf8')));
  }
  return files.sort((a, b) => (a.name < b.name ? -1 : 1));
}

function describe(name: string, path: string, source: string): TestFile {
  const realTime = /^\/\/ real-time: (\S.*)$/m.exec(source)?.[1] ?? null;
  const isLong = /^\/\/ long: \S/m.test(source);
  const isQuick = quickFiles.some((start) => name.startsWith(start)) || runsContract(name, source);
  return {
    name,
    command: [process.execPath, path],
    kind: 'tests',
    lane: realTime === null && virtualTime.test(name) ? 'virtual' : 'shared',
    realTime,
    // Tests on the real clock run whole stores. Those of one class also try its assertions.
    failsAssertions: realTime === null,
    seconds: usualSeconds[isLong ? 'long' : realTime === null ? 'other' : 'realTime'],
    suite: isLong ? 'long' : isQuick ? 'quick' : 'files',
  };
}

function runsContract(name: string, source: string): boolean {
  return [...source.matchAll(/^(?:import .*|\}) from '(\..*)';$/gm)].some(([, target = '']) =>
    posix.join(posix.dirname(name), target).startsWith('contract/'),
  );
}
