/** themis chaos list and run, and the client processes of a run. */

import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { isThemisError, messageOf, must, usageError } from '../../../runtime/base/index.ts';
import { isWindows } from '../../../runtime/io/index.ts';
import {
  type ChaosDeps,
  type ChaosReport,
  type ChaosResult,
  type ChaosVerdict,
  chaosPage,
  chaosScenarios,
  headlineOf,
  nameOfRun,
  overviewOf,
  problemsOf,
  runAgainst,
  runChaosClient,
  runScenario,
  tablesOf,
  worstOf,
} from '../../chaos/index.ts';
import { certificatesOf } from '../common/certificates-of.ts';
import { type Answer, absolute, type CliContext } from '../common/command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { openTarget, writeText } from '../object/target-file.ts';
import type { Style } from '../text/style.ts';
import { renderPairs, renderTable } from '../text/table.ts';
import { releaseOf, scenariosOf, settingsOfRun } from './choices.ts';

interface UnplayedScenario {
  readonly name: string;
  readonly reason: string;
}

const [scenarioSeconds, endpointsSeconds] = [10, 60];
const exitMs = 200;
const exits = {
  passed: exitCodes.ok,
  inconclusive: exitCodes.failure,
  failed: exitCodes.unhealthy,
};

export async function list({ terminal }: CliContext): Promise<Answer> {
  const value = chaosScenarios.map(({ name, summary, isSmooth = false }) => {
    return { name, summary, putsMayFail: !isSmooth };
  });
  const pairs = value.map(({ name, summary, putsMayFail }) => {
    return [name, putsMayFail ? summary : `${summary}; no put may fail`] as const;
  });
  return { value, text: renderPairs(pairs, terminal.columns) };
}

export async function run(context: CliContext): Promise<Answer> {
  if (isWindows) throw usageError('chaos needs the signals of Linux or macOS');
  try {
    return await runAll(context);
  } finally {
    // Calls that wait for the dead nodes would keep the process alive.
    if (context.signal.aborted) context.environment.exitWithin(exitMs, exitCodes.interrupted);
  }
}

async function runAll(context: CliContext): Promise<Answer> {
  const { settings, terminal, environment, signal, isJson } = context;
  const scenarios = scenariosOf(context);
  const chosen = settingsOfRun(context, scenarios === null ? endpointsSeconds : scenarioSeconds);
  const page = absolute(context, settings.text('page') ?? '');
  checkWritable(context, page);
  const note = (line: string): void => (isJson ? undefined : terminal.note(`  ${line}\n`));
  const { fileSystem, timers, self, env } = environment;
  const deps: ChaosDeps = { fileSystem, timers, self, env, signal, note };
  const results: ChaosResult[] = [];
  const unplayed: UnplayedScenario[] = [];
  const keep = (result: ChaosResult): void => {
    results.push(result);
    writeText(fileSystem, page, chaosPage(results));
  };
  if (scenarios === null) {
    const endpoints = settings.text('endpoints') ?? '';
    keep(await runAgainst({ endpoints, certificates: certificatesOf(context) }, chosen, deps));
  }
  const from = scenarios === null ? null : releaseOf(context);
  for (const scenario of scenarios ?? []) {
    if (!isJson) terminal.note(`${scenario.name}, seed ${chosen.seed}: ${scenario.summary}\n`);
    try {
      keep(await runScenario(scenario, { ...chosen, from }, deps));
      note(`${results.at(-1)?.report.verdict}`);
    } catch (error) {
      // A cluster that fails to start must not discard the results of the earlier runs.
      if (results.length === 0 || signal.aborted || !isThemisError(error)) throw error;
      unplayed.push({ name: scenario.name, reason: error.message });
    }
  }
  const reports = results.map(({ report }) => report);
  if (settings.isOn('all'))
    return answerOfAll(reports, unplayed, from !== null, page, terminal.style);
  const report = must(reports[0], 'there was a run');
  const text = `${textOf(report, terminal.style)}\nThe timeline is in ${page}`;
  return { value: { ...report, page }, text, exitCode: exits[report.verdict] };
}

function answerOfAll(
  runs: readonly ChaosReport[],
  unplayed: readonly UnplayedScenario[],
  hasRelease: boolean,
  page: string,
  style: Style,
): Answer {
  const verdict = worstOf([...runs, ...unplayed.map(() => ({ verdict: 'inconclusive' }) as const)]);
  const skipped = chaosScenarios
    .filter(({ isUpgrade }) => isUpgrade && !hasRelease)
    .map(({ name }) => ({ name, reason: 'it needs --from' }));
  const notPlayed = [...unplayed, ...skipped];
  const bad = runs.filter((run) => run.verdict !== 'passed');
  const { titles, rows } = overviewOf(runs);
  const total = `${runs.length - bad.length} of ${runs.length + unplayed.length} scenarios passed`;
  const parts = [
    ...bad.map((run) => textOf(run, style)),
    renderTable(titles, rows),
    ...notPlayed.map(({ name, reason }) => `${name} was not played: ${reason}\n`),
    `${painted(verdict, style)}: ${total} with seed ${runs[0]?.seed}`,
    `The timeline is in ${page}`,
  ];
  const value = { verdict, runs, notPlayed, page };
  return { value, text: parts.join('\n'), exitCode: exits[verdict] };
}

export function runClient({ words, environment, terminal }: CliContext): Promise<void> {
  environment.exitOnSignal();
  return runChaosClient(JSON.parse(words[0] ?? ''), {
    ...environment,
    orders: createInterface({ input: Readable.from(environment.stdin) }),
    reply: (reply) => void terminal.write(`${reply}\n`),
  });
}

/** Checked before the runs, so that no result is lost. Keeps an existing page. */
function checkWritable({ environment: { fileSystem } }: CliContext, page: string): void {
  try {
    const kind = fileSystem.stat(page)?.kind ?? 'file';
    if (kind !== 'file') throw usageError('it is no regular file');
    openTarget(fileSystem, page).close();
  } catch (error) {
    const message = `${page} cannot be written (${messageOf(error)}); name another file by --page`;
    throw usageError(message, error);
  }
}

function painted(verdict: ChaosVerdict, style: Style): string {
  return { passed: style.good, inconclusive: style.warn, failed: style.bad }[verdict](verdict);
}

function textOf(report: ChaosReport, style: Style): string {
  const kept = report.folder === null ? [] : [['folder', report.folder] as const];
  return [
    `${style.bold(nameOfRun(report))}: ${painted(report.verdict, style)}\n` +
      renderPairs([...headlineOf(report), ...kept], Infinity, '  '),
    ...tablesOf(report).map(({ titles, rows }) => renderTable(titles, rows)),
    ...problemsOf(report).map((text) => `${text}\n`),
  ].join('\n');
}
