/**
 * Suite `wal`: the log alone, against a C program that does the same group commit on the same
 * disk. Ratios are to the C program with a hand-off between threads, which is what the log has;
 * the one without is reported beside it as the bound that no two threads reach.
 */
import {
  emptyResult,
  inFolder,
  rowsOf,
  runInTurns,
  type Sample,
  type SuiteOptions,
  type SuiteResult,
  type Timing,
} from '../harness/index.ts';
import type { LogSync } from './contestant.ts';
import { driveLog } from './drive-log.ts';
import { compileGroupCommit, runGroupCommit } from './group-commit.ts';
import { themisLog } from './themis-log.ts';

export interface WalSuiteOptions extends SuiteOptions, Timing {
  readonly inFlight: readonly number[];
  readonly payloadBytes: readonly number[];
  /** How all contestants make a batch durable. */
  readonly sync: LogSync;
  readonly fileMiB: number;
  readonly withC: boolean;
}

const syncNames: Readonly<Record<LogSync, string>> = {
  direct: 'O_DIRECT|O_DSYNC',
  dsync: 'O_DSYNC',
  fdatasync: 'fdatasync',
};

export async function runWalSuite(given: WalSuiteOptions): Promise<SuiteResult> {
  // There the log syncs by a call in every mode, and the rows must name the mode that ran.
  const lacksFlags = process.platform === 'darwin' || process.platform === 'win32';
  const options: WalSuiteOptions = lacksFlags ? { ...given, sync: 'fdatasync' } : given;
  const result = emptyResult();
  const compiled = options.withC ? compileGroupCommit(options.folder) : null;
  if (compiled?.kind === 'compiled') result.versions['C'] = compiled.compiler;
  else if (compiled !== null) result.notes.push(compiled.reason);
  for (const payloadBytes of options.payloadBytes) {
    for (const inFlight of options.inFlight) {
      options.progress(`wal: ${inFlight} records of ${payloadBytes} bytes in flight`);
      const load = { ...options, inFlight, payloadBytes };
      const drive = async (folder: string): Promise<Sample> => {
        const log = await themisLog.open(folder, options.sync);
        return driveLog(log, load).finally(() => log.close());
      };
      const contestants = [{ name: themisLog.name, run: () => inFolder(options.folder, drive) }];
      if (compiled?.kind === 'compiled') {
        for (const mode of ['handoff', 'ideal'] as const) {
          const run = () => runGroupCommit(compiled.program, options.folder, { ...load, mode });
          contestants.push({ name: `C ${mode}`, run });
        }
      }
      result.rows.push(
        ...rowsOf({
          workload: 'append',
          parameters: { inflight: inFlight, bytes: payloadBytes },
          samples: await runInTurns(contestants, options),
          durability: syncNames[options.sync],
          bytesPerOperation: payloadBytes,
        }),
      );
    }
  }
  return result;
}
