/** The options, the deadline and the exit codes that the commands for tests share. */
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { codeOf, messageOf } from '../../src/runtime/base/index.ts';
import { runPart } from './execute.ts';
import { holdDist } from './hold-dist.ts';
import type { Part, PartResult } from './part.ts';
import { exceptionsOf, outputOf, summaryOf, type Totals, totalLine } from './report.ts';
import { runParts } from './schedule.ts';

export const sharedOptions = {
  jobs: { type: 'string', default: String(Math.min(2, availableParallelism())) },
  minutes: { type: 'string' },
  timeout: { type: 'string' },
  teardown: { type: 'string', default: '60' },
  coverage: { type: 'string' },
} as const;

type SharedValues = { readonly [Name in keyof typeof sharedOptions]?: string | undefined };

/** Runs parts in their order and prints each result. Returns one for each part that was started. */
export type Runner = (parts: readonly Part[]) => Promise<PartResult[]>;

/** `--minutes` count from the start of this process. A signal moves the deadline to the present. */
export function runnerOf(values: SharedValues, onResult?: (result: PartResult) => void): Runner {
  const positive = (name: keyof SharedValues): number | null => {
    if (values[name] === undefined) return null;
    if (Number(values[name]) > 0) return Number(values[name]);
    throw new RangeError(`--${name} needs a number above 0`);
  };
  const jobs = Math.ceil(positive('jobs') ?? 1);
  const endSeconds = (positive('minutes') ?? Number.POSITIVE_INFINITY) * 60;
  const stop = new AbortController();
  const settings = {
    timeoutSeconds: positive('timeout'),
    teardownSeconds: positive('teardown') ?? Number.POSITIVE_INFINITY,
    coverage: values.coverage === undefined ? null : resolve(values.coverage),
    stop: stop.signal,
  };
  const secondsLeft = (): number => (stop.signal.aborted ? 0 : endSeconds - process.uptime());
  const run = async (part: Part, othersDone: Promise<unknown> | null): Promise<PartResult> => {
    const result = await runPart(part, settings, othersDone);
    console.log(summaryOf(result));
    if (result.verdict === 'failed') console.log(outputOf(result));
    onResult?.(result);
    return result;
  };
  return async (parts) => {
    if (Number.isFinite(endSeconds)) setTimeout(() => stop.abort(), secondsLeft() * 1000).unref();
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      process.on(signal, () => {
        process.exitCode = 1;
        stop.abort();
      });
    }
    const results = await runParts(parts, { jobs, secondsLeft, run });
    for (const line of exceptionsOf(results)) console.log(line);
    return results;
  };
}

/**
 * Ends the output with the totals that `command` returns, unless they are null.
 * Exit code 0: at least one test ran and none failed. 1: otherwise. 2: a wrong option or name.
 */
export async function runCommand(command: () => Promise<Totals | null>): Promise<void> {
  holdDist();
  try {
    const totals = await command();
    if (totals === null) return;
    if (totals.passed + totals.failed === 0) console.log('No test ran.');
    console.log(totalLine(totals));
    if (totals.failed > 0 || totals.passed === 0) process.exitCode = 1;
  } catch (error) {
    if (!(error instanceof RangeError) && !codeOf(error)?.startsWith('ERR_PARSE_ARGS')) throw error;
    console.error(messageOf(error));
    process.exitCode = 2;
  }
}
