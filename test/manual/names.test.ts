/** The manual names only what the product has, and docs/reference/API.md all that it exports. */
// always: any change can outdate a name in the manual
import { EventEmitter } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, Themis } from '../../src/index.ts';
import { commands } from '../../src/tools/cli/commands.ts';
import { environmentName, flagName } from '../../src/tools/cli/common/flag.ts';
import { globalFlags } from '../../src/tools/cli/common/global-flags.ts';
import { alertNames } from '../deploy/files.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { apiPage, exportedNames, listedTypes } from './api-page.ts';
import { limitsPage, limitsPath, namedLimits } from './limits-page.ts';
import { blocksOf, pages, root } from './pages.ts';

const api = pages.get('docs/reference/API.md') ?? '';
const flags = [...globalFlags, ...commands.flatMap((command) => command.flags)];

function spansOf(text: string): string[] {
  const prose = text.replace(/^```[\s\S]*?^```$/gm, '');
  return [...prose.matchAll(/`([^`]+)`/g)].map(([, span = '']) => span.replace(/\s+/g, ' '));
}

/** Fails with the problems that `check` finds in any page. */
function assertNone(check: (text: string, path: string) => string[]): void {
  const all = [...pages].flatMap(([path, text]) =>
    check(text, path).map((one) => `${path}: ${one}`),
  );
  assert.is(all.join('\n'), '');
}

/** `themis device` names a group; `themis node fence 3` a command, its argument and its flags. */
function commandProblems(line: string): string[] {
  const words = line
    .trim()
    .split(/\s+/)
    .filter((word, at) => at > 0 || word !== 'help');
  const path = words.slice(0, words.findIndex((word) => !/^[a-z]/.test(word)) >>> 0);
  const fitting = commands.filter((one) => one.path.every((word, at) => word === path[at]));
  const [command] = fitting.sort((a, b) => b.path.length - a.path.length);
  const isGroup = commands.some((one) => path.every((word, at) => word === one.path[at]));
  if (command === undefined) return isGroup || line === ' help engine' ? [] : [`themis${line}`];
  const given = path.slice(command.path.length);
  const isTaken = (word: string, at: number): boolean =>
    command.arguments[at] !== undefined && (command.arguments[at].choices?.includes(word) ?? true);
  const known = [...[...globalFlags, ...command.flags].map(flagName), '--help'];
  const strange = words.filter(
    (word) => /^--\w/.test(word) && !known.includes(word.replace(/=.*/, '')),
  );
  return given.every(isTaken) && strange.length === 0 ? [] : [`themis${line}`];
}

function commandLines(text: string): string[] {
  const lines = blocksOf(text, 'sh', 'text').flatMap((block) =>
    block.replaceAll('\\\n', '').split('\n'),
  );
  const call = /(?:^|\$ |npx |\| |&& |-- )themis((?: [^|#&>]*)?)(?=$|[|#&>])/g;
  return [...lines, ...spansOf(text)].flatMap((line) =>
    [...line.matchAll(call)].map((match) => match[1] ?? ''),
  );
}

test('a wrong command, verb or flag is noticed', () => {
  const text =
    '`themis gett a`, `themis node fense 3`, `themis cluster stats`, `themis get a --peers b`';
  assert.is(commandLines(text).flatMap(commandProblems).length, 4);
  const block = '```sh\ncat a | themis import --resum  # again\nthemis get a --dir b\n```';
  assert.is(commandLines(block).flatMap(commandProblems).length, 1);
});

test('every command line of the manual has a command, and flags of that command', () => {
  assertNone((text) => commandLines(text).flatMap(commandProblems));
});

/** Flags of npm, esbuild, Helm and Node.js. */
const foreignFlags = [
  '--allow-net',
  '--ignore-scripts',
  '--external',
  '--set',
  '--wait',
  '--max-semi-space-size',
];
/** Their flags belong to scripts of the repository. */
const scriptPages = ['docs/internals/DEVELOPMENT.md', 'docs/internals/SIMULATION.md'];

test('every flag that stands by itself is one of a command', () => {
  const known = [...flags.map(flagName), '--help', ...foreignFlags];
  assertNone((text, path) =>
    spansOf(scriptPages.includes(path) ? '' : text)
      .filter((span) => span.startsWith('--'))
      .flatMap((span) => span.match(/--[a-z][a-z-]*/g) ?? [])
      .filter((flag) => !known.includes(flag)),
  );
});

test('every npm script exists, and DEVELOPMENT lists all', () => {
  const scripts = Object.keys(JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).scripts);
  const named = (text: string): string[] =>
    text.match(/(?<=npm (?:run )|npm (?=start|test))[\w:-]+/g) ?? [];
  assertNone((text) => named(text).filter((name) => !scripts.includes(name)));
  const listed = ['prepare', 'prepack', ...named(pages.get('docs/internals/DEVELOPMENT.md') ?? '')];
  assert.equal(
    scripts.filter((name) => !listed.includes(name)),
    [],
  );
});

