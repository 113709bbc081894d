/** The schedule of parts, on a virtual clock, and the table of suites that it is given. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.js';
import { recordCosts, withCosts } from './costs.js';
import { noCounts } from './counts.js';
import { quickFiles } from './discover.js';
import { repository } from './execute.js';
import type { Part, PartResult } from './part.js';
import { inTurnOf, runParts } from './schedule.js';
import { allSuites, needsOfCi, takesTurnsInCi } from './suites.js';

function partOf(name: string, seconds: number, traits: Partial<Part> = {}): Part {
  return { name, seconds, command: [], kind: 'tests', lane: 'shared', realTime: null, ...traits };
}

function resultOf(part: Part, verdict: PartResult['verdict'], seconds: number): PartResult {
  return { part, verdict, seconds, counts: noCounts, output: '', fault: null };
}

interface World {
  readonly limit: number;
  /** Parts take so many times their expected duration. */
  readonly slowness?: number;
  /** Parts whose first run fails. */
  readonly unsteady?: readonly Part[];
}

/** Runs the parts in two lanes. Fails if anything runs beside a part that must be alone. */
async function simulate(parts: readonly Part[], { limit, slowness = 1, unsteady = [] }: World) {
  let now = 0;
  const started = new Set<Part>();
  const running: { end: number; isAlone: boolean; finish(): void }[] = [];
  const run = (part: Part) =>
    new Promise<PartResult>((resolve) => {
      const due = now + part.seconds * slowness;
      const fails = unsteady.includes(part) && !started.has(part);
      const verdict = due > limit ? 'cut' : fails ? 'failed' : 'passed';
      const finish = () => resolve(resultOf(part, verdict, part.seconds));
      const isAlone = part.lane === 'alone' || started.has(part);
      running.push({ end: Math.min(due, limit), isAlone, finish });
      started.add(part);
    });
  const results = runParts(parts, { jobs: 2, secondsLeft: () => limit - now, run, say: () => {} });
  for (await setImmediate(); running.length > 0; await setImmediate()) {
    assert.ok(running.length === 1 || !running.some(({ isAlone }) => isAlone));
    const [first] = running.sort((a, b) => a.end - b.end).splice(0, 1);
    now = first?.end ?? now;
    first?.finish();
  }
  return { results: await results, now };
}

const suites = allSuites(undefined);
const all = withCosts(suites.flatMap(({ parts }) => parts));
const ofCi = withCosts(suites.filter(takesTurnsInCi).flatMap(({ parts }) => parts));
/** The time that a slow host has left after the build, the linter and `npm test`. */
const ciSeconds = 12 * 60;

test('without a deadline, every part of every suite runs once', async () => {
  const { results } = await simulate(all, { limit: Number.POSITIVE_INFINITY });
  assert.is(new Set(results.map(({ part }) => part.name)).size, all.length);
  assert.is(results.length, all.length);
});

test('in CI the commit decides, the time is used, and every part gets its turn', async () => {
  assert.equal(inTurnOf('a', ofCi), inTurnOf('a', ofCi.toReversed()));
  const waiting = new Set(ofCi);
  for (let commit = 0; waiting.size > 0; commit++) {
    assert.ok(commit < 1_000, `no turn for ${[...waiting].map(({ name }) => name)}`);
    const { results, now } = await simulate(inTurnOf(`${commit}`, ofCi), { limit: ciSeconds });
    assert.ok(now > 0.95 * ciSeconds, `commit ${commit} ends after ${now} s`);
    for (const { part, verdict } of results) if (verdict === 'passed') waiting.delete(part);
  }
});

test('on a host that is three times slower, the deadline fails no part', async () => {
  const { results } = await simulate(inTurnOf('a', ofCi), { limit: ciSeconds, slowness: 3 });
  assert.equal(new Set(results.map(({ verdict }) => verdict)), new Set(['passed', 'cut']));
});

test('a second run and a part that runs alone keep their time from later parts', async () => {
  const shaky = partOf('shaky', 20, { realTime: 'elections' });
  const fillers = Array.from({ length: 200 }, (_, at) => partOf(`${at}`, 2));
  const parts = [shaky, partOf('alone', 30, { lane: 'alone' }), ...fillers];
  const { results } = await simulate(parts, { limit: 120, unsteady: [shaky] });
  const passed = results.filter(({ verdict }) => verdict === 'passed').map(({ part }) => part);
  assert.ok(parts.slice(0, 3).every((part) => passed.includes(part)));
});

test('a failure whose second run finds no time is no verdict', async () => {
  const shaky = partOf('shaky', 20, { realTime: 'elections' });
  for (const limit of [30, 35]) {
    const { results } = await simulate([shaky], { limit, slowness: 1.5, unsteady: [shaky] });
    assert.equal(
      results.map(({ verdict }) => verdict),
      ['cut'],
    );
  }
});

test('npm test is expected to take under 6.5 minutes in two lanes, and no rule is idle', () => {
  const quick = withCosts(suites.find(({ name }) => name === 'quick')?.parts ?? []);
  const seconds = quick.reduce((sum, part) => sum + part.seconds, 0);
  assert.ok(seconds / 2 < 6.5 * 60, `${seconds} s: shorten quickFiles in discover.ts`);
  assert.equal(
    quickFiles.filter((start) => !quick.some(({ name }) => name.startsWith(start))),
    [],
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

test.run();
