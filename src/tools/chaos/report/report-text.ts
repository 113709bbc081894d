/** The words and tables of a report, which the terminal and the page share. */
import { planText } from '../scenarios/stage.ts';
import type { ChaosReport } from './run-report.ts';

export interface ReportTable {
  /** A title that begins with `>` marks a numeric column. */
  readonly titles: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

export function timeText(ms: number): string {
  return ms < 999.5 ? `${ms.toFixed(0)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

/** Rounds down, so that an outage never shows as 100 %. */
function shareText(share: number): string {
  return `${(Math.floor(share * 1000) / 10).toFixed(1)} %`;
}

export function nameOfRun({ scenario }: ChaosReport): string {
  return scenario ?? 'your cluster';
}

export function headlineOf(report: ChaosReport): (readonly [name: string, text: string])[] {
  const { availability, longestGapMs, durationMs, protocol, seed } = report;
  const [calls, failed] = callCounts(report);
  return [
    ['availability', `${shareText(availability)} of ${timeText(durationMs)}`],
    ['longest gap', timeText(longestGapMs)],
    ['calls', `${calls.toLocaleString('en-US')}, ${failed.toLocaleString('en-US')} failed`],
    ['protocol', protocol],
    ['seed', `${seed}`],
  ];
}

/** Tables without rows are left out. */
export function tablesOf({ faults, outages, scenario, workloads, checks, errors }: ChaosReport) {
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
  const ofFaults = {
    titles: ['>at', '>lasted', '>longest gap', '>calls hit', 'fault'],
    rows: faults.map((fault) => {
      const { startMs, endMs, gapMs, callsHit } = fault;
      const times = [seconds(startMs), seconds(endMs - startMs), timeText(gapMs)];
      return [...times, `${callsHit}`, planText(fault)];
    }),
  };
  const ofOutages = {
    titles: ['>at', '>without writes'],
    rows: outages.map(({ startMs, endMs }) => [seconds(startMs), timeText(endMs - startMs)]),
  };
  const ofChecks = {
    titles: [
      'check',
      'verdict',
      '>answered',
      '>refused',
      '>unknown',
      '>median',
      '>p99',
      '>slowest',
    ],
    rows: checks.map(({ name, verdict }) => {
      const own = workloads.find((one) => one.name === name);
      if (own === undefined) return [name, verdict, ...Array<string>(6).fill('')];
      const counts = [own.answered, own.refused, own.unknown].map((n) => n.toLocaleString('en-US'));
      return [name, verdict, ...counts, ...[own.medianMs, own.p99Ms, own.slowestMs].map(timeText)];
    }),
  };
  const ofEvidence = {
    titles: ['check', '>found', '>needed', 'evidence'],
    rows: checks.flatMap(({ name, evidence }) =>
      evidence.map(({ what, found, needed, tries }) => {
        const text = tries === null ? what : `${what}, in ${tries} aimed`;
        return [name, found.toLocaleString('en-US'), `${needed}`, text];
      }),
    ),
  };
  const ofErrors = {
    titles: ['>calls', 'failed with'],
    rows: errors.map(({ code, count }) => [`${count}`, code]),
  };
  const tables = [scenario === null ? ofOutages : ofFaults, ofChecks, ofEvidence, ofErrors];
  return tables.filter(({ rows }) => rows.length > 0);
}

/** One text for each check that did not pass. */
export function problemsOf({ checks }: ChaosReport): string[] {
  return checks
    .filter(({ verdict }) => verdict !== 'passed')
    .map(({ name, verdict, violations, texts }) => {
      const more = violations > texts.length ? [`and ${violations - texts.length} more`] : [];
      return [`${name}: ${verdict}`, ...texts, ...more].join('\n');
    });
}

export function overviewOf(reports: readonly ChaosReport[]): ReportTable {
  return {
    titles: [
      'scenario',
      'verdict',
      '>availability',
      '>longest gap',
      '>calls',
      '>failed',
      'protocol',
    ],
    rows: reports.map((report) => [
      ...[nameOfRun(report), report.verdict, shareText(report.availability)],
      ...[timeText(report.longestGapMs), ...callCounts(report).map(String), report.protocol],
    ]),
  };
}

function callCounts({ workloads }: ChaosReport): [calls: number, failed: number] {
  const failed = workloads.reduce((sum, { refused, unknown }) => sum + refused + unknown, 0);
  return [workloads.reduce((sum, { answered }) => sum + answered, failed), failed];
}
