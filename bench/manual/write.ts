/**
 * `npm run bench:manual`: runs the sections of the suite `manual`, and writes the results, the
 * tables and the chart after each one. A section that fails keeps its earlier figures. With
 * `--from a.json,b.json` it measures nothing, and takes reports that `themis bench --json` wrote.
 */
import { messageOf, ThemisError } from '../../src/runtime/base/index.ts';
import { packageFolder } from '../../src/runtime/io/index.ts';
import { type BenchReport, median } from '../harness/index.ts';
import { parseBenchArguments, renderReport, runBench } from '../main.ts';
import { planOf } from '../options.ts';
import { filesOf, readResults, writeFiles } from './pages.ts';
import { resultOf } from './results.ts';
import { readSaved } from './saved.ts';
import { chooseSections, roundsOf, type SectionName, sourceOf } from './sections.ts';

const words = process.argv.slice(2);
const fromAt = words.indexOf('--from');
const savedFiles = fromAt < 0 ? null : (words.splice(fromAt, 2)[1] ?? '').split(',');
const { options } = parseBenchArguments(['manual', ...words]);
const plan = planOf(options);
const { rounds, quick, workloads } = plan;
const interrupted = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => interrupted.abort());

async function measure(section: SectionName): Promise<BenchReport> {
  const { signal } = interrupted;
  const report = await runBench({ ...options, workload: [section], signal, progress: console.log });
  const isFailed = report.verdicts.some(({ grade }) => grade === 'FAIL');
  console.log(renderReport({ ...report, suite: sourceOf(section).suite }));
  if (isFailed) throw new ThemisError('THEMIS_TASK_FAILED', 'See above.');
  return report;
}

function methodOf({ rows }: BenchReport, section: SectionName): string {
  const { suite } = sourceOf(section);
  if (suite === 'size' || suite === 'soak') return '1';
  if (section === 'lone') return `${rounds}, of ${rows[0]?.result.operations} calls`;
  if (suite === 'erasure' || suite === 'recovery') return `${rounds}`;
  if (suite !== 'defaults') return roundsOf(section, plan);
  // A saved report may have other rounds and windows than this command line.
  const seconds = median(rows.map(({ result }) => result.elapsedMs / 1000));
  return `${rows[0]?.perSecond.length}, in windows of ${Math.round(seconds * 20) / 20} s`;
}

async function store(section: SectionName): Promise<void> {
  const report = savedFiles === null ? await measure(section) : readSaved(section, savedFiles);
  const result = resultOf(section, report, methodOf(report, section));
  const results = { ...readResults(packageFolder), [section]: result };
  // A quick run shows that the pages can be made.
  (quick ? filesOf : writeFiles)(packageFolder, results);
}

const failed: string[] = [];
for (const section of chooseSections(workloads)) {
  const beganMs = performance.now();
  try {
    interrupted.signal.throwIfAborted();
    await store(section);
    console.log(`${section}: done after ${Math.round((performance.now() - beganMs) / 1000)} s\n`);
  } catch (error) {
    failed.push(section);
    console.error(`${section}: ${messageOf(error)}\n`);
  }
}
if (failed.length > 0) {
  console.error(`To repeat: npm run bench:manual -- --workload ${failed.join()}`);
  process.exitCode = 1;
}
