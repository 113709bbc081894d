/**
 * `npm run bench:manual`: runs the sections of the suite `manual`, and writes the results, the
 * tables and the chart after each one. A section that fails keeps its earlier figures.
 */
import { messageOf, ThemisError } from '../../src/runtime/base/index.js';
import { packageFolder } from '../../src/runtime/io/index.js';
import { chosenOf } from '../harness/index.js';
import { parseBenchArguments, renderReport, runBench } from '../main.js';
import { planOf } from '../options.js';
import { readResults, writeFiles } from './pages.js';
import { resultOf } from './results.js';
import { type SectionName, sectionNames } from './sections.js';

const { options } = parseBenchArguments(['manual', ...process.argv.slice(2)]);
const { rounds, durationMs, quick, workloads } = planOf(options);
const method = `${rounds}, in windows of ${durationMs / 1000} s`;
const interrupted = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => interrupted.abort());

async function measure(section: SectionName): Promise<void> {
  const { signal } = interrupted;
  const report = await runBench({ ...options, workload: [section], signal, progress: console.log });
  console.log(renderReport(report));
  if (report.verdicts.length > 0) throw new ThemisError('THEMIS_TASK_FAILED', 'See above.');
  const result = resultOf(section, report, method);
  if (!quick) writeFiles(packageFolder, { ...readResults(packageFolder), [section]: result });
}

const failed: string[] = [];
for (const section of chosenOf(sectionNames, workloads)) {
  const beganMs = performance.now();
  try {
    interrupted.signal.throwIfAborted();
    await measure(section);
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
