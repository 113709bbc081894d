/** The schedule of parts, on a virtual clock, and the table of suites that it is given. */
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { type Costs, recordCosts, withCosts } from './costs.ts';
import { fileEnding, noCounts } from './counts.ts';
import { findTestFiles, testRoot } from './discover.ts';
import { repository } from './execute.ts';
import type { Part, PartResult } from './part.ts';
import { Passes } from './passes.ts';
import { chooseQuick } from './quick.ts';
import { failUnfinished, longestFirst, runParts } from './schedule.ts';
import { ciSuites, dailySuites, needsOfCi, nightlySuites } from './suites.ts';

function partOf(name: string, seconds: number, traits: Partial<Part> = {}): Part {
  return { name, seconds, command: [], kind: 'tests', category: 'shared', ...traits };
}

function resultOf(part: Part, verdict: PartResult['verdict'], seconds: number): PartResult {
  return { part, verdict, seconds, counts: noCounts, output: '', fault: null };
}

/** Runs the parts in two workers. Fails if two heavy parts run at once. */
async function simulate(parts: readonly Part[], limit: number, slowness = 1) {
  let now = 0;
  const running: { end: number; isHeavy: boolean; finish(): void }[] = [];
  const run = (part: Part) =>
    new Promise<PartResult>((resolve) => {
      const due = now + part.seconds * slowness;
      const verdict = due > limit ? 'cut' : 'passed';
      const finish = () => resolve(resultOf(part, verdict, part.seconds));
      const isHeavy = part.category === 'heavy';
      running.push({ end: Math.min(due, limit), isHeavy, finish });
    });
  const results = runParts(parts, { jobs: 2, secondsLeft: () => limit - now, run });
  for (await setImmediate(); running.length > 0; await setImmediate()) {
    assert.ok(running.filter(({ isHeavy }) => isHeavy).length < 2);
    const [first] = running.sort((a, b) => a.end - b.end).splice(0, 1);
    now = first?.end ?? now;
    first?.finish();
  }
  return { results: await results, now };
}

const daily = dailySuites();
const all = withCosts([...daily, ...nightlySuites(undefined)].flatMap(({ parts }) => parts));

test('without a deadline, every part of every suite runs once', async () => {
  const { results } = await simulate(all, Number.POSITIVE_INFINITY);
  assert.is(new Set(results.map(({ part }) => part.name)).size, all.length);
  assert.is(results.length, all.length);
});

test('test:all runs every test file once', () => {
  const commands = daily.flatMap(({ parts }) => parts).map(({ command }) => command);
  const paths = findTestFiles(testRoot).map(({ path }) => path);
  assert.equal(
    commands
      .flat()
      .filter((word) => word.endsWith('.test.ts'))
      .sort(),
    paths.sort(),
  );
});

test('CI runs every test file that is not marked as long, in under 45 minutes', async () => {
  const parts = withCosts(ciSuites().flatMap((suite) => suite.parts));
  const words = new Set(parts.flatMap(({ command }) => command));
  const files = findTestFiles(testRoot);
  assert.equal(
    files.filter(({ path }) => !words.has(path)),
    files.filter(({ suite }) => suite === 'long'),
  );
  const { now } = await simulate(longestFirst(parts), Number.POSITIVE_INFINITY);
  assert.ok(now < 45 * 60, `${now} s: shorten tests, or mark some as long`);
});

test('in CI, a part fails that is cut off or never starts', async () => {
  const parts = [partOf('short', 10), partOf('slow', 50), partOf('too long', 200)];
  const { results } = await simulate(parts, 100, 3);
  assert.equal(
    failUnfinished(parts, results).map(({ verdict, counts, fault }) => [
      verdict,
      counts.failed,
      fault,
    ]),
    [
      ['passed', 0, null],
      ['failed', 1, 'cut off at the deadline'],
      ['failed', 1, 'no time was left to start it'],
    ],
  );
});

test('on a host that is three times slower, the deadline fails no part', async () => {
  const { results } = await simulate(all, 600, 3);
  assert.equal(new Set(results.map(({ verdict }) => verdict)), new Set(['passed', 'cut']));
});