const source = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.ts'))
  .map((path) => readFileSync(join(root, 'src', path), 'utf8'))
  .join('\n');
const sourceWords = source.match(/\w+/g) ?? [];
const chartValues =
  readFileSync(join(root, 'deploy/helm/values.schema.json'), 'utf8').match(/\w+/g) ?? [];

/** Options and methods of Kubernetes, Next.js, prom-client, lmdb, tus and the recipes. */
const foreignNames = [
  'allowBuilds',
  'allowVolumeExpansion',
  'resetMs',
  'serverExternalPackages',
  'collectDefaultMetrics',
  'doesExist',
  'getRange',
  'onIncomingRequest',
  'onUploadFinish',
  'openDB',
  'transactionSync',
];

test('every error code, variable, metric, option and method is in the product', async () => {
  // The names of some metrics are put together when they are registered.
  const db = await open(temporaryFolder(), { replicas: 3 });
  const metrics = (await db.metrics().finally(() => db.close())).match(/\w+/g) ?? [];
  const known = new Set([
    ...sourceWords,
    ...chartValues,
    ...metrics,
    ...flags.map(environmentName),
    ...foreignNames,
  ]);
  const name = /\bTHEMIS_[A-Z_]+|\bthemis(?:db)?_\w*[a-z]\b|^(?:db\.)?[a-z]+[A-Z]\w*/g;
  assertNone((text) =>
    spansOf(text)
      .flatMap((span) => span.match(name) ?? [])
      .filter((word) => !known.has(word.replace('db.', ''))),
  );
});

test('API is what `npm run docs` writes', () => {
  assert.ok(api === apiPage(), 'docs/reference/API.md is out of date: npm run docs');
});

test('LIMITS is what `npm run docs` writes, and has every limit that a page names', () => {
  const page = pages.get(limitsPath) ?? '';
  assert.ok(page === limitsPage(), `${limitsPath} is out of date: npm run docs`);
  assert.equal(
    [...namedLimits()].filter((name) => !page.includes(`| \`${name}\` |`)),
    [],
  );
});

test('API names every export, and every member that a database has', () => {
  const members: string[] = [];
  let level = Themis.prototype;
  for (; level !== EventEmitter.prototype; level = Object.getPrototypeOf(level)) {
    members.push(...Object.getOwnPropertyNames(level));
  }
  const names = [
    ...exportedNames(),
    ...members.filter((name) => !/^(?:_|constructor$)/.test(name)),
  ];
  assert.equal(
    names.filter((name) => !new RegExp(`(?:\`|### )${name}\\b`).test(api)),
    [],
  );
});

test('every type that API describes is exported', () => {
  const exported = exportedNames();
  assert.equal(
    listedTypes().filter((name) => !exported.includes(name)),
    [],
  );
});

/** The pages that a page links to. */
function linkedFrom(path: string): string[] {
  const links = [...(pages.get(path) ?? '').matchAll(/\]\(([^)#]+)/g)];
  return links.map(([, link = '']) => posix.join(dirname(path), link));
}

test('the tables of contents list every page', () => {
  const contents = ['docs/README.md', 'docs/internals/README.md'];
  const listed = ['README.md', ...contents.flatMap(linkedFrom)];
  assert.equal(
    [...pages.keys()].filter((path) => !listed.includes(path)),
    [],
  );
});

function wordsIn(text: string): number {
  return text.match(/\S*\w\S*/g)?.length ?? 0;
}

test('no page for users has more than 2,000 words, apart from the generated API', () => {
  assertNone((text, path) => {
    // The changelog is read one release or topic at a time.
    const parts = path === 'CHANGELOG.md' ? text.split(/^###? /m) : [text];
    const words = Math.max(...parts.map(wordsIn));
    const isBounded = !path.startsWith('docs/internals/') && text !== api;
    return isBounded && words > 2_000 ? [`${words} words`] : [];
  });
});

test('the known limits are fewer than 50, and those of every program fit on a screen', () => {
  const page = pages.get('docs/reference/KNOWN-LIMITS.md') ?? '';
  const entries = page.match(/^- /gm)?.length ?? 0;
  assert.ok(entries > 0 && entries < 50, `${entries} entries`);
  const common = page.split(/^## /m).find((part) => part.startsWith('In every program')) ?? '';
  assert.ok(wordsIn(common) > 0 && wordsIn(common) <= 300, `${wordsIn(common)} words`);
});

/** The pages that messages and alerts of released builds name, with the headings that they need. */
const released: Readonly<Record<string, readonly string[]>> = {
  'docs/BENCHMARKS.md': [],
  'docs/CLIENT.md': [],
  'docs/INSTALL.md': [],
  'docs/RUNBOOKS.md': alertNames,
  'docs/SECURITY.md': ['DNS and SPIFFE names'],
};

test('links in released messages and alerts lead somewhere', () => {
  for (const [path, headings] of Object.entries(released)) {
    assert.ok(pages.has(path), path);
    for (const heading of headings) assert.match(pages.get(path) ?? '', `# ${heading}\n`);
  }
});

test.run();
