/** The report of the suite `size` for people: a column for each engine and phase. */
import { type BenchReport, figure, type Row, renderReport, renderTable } from '../harness/index.ts';

const figures: Readonly<Record<string, (row: Row) => number | null | undefined>> = {
  'records/s': ({ result }) => result.perSecond,
  'slowest batch ms': ({ result }) => result.maxUs / 1000,
  'written/byte': ({ amounts }) => amounts?.['writtenPerByte'],
  'disk/byte': ({ amounts }) => amounts?.['diskPerByte'],
  'disk at rest/byte': ({ amounts }) => amounts?.['restPerByte'],
  'history at rest/byte': ({ amounts }) => amounts?.['historyPerByte'],
  'peak disk/byte': ({ amounts }) => amounts?.['peakPerByte'],
  'close ms': ({ amounts }) => amounts?.['closeMs'],
  'open ms': ({ amounts }) => amounts?.['openMs'],
  'open MB read': ({ amounts }) => amounts?.['openMB'],
  'open after kill ms': ({ amounts }) => amounts?.['killedOpenMs'],
  'open after kill MB read': ({ amounts }) => amounts?.['killedOpenMB'],
  'cpu us/record': ({ result }) => result.cpuUsPerOperation,
  'cores of other programs': ({ result }) => result.otherCores,
};

export function renderSizeReport(report: BenchReport): string {
  const table = renderTable({
    columns: ['', ...report.rows.map(({ contestant, workload }) => `${contestant} ${workload}`)],
    rows: Object.entries(figures).map(([title, pick]) => {
      return [title, ...report.rows.map((row) => figure(pick(row)))];
    }),
  });
  return `${renderReport({ ...report, rows: [] })}\n${table.join('\n')}\n`;
}

/** One column as a line of progress. */
export function phaseLine(row: Row): string {
  const parts = Object.entries(figures).map(([title, pick]) => `${title} ${figure(pick(row))}`);
  return `size: ${row.contestant} ${row.workload}: ${parts.join(', ')}`;
}
