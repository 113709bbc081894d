/** The suite's report within 80 columns. */
import { type BenchReport, figure, renderEnvironment, renderTable } from '../harness/index.ts';

export function renderClusterReport({ environment, notes, rows }: BenchReport): string {
  const calls = renderTable({
    columns: ['', 'at once', 'through', 'calls/s', '±%', 'p50 ms', 'p99 ms', 'cpu us', 'first/it'],
    rows: rows.map(({ workload, contestant, parameters, result, spread, subjectRatio }) => [
      workload,
      String(parameters['inFlight'] ?? '-'),
      contestant,
      figure(result.perSecond),
      (spread * 50).toFixed(0),
      figure(result.p50Us / 1000),
      figure(result.p99Us / 1000),
      figure(result.cpuUsPerOperation),
      figure(subjectRatio),
    ]),
  });
  const head = [...renderEnvironment(environment), ...notes.map((note) => `note: ${note}`)];
  return ['bench cluster', ...head, '', ...calls, ''].join('\n');
}
