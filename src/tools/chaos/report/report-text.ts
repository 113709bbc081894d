/** The words and tables of a report, which the terminal and the page share. */
import { planText } from '../scenarios/stage.js';
import type { ChaosReport } from './run-report.js';

export interface ReportTable {
  readonly columns: readonly { readonly title: string; readonly align: 'left' | 'right' }[];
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
  const ofFaults = tableOf(
    ['>at', '>lasted', '>longest gap', '>calls hit', 'fault'],
    faults.map((fault) => {
      const { startMs, endMs, gapMs, callsHit } = fault;
      const times = [seconds(startMs), seconds(endMs - startMs), timeText(gapMs)];
      return [...times, `${callsHit}`, planText(fault)];
    }),
  );
  const ofOutages = tableOf(
    ['>at', '>without writes'],
    outages.map(({ startMs, endMs }) => [seconds(startMs), timeText(endMs - startMs)]),
  );
  const ofChecks = tableOf(
    ['check', 'verdict', '>answered', '>refused', '>unknown', '>median', '>p99', '>slowest'],
    checks.map(({ name, verdict }) => {
      const own = workloads.find((one) => one.name === name);
      if (own === undefined) return [name, verdict, ...Array<string>(6).fill('')];
      const counts = [own.answered, own.refused, own.unknown].map((n) => n.toLocaleString('en-US'));
      return [name, verdict, ...counts, ...[own.medianMs, own.p99Ms, own.slowestMs].map(timeText)];
    }),
  );
  const ofEvidence = tableOf(
    ['check', '>found', '>needed', 'evidence'],
    checks.flatMap(({ name, evidence }) =>
      evidence.map(({ what, found, needed, tries }) => {
        const text = tries === null ? what : `${what}, in ${tries} aimed`;
        return [name, found.toLocaleString('en-US'), `${needed}`, text];
      }),
    ),
  );
  const ofErrors = tableOf(
    ['>calls', 'failed with'],
    errors.map(({ code, count }) => [`${count}`, code]),
  );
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
  return tableOf(
    ['scenario', 'verdict', '>availability', '>longest gap', '>calls', '>failed', 'protocol'],
    reports.map((report) => [
      ...[nameOfRun(report), report.verdict, shareText(report.availability)],
      ...[timeText(report.longestGapMs), ...callCounts(report).map(String), report.protocol],
    ]),
  );
}

function callCounts({ workloads }: ChaosReport): [calls: number, failed: number] {
  const failed = workloads.reduce((sum, { refused, unknown }) => sum + refused + unknown, 0);
  return [workloads.reduce((sum, { answered }) => sum + answered, failed), failed];
}

/** A title that begins with `>` marks a numeric column. */
function tableOf(titles: readonly string[], rows: ReportTable['rows']): ReportTable {
  const columns = titles.map((title) => {
    return { title: title.replace('>', ''), align: title[0] === '>' ? 'right' : 'left' } as const;
  });
  return { columns, rows };
}
