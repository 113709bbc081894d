/** Takes a section of the manual from saved reports, so that no long run has to be repeated. */
import { must, ThemisError } from '../../src/runtime/base/index.ts';
import { type BenchReport, readReport } from '../harness/index.ts';
import { type SectionName, sourceOf } from './sections.ts';

/** The rows of the section's suite and size in these files, with the environment of the first. */
export function readSaved(section: SectionName, files: readonly string[]): BenchReport {
  const { suite, records } = sourceOf(section);
  const reports = files.map(readReport).flatMap((report) => {
    const rows = report.rows.filter((row) => !records || row.parameters['records'] === records);
    const isQuick = report.notes.some((note) => note.startsWith('quick run'));
    return report.suite === suite && rows.length > 0 && !isQuick ? { ...report, rows } : [];
  });
  if (reports.length === 0) {
    const size = records === undefined ? '' : ` with ${records} records`;
    throw new ThemisError('THEMIS_USAGE', `No file has a full run of the suite ${suite}${size}.`);
  }
  return {
    ...must(reports[0], 'a report'),
    versions: Object.assign({}, ...reports.map(({ versions }) => versions)),
    rows: reports.flatMap(({ rows }) => rows),
  };
}
