/**
 * The test runner behind `npm test`.
 *
 *   node dist/test/run.js [--filter text] [--jobs n] [--timeout seconds] [--teardown seconds]
 *                         [--root folder] [--long]
 *
 * Every `*.test.js` below the root runs in a process of its own, two at a time, the ones that
 * took longest last time first. The last line of the output is the verdict and nothing else.
 *
 * Files with a line `// long: <why>` run only with `--long`, which runs no others.
 *
 * Most tests wait a part of their time, for timers, processes and the disk. With more than one job,
 * one more lane uses that time for the files whose time is virtual, at the lowest priority. The
 * other lanes take those that are left when they have nothing else.
 *
 * A file that fails has failed, unless it has a line `// real-time: <cause>`: beside other tests a
 * machine can be too busy for elections and deadlines. Such a file runs once more, alone, when the
 * others are done, and that run decides. If it passes then, it is named as unsteady, with its cause
 * and its first output. If more than three such files failed, none runs again.
 *
 * Exit code 0: at least one test ran and none failed. 1: otherwise. 2: unknown option.
 */
import { availableParallelism } from 'node:os';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { codeOf } from '../src/runtime/base/index.js';
import { findTestFiles, type TestFile } from './runner/discover.js';
import { type FileResult, killRunning, type RunLimits, runTestFile } from './runner/execute.js';
import { isFailing, outputOf, summaryOf, type Totals, totalLine } from './runner/report.js';
import { loadTimes, longestFirst, saveTimes } from './runner/times.js';

interface Options {
  readonly root: string;
  readonly filter: string;
  readonly isLong: boolean;
  readonly jobs: number;
  readonly limits: RunLimits;
}

function readOptions(): Options {
  const here = dirname(fileURLToPath(import.meta.url));
  const { values } = parseArgs({
    options: {
      filter: { type: 'string', default: '' },
      long: { type: 'boolean', default: false },
      jobs: { type: 'string', default: String(Math.min(2, availableParallelism())) },
      timeout: { type: 'string', default: '360' },
      teardown: { type: 'string', default: '60' },
      root: { type: 'string', default: here },
    },
  });
  const jobs = Number(values.jobs);
  const limits = {
    timeoutMs: Number(values.timeout) * 1000,
    teardownMs: Number(values.teardown) * 1000,
  };
  if (!Number.isInteger(jobs) || jobs < 1) throw new RangeError('--jobs needs a number from 1');
  if (!(limits.timeoutMs > 0 && limits.teardownMs > 0)) {
    throw new RangeError('--timeout and --teardown need a number of seconds');
  }
  return { root: values.root, filter: values.filter, isLong: values.long, jobs, limits };
}

/** A busy machine does not explain more failures than these. */
const secondRunsMax = 3;

/** Files that only compute, on clocks of their own, so that no deadline passes while they wait. */
const virtualTime =
  /^(simulation\/|protocols\/consensus\/|runtime\/kernel\/coder|storage\/blob\/blob-crash|crash\/(engine|device|repair|wal)-)/;

async function runAll(options: Options): Promise<Totals> {
  const times = loadTimes();
  const files = findTestFiles(options.root).filter(({ name, isLong }) => {
    return name.includes(options.filter) && isLong === options.isLong;
  });
  const ordered = longestFirst(files, times);
  const simulations = ordered.filter(
    (file) => file.realTime === null && virtualTime.test(file.name),
  );
  const others = ordered.filter((file) => !simulations.includes(file));
  const totals = { passed: 0, failed: 0, skipped: 0 };
  const failing: FileResult[] = [];
  const run = async (file: TestFile, isBackground = false): Promise<FileResult> => {
    const result = await runTestFile(file, options.limits, isBackground);
    times.set(file.name, result.durationMs);
    console.log(summaryOf(result));
    if (isFailing(result)) console.log(outputOf(result));
    return result;
  };
  const count = ({ counts }: FileResult): void => {
    totals.passed += counts.passed;
    totals.failed += counts.failed;
    totals.skipped += counts.skipped;
    for (const reason of counts.skips) console.log(reason);
  };
  const lane = async (isBackground: boolean): Promise<void> => {
    const next = () => (isBackground ? undefined : others.shift()) ?? simulations.shift();
    for (let file = next(); file !== undefined; file = next()) {
      const result = await run(file, isBackground);
      if (isFailing(result) && file.realTime !== null) failing.push(result);
      else count(result);
    }
  };
  const lanes = Array.from({ length: options.jobs }, () => lane(false));
  await Promise.all(options.jobs > 1 ? [...lanes, lane(true)] : lanes);
  const isDecided = failing.length > secondRunsMax;
  for (const result of failing) count(isDecided ? result : await runAgain(result, run));
  saveTimes(times);
  return totals;
}

async function runAgain(
  { file }: FileResult,
  run: (file: TestFile) => Promise<FileResult>,
): Promise<FileResult> {
  console.log(`again, alone: ${file.name}`);
  const result = await run(file);
  if (!isFailing(result)) console.log(`unsteady: ${file.name} (real time: ${file.realTime})`);
  return result;
}

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.once(signal, () => {
    killRunning();
    process.exit(1);
  });
}

try {
  const totals = await runAll(readOptions());
  if (totals.passed + totals.failed === 0) console.log('No test ran.');
  console.log(totalLine(totals));
  process.exitCode = totals.failed > 0 || totals.passed === 0 ? 1 : 0;
} catch (error) {
  if (!(error instanceof RangeError) && !codeOf(error)?.startsWith('ERR_PARSE_ARGS')) throw error;
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 2;
}
