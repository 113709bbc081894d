/**
 * `npm run test:all`: the suites of runner/suites.ts, and one table of their results.
 *
 *   node dist/test/all.js [suite or part ...] [--list] [--minutes n] [--ci commit] [--no-install]
 *                         [--histories folder] [--record] [--coverage folder] [--jobs n]
 *
 * `--list` prints the suites, and with names or `--ci` also their parts in order; it runs nothing.
 * `--ci` takes the suites whose needs `.ci/run` installs, in an order that the commit decides.
 * `--record` writes the measured durations to runner/costs.json.
 */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { runCommand, runnerOf, sharedOptions } from './runner/command.js';
import { recordCosts, withCosts } from './runner/costs.js';
import { describeNeed, extendPath, install, isMet } from './runner/needs.js';
import type { PartResult } from './runner/part.js';
import { tableOf, totalsOf } from './runner/report.js';
import { inTurnOf, longestFirst } from './runner/schedule.js';
import { allSuites, type Suite, takesTurnsInCi } from './runner/suites.js';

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
      ci: { type: 'string' },
      'no-install': { type: 'boolean', default: false },
      histories: { type: 'string' },
      record: { type: 'boolean', default: false },
    },
  });
  const run = runnerOf(values);
  const { ci, histories } = values;
  const estimated = allSuites(histories === undefined ? undefined : resolve(histories));
  const suites = choose(estimated, positionals)
    .filter((suite) => ci === undefined || takesTurnsInCi(suite))
    .map((suite) => ({ ...suite, parts: withCosts(suite.parts) }));
  const inOrder = (some: readonly Suite[]) => {
    const parts = some.flatMap((suite) => suite.parts);
    return ci === undefined ? longestFirst(parts) : inTurnOf(ci, parts);
  };
  if (values.list) {
    const parts = positionals.length > 0 || ci !== undefined ? inOrder(suites) : [];
    for (const { name, seconds } of parts) console.log(`${`${seconds}`.padStart(5)} s  ${name}`);
    console.log(listOf(suites));
    return null;
  }

  extendPath();
  if (!values['no-install'])
    install(suites.flatMap(({ needs = [], uses = [] }) => [...needs, ...uses]));
  const lacking = suites.map(({ needs = [] }) => {
    return needs.flatMap((need) => (isMet(need) ? [] : [describeNeed(need)])).join(', ');
  });
  const results = await run(inOrder(suites.filter((_, at) => lacking[at] === '')));
  if (values.record)
    recordCosts(
      estimated.flatMap(({ parts }) => parts),
      results,
    );

  const head = ['suite', 'parts', 'passed', 'failed', 'skipped', 'minutes', ''];
  const rows = suites.map((suite, at) => rowOf(suite, results, lacking[at] ?? ''));
  console.log(`\n${tableOf([head, ...rows])}\n`);
  const totals = totalsOf(results);
  return { ...totals, skipped: totals.skipped + lacking.filter((text) => text !== '').length };
});
