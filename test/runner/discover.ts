/** Finds the test files below a folder, and sorts them into suites and parts. */
import { globSync, readFileSync } from 'node:fs';
import { resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readCosts } from './costs.ts';
import type { Part } from './part.ts';
import { type Candidate, chooseQuick } from './quick.ts';

export interface TestFile extends Candidate {
  /** The path below the root. */
  readonly name: string;
  readonly path: string;
  /** `quick` is `npm test`; see quick.ts. For the others, a line in the file chooses the suite. */
  readonly suite: 'quick' | 'files' | 'real-time' | 'long';
  /** The file has a line `// real-time: <cause>`. */
  readonly isRealTime: boolean;
  /** It has that line, or `// virtual-time: <what>`: it runs whole stores. */
  readonly runsStores: boolean;
  /** It has one of those lines, `// long: <why>` or `// own process: <why>`. */
  readonly hasOwnProcess: boolean;
  /** It imports `testSeed` or the properties, so that another seed gives it other inputs. */
  readonly isSeeded: boolean;
}

/** The tests of this checkout. */
export const testRoot = fileURLToPath(new URL('..', import.meta.url));

/** Files that only compute, on clocks of their own, so that no deadline passes while they wait. */
const virtualTime =
  /^(simulation\/|protocols\/consensus\/|storage\/blob\/blob-crash|crash\/(engine|device|repair|wal)-)/;

/** Estimates for files of parts that costs.json does not list. */
const usualSeconds = { long: 60, own: 15, shared: 2 };

const host = fileURLToPath(new URL('./host.ts', import.meta.url));

export function findTestFiles(root: string): TestFile[] {
  const files = globSync('**/*.test.ts', { cwd: root, exclude: ['**/node_modules/**'] })
    .map((name) => describe(name.replaceAll(sep, '/'), resolve(root, name)))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const quick = chooseQuick(files, readCosts());
  return files.map((file) => (quick.has(file.name) ? { ...file, suite: 'quick' } : file));
}

function describe(name: string, path: string): TestFile {
  const source = readFileSync(path, 'utf8');
  const says = (word: string): boolean => new RegExp(`^// ${word}: \\S`, 'm').test(source);
  const [isRealTime, isLong, isAlways] = [says('real-time'), says('long'), says('always')];
  const runsStores = isRealTime || says('virtual-time');
  const suite = isLong ? 'long' : isRealTime ? 'real-time' : 'files';
  const hasOwnProcess = runsStores || isLong || says('own process');
  const isSeeded = /\btestSeed\b|fixtures\/properties\.ts/.test(source);
  return { name, path, suite, isLong, isAlways, isRealTime, runsStores, hasOwnProcess, isSeeded };
}

/**
 * The files of one suite and folder share a process, since loading `src` takes longer than
 * most of them do. The groups depend on nothing but the tree, so a failure can be repeated.
 */
export function partsOf(files: readonly TestFile[]): Part[] {
  const groups = new Map<string, TestFile[]>();
  for (const file of files.filter(({ hasOwnProcess }) => !hasOwnProcess)) {
    // Quick files are so short that those of a whole group of folders share a process.
    const depth = file.suite === 'quick' && !virtualTime.test(file.name) ? 1 : 2;
    const folder = file.name.split('/').slice(0, -1).slice(0, depth);
    const name = [file.suite, ...folder].join('/');
    groups.set(name, [...(groups.get(name) ?? []), file]);
  }
  const single = files.filter(({ hasOwnProcess }) => hasOwnProcess).map(partOfFile);
  return [...single, ...[...groups].map(([name, group]) => partOfGroup(name, group))];
}

export function partOfFile({ name, path, suite, isRealTime, runsStores }: TestFile): Part {
  return {
    name,
    command: [process.execPath, path],
    kind: 'tests',
    category: !isRealTime && virtualTime.test(name) ? 'virtual' : 'shared',
    // Tests of one class also try its assertions.
    failsAssertions: !runsStores,
    seconds: usualSeconds[suite === 'long' ? 'long' : 'own'],
  };
}

function partOfGroup(name: string, files: readonly TestFile[]): Part {
  return {
    name,
    command: [process.execPath, host, ...files.map(({ path }) => path)],
    files: files.map((file) => file.name),
    kind: 'tests',
    category: files.every((file) => virtualTime.test(file.name)) ? 'virtual' : 'shared',
    failsAssertions: true,
    seconds: usualSeconds.shared * files.length,
  };
}
