/** Finds the compiled test files below a folder, and sorts them into suites and parts. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Part } from './part.js';

export interface TestFile {
  /** The path below the root. */
  readonly name: string;
  readonly path: string;
  /** `quick` is `npm test`. A line in the file chooses `real-time` or `long`. */
  readonly suite: 'quick' | 'files' | 'real-time' | 'long';
  /** The file has a line `// real-time: <cause>`. */
  readonly isRealTime: boolean;
  /** It has that line, or `// virtual-time: <what>`: it runs whole stores. */
  readonly runsStores: boolean;
  /** It has one of those lines, `// long: <why>` or `// own process: <why>`. */
  readonly hasOwnProcess: boolean;
}

/** The compiled tests of this checkout. */
export const testRoot = fileURLToPath(new URL('..', import.meta.url));

/**
 * `npm test` runs the files whose names begin so, except the long ones. A name that ends with a
 * slash also leaves out those that run whole stores.
 */
export const quickFiles: readonly string[] = [
  // The promises of a plain store and of a cluster, and a store against a map.
  ...['promises/plain.', 'promises/connect.', 'promises/lists.', 'model/model.'],
  // The contracts of log, state, coding, consensus, transactions and wire.
  ...['storage/wal/', 'storage/state/', 'runtime/kernel/', 'protocols/consensus/'],
  ...[
    'protocols/transaction/',
    'modules/',
    'network/frames/',
    'network/session/',
    'cluster/router/',
  ],
  // Seeds of every simulated world but the slow one of nodes.
  ...['simulation/seeds.', 'simulation/engine/', 'simulation/values/'],
  ...['simulation/sagas/', 'simulation/transactions/'],
  // The stores that each release has written.
  'release/folders/folders.',
  // Power cuts.
  'crash/wal-crashes.',
  // The rules of the tree and of the manual, and the cost of this list.
  ...['tidy/tidy.', 'manual/', 'scenario/reference.', 'runner/schedule.'],
];

/** These would each take a twentieth of `npm test`. They are in the suite `files`. */
const slowFiles: readonly string[] = [
  'protocols/consensus/log-choice.test.js',
  'protocols/consensus/scripted-storm.test.js',
  'protocols/transaction/two-phase/losses.test.js',
  'runtime/kernel/coder.test.js',
  'storage/state/kv/key-value-store-leveldb.test.js',
  'storage/wal/system-errors.test.js',
];

/** Files that only compute, on clocks of their own, so that no deadline passes while they wait. */
const virtualTime =
  /^(simulation\/|protocols\/consensus\/|storage\/blob\/blob-crash|crash\/(engine|device|repair|wal)-)/;

/** Estimates for files of parts that costs.json does not list. */
const usualSeconds = { long: 60, own: 15, shared: 2 };

const host = fileURLToPath(new URL('./host.js', import.meta.url));

export function findTestFiles(root: string): TestFile[] {
  const folder = resolve(root);
  const files: TestFile[] = [];
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() || !entry.name.endsWith('.test.js')) continue;
    const path = join(entry.parentPath, entry.name);
    const name = relative(folder, path).split(sep).join('/');
    if (name.includes('node_modules/')) continue;
    files.push(describe(name, path, readFileSync(path, 'utf8')));
  }
  return files.sort((a, b) => (a.name < b.name ? -1 : 1));
}

function describe(name: string, path: string, source: string): TestFile {
  const says = (word: string): boolean => new RegExp(`^// ${word}: \\S`, 'm').test(source);
  const [isRealTime, isLong] = [says('real-time'), says('long')];
  const runsStores = isRealTime || says('virtual-time');
  const isListed = (start: string) =>
    name.startsWith(start) && !(runsStores && start.endsWith('/'));
  const isQuick = quickFiles.some(isListed) && !slowFiles.includes(name);
  const suite = isLong ? 'long' : isQuick ? 'quick' : isRealTime ? 'real-time' : 'files';
  const hasOwnProcess = runsStores || isLong || says('own process');
  return { name, path, suite, isRealTime, runsStores, hasOwnProcess };
}

/**
 * The files of one suite and folder share a process, since loading `dist/src` takes longer than
 * most of them do. The groups depend on nothing but the tree, so a failure can be repeated.
 */
export function partsOf(files: readonly TestFile[]): Part[] {
  const groups = new Map<string, TestFile[]>();
  for (const file of files.filter(({ hasOwnProcess }) => !hasOwnProcess)) {
    const folder = file.name.split('/').slice(0, -1).slice(0, 2);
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
    kind: 'tests',
    category: files.every((file) => virtualTime.test(file.name)) ? 'virtual' : 'shared',
    failsAssertions: true,
    seconds: usualSeconds.shared * files.length,
  };
}
