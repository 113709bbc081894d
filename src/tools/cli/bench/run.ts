/**
 * themis bench [suite]: delegates to the benchmarks, which are not part of the engine and parse
 * their own flags. The flags given here are passed on as arguments.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { codeOf, ThemisError, usageError } from '../../../runtime/base/index.ts';
import { packageFolder } from '../../../runtime/io/index.ts';
import type { CliContext } from '../common/command.ts';
import { type ExitCode, exitCodes } from '../common/exit-codes.ts';
import { settingWords } from '../common/settings.ts';
import { type OverviewRow, overviewText } from './overview-text.ts';

/** The part of the benchmarks that is used here. */
interface Benchmarks {
  parseBenchArguments(words: readonly string[]): { readonly options: object };
  runBench(options: object): Promise<BenchReport>;
  renderReport(report: BenchReport): string;
}

interface BenchReport {
  readonly suite: string;
  readonly notes: readonly string[];
  readonly rows: readonly OverviewRow[];
  readonly verdicts: readonly { readonly grade: string }[];
}

const entry = pathToFileURL(join(packageFolder, 'dist', 'bundle', 'bench', 'main.cjs'));

export async function run(context: CliContext): Promise<ExitCode> {
  const { parseBenchArguments, runBench, renderReport } = await load();
  const { terminal } = context;
  const { options } = parseBenchArguments(benchWords(context));
  const report = await runBench({
    ...options,
    signal: context.signal,
    progress: (line: string) => terminal.note(`${line}\n`),
  });
  if (context.isJson) await terminal.write(`${JSON.stringify(report, null, 2)}\n`);
  else if (report.suite !== 'overview') await terminal.write(renderReport(report));
  else {
    for (const note of report.notes) terminal.note(`note: ${note}\n`);
    await terminal.write(overviewText(report.rows, terminal.style));
  }
  const isFailed = report.verdicts.some(({ grade }) => grade === 'FAIL');
  return isFailed ? exitCodes.unhealthy : exitCodes.ok;
}

/** The suite and the given flags, as arguments for the benchmarks' own command line. */
export function benchWords(context: Pick<CliContext, 'command' | 'settings' | 'words'>): string[] {
  const { command, settings } = context;
  const words = [context.words[0] ?? 'overview'];
  const dir = settings.text('dir');
  if (dir !== null) words.push('--dir', dir);
  return [...words, ...settingWords(settings, command.flags)];
}

async function load(): Promise<Benchmarks> {
  const loaded: object = await import(entry.href).catch((error: unknown) => {
    if (codeOf(error) !== 'ERR_MODULE_NOT_FOUND') throw error;
    const advice = 'clone the repository and run npm ci there';
    throw usageError(`the benchmarks are not installed; ${advice}`, error);
  });
  const names = ['parseBenchArguments', 'runBench', 'renderReport'];
  if (names.every((name) => typeof Reflect.get(loaded, name) === 'function')) {
    return loaded as Benchmarks;
  }
  throw new ThemisError('THEMIS_ASSERTION', `${entry.pathname} lacks one of ${names.join(', ')}`);
}