test('npm test reaches every folder, in under 3 minutes by the recorded costs', async () => {
  const quick = withCosts(daily.find(({ name }) => name === 'quick')?.parts ?? []);
  const { now } = await simulate(longestFirst(quick), Number.POSITIVE_INFINITY);
  assert.ok(now < 3 * 60, `${now} s: shorten its longest parts`);
  const files = findTestFiles(testRoot);
  const foldersOf = (some: typeof files) => new Set(some.map(({ path }) => dirname(path)));
  assert.equal(foldersOf(files.filter(({ suite }) => suite === 'quick')), foldersOf(files));
});

test('npm test takes quick, new and marked files, or else the quickest of a folder', () => {
  const rows: [name: string, seconds: number | null, isChosen: boolean][] = [
    ['a/quick', 1, true],
    ['a/new', null, true],
    ['a/slow', 2, false],
    ['a/always', 60, true],
    ['a/long', null, false],
    ['a/b/long', 3, false],
    ['a/b/slower', 9, false],
    ['a/b/slow', 5, true],
    ['c/long', 90, true],
  ];
  const files = rows.map(([name]) => {
    return { name, isLong: name.endsWith('long'), isAlways: name.endsWith('always') };
  });
  const costs: Costs = new Map();
  for (const [name, seconds] of rows) if (seconds !== null) costs.set(name, seconds);
  const wanted = rows.flatMap(([name, , isChosen]) => (isChosen ? name : []));
  assert.equal([...chooseQuick(files, costs)], wanted);
});

test('test:all takes under 85 minutes by the recorded costs', async () => {
  const parts = withCosts(daily.flatMap((suite) => suite.parts));
  const { now } = await simulate(longestFirst(parts), Number.POSITIVE_INFINITY);
  assert.ok(now < 85 * 60, `${now} s: shorten tests, or move some to the nightly suites`);
});

test('a nightly run resumes with the parts that have not passed on this tree', () => {
  const path = join(temporaryFolder(), 'nightly.json');
  const parts = ['passed', 'failed', 'cut'].map((name) => partOf(name, 1));
  const before = new Passes(path, 'old');
  for (const part of parts) before.note(resultOf(part, 'passed', 1));
  const first = new Passes(path, 'new');
  for (const part of parts) first.note(resultOf(part, part.name as PartResult['verdict'], 1));
  const resumed = new Passes(path, 'new');
  assert.equal(
    parts.map((part) => [resumed.isCurrent(part), resumed.lastOf(part)]),
    [
      [true, 'new'],
      [false, undefined],
      [false, 'old'],
    ],
  );
});

test('CI installs the packages of its suites', () => {
  const script = readFileSync(join(repository, '.ci', 'run'), 'utf8');
  const installed = /^packages=\(([^)]*)\)/m.exec(script)?.[1]?.split(/\s+/);
  const needed = needsOfCi.flatMap((need) => ('packages' in need ? need.packages.split(' ') : []));
  assert.equal(installed, needed);
});

test('a record takes the times of passes, and keeps those of other parts that exist', () => {
  const path = join(temporaryFolder(), 'costs.json');
  writeFileSync(path, JSON.stringify({ passed: 9, failed: 9, cut: 9, idle: 9, gone: 9 }));
  const verdicts = ['passed', 'failed', 'cut'] as const;
  const results = verdicts.map((verdict) => resultOf(partOf(verdict, 2), verdict, 20.5));
  recordCosts([...results.map(({ part }) => part), partOf('idle', 2)], results, path);
  assert.equal(JSON.parse(readFileSync(path, 'utf8')), { cut: 9, failed: 9, idle: 9, passed: 21 });
});

test('a record names the slow files of a shared process', () => {
  const path = join(temporaryFolder(), 'costs.json');
  writeFileSync(path, JSON.stringify({ faster: 9 }));
  const part = partOf('folder', 2, { files: ['faster', 'slower'] });
  const output = [1_500, 8_500].map((ms) => `${fileEnding}${ms} ms\n`).join('');
  // The background worker had the processor for half of the time.
  recordCosts([part], [{ ...resultOf(part, 'passed', 5), output }], path);
  assert.equal(JSON.parse(readFileSync(path, 'utf8')), { folder: 5, slower: 5 });
});

test.run();
