/**
 * `npm run test:all`, and with `--nightly` `npm run test:nightly`: the suites of runner/suites.ts,
 * and one table of their results.
 *
 *   node test/all.ts [suite or part ...] [--nightly | --ci] [--list] [--minutes n]
 *                         [--install] [--histories folder] [--record] [--jobs n] [--share k/n]
 *
 * `--ci` leaves out the long suites, and counts a part that does not finish in time as failed.
 * `--list` prints the suites, and with names also their parts in order; it runs nothing,
 * but `--install` still installs their needs.
 * `--share 2/3` takes every third part, from the second on: three machines then run all.
 * `--record` writes the measured durations to runner/costs.json.
 * A nightly run leaves out the parts that have passed on this very tree, unless they are named.
 */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { runCommand, runnerOf, sharedOptions } from './runner/command.ts';
import { recordCosts, withCosts } from './runner/costs.ts';
import { describeNeed, extendPath, install, isMet, type Need } from './runner/needs.ts';
import type { Part, PartResult } from './runner/part.ts';
import { Passes } from './runner/passes.ts';
import { summaryOf, tableOf, totalsOf } from './runner/report.ts';
import { failUnfinished, longestFirst } from './runner/schedule.ts';
import { ciSuites, dailySuites, nightlySuites, type Suite } from './runner/suites.ts';

/** The named suites, and those with named parts reduced to these. Without names, all. */
function choose(suites: readonly Suite[], names: readonly string[]): readonly Suite[] {
  const known = suites.flatMap(({ name, parts }) => [name, ...parts.map((part) => part.name)]);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new RangeError(`No suite or part is named ${unknown}; see --list`);
  return suites.flatMap((suite) => {
    if (names.length === 0 || names.includes(suite.name)) return [suite];
    const parts = suite.parts.filter(({ name }) => names.includes(name));
    return parts.length === 0 ? [] : [{ ...suite, parts }];
  });
}

/** Reduces the suites to every n-th of their parts, from the k-th on. `share` is `k/n`. */
function shareOf(suites: readonly Suite[], share: string): Suite[] {
  const [k = 0, n = 0] = /^\d+\/\d+$/.test(share) ? share.split('/').map(Number) : [];
  if (k < 1 || k > n) throw new RangeError('--share needs k/n, with k from 1 to n');
  const own = suites.flatMap(({ parts }) => parts).filter((_, at) => at % n === k - 1);
  return suites
    .map((suite) => ({ ...suite, parts: suite.parts.filter((part) => own.includes(part)) }))
    .filter(({ parts }) => parts.length > 0);
}

function needsOf(suites: readonly Suite[]): Need[] {
  return suites.flatMap(({ needs = [], uses = [] }) => [...needs, ...uses]);
}

function minutesOf(timed: readonly { readonly seconds: number }[]): string {
  return (timed.reduce((sum, { seconds }) => sum + seconds, 0) / 60).toFixed(1);
}

function listOf(suites: readonly Suite[]): string {
  const rows = suites.map(({ name, parts, needs = [] }) => {
    return [name, parts.length, minutesOf(parts), needs.map(describeNeed).join(', ')];
  });
  return tableOf([['suite', 'parts', 'minutes', 'needs'], ...rows]);
}

function rowOf(suite: Suite, all: readonly PartResult[], lacking: string): (string | number)[] {
  const results = all.filter(({ part }) => suite.parts.includes(part));
  const ended = results.filter(({ verdict }) => verdict !== 'cut').length;
  const { passed, failed, skipped } = totalsOf(results);
  const notes = [];
  if (failed > 0) notes.push('FAILED');
  if (lacking !== '') notes.push(`not run: needs ${lacking}`);
  else if (ended < suite.parts.length) notes.push(`${suite.parts.length - ended} not run: no time`);
  const parts = `${ended} of ${suite.parts.length}`;
  return [suite.name, parts, passed, failed, skipped, minutesOf(results), notes.join('; ') || 'ok'];
}

await runCommand(async () => {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      ...sharedOptions,
      list: { type: 'boolean', default: false },
      nightly: { type: 'boolean', default: false },
      ci: { type: 'boolean', default: false },
      install: { type: 'boolean', default: false },
      share: { type: 'string', default: '1/1' },
      histories: { type: 'string' },
      record: { type: 'boolean', default: false },
    },
  });
  if (values.ci && values.nightly) throw new RangeError('Give either --ci or --nightly');
  const passes = values.nightly ? new Passes() : null;
  const run = runnerOf(values, (result) => passes?.note(result));
  const daily = dailySuites();
  const nightly = nightlySuites(values.histories && resolve(values.histories));
  const isDue = (part: Part) => positionals.includes(part.name) || !passes?.isCurrent(part);
  const offered = values.nightly ? nightly : values.ci ? ciSuites() : daily;
  const chosen = shareOf(choose(offered, positionals), values.share).map((suite) => {
    return { ...suite, parts: withCosts(suite.parts) };
  });
  const inOrder = (some: readonly Suite[]) => longestFirst(some.flatMap(({ parts }) => parts));
  extendPath();
  if (values.list) {
    if (values.install) install(needsOf(chosen));
    for (const part of positionals.length > 0 ? inOrder(chosen) : []) {
      const last = passes === null ? '' : `  (last pass: ${passes.lastOf(part) ?? 'none'})`;
      console.log(`${`${part.seconds}`.padStart(5)} s  ${part.name}${last}`);
    }
    console.log(listOf(chosen));
    return null;
  }

  const suites = chosen
    .map((suite) => ({ ...suite, parts: suite.parts.filter(isDue) }))
    .filter(({ parts }) => parts.length > 0);
  const done = inOrder(chosen).length - inOrder(suites).length;
  if (done > 0) console.log(`${done} parts have passed on this tree, and do not run again.`);
  if (done > 0 && suites.length === 0) return null;

  // Packages of npm need no rights and no further tool.
  install(needsOf(suites).filter(({ from }) => values.install || from === 'npm'));
  const lacking = suites.map(({ needs = [] }) => {
    return needs.flatMap((need) => (isMet(need) ? [] : [describeNeed(need)])).join(', ');
  });
  const due = inOrder(suites.filter((_, at) => lacking[at] === ''));
  const started = await run(due);
  const results = values.ci ? failUnfinished(due, started) : started;
  for (const result of results) if (!started.includes(result)) console.log(summaryOf(result));
  if (values.record) recordCosts(inOrder([...daily, ...nightly]), results);

  const head = ['suite', 'parts', 'passed', 'failed', 'skipped', 'minutes', ''];
  const rows = suites.map((suite, at) => rowOf(suite, results, lacking[at] ?? ''));
  console.log(`\n${tableOf([head, ...rows])}\n`);
  const totals = totalsOf(results);
  return { ...totals, skipped: totals.skipped + lacking.filter((text) => text !== '').length };
});
