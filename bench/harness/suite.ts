/** The options, the result and the steps that all suites share. */
import fs from 'node:fs';
import path from 'node:path';
import { ThemisError } from '../../src/runtime/base/index.ts';
import type { Row, Verdict } from './report.ts';

/** The window of one measurement, and the seed of its keys and values. */
export interface Timing {
  readonly warmupMs: number;
  readonly durationMs: number;
  readonly seed: number;
}

export interface SuiteOptions {
  /** An existing folder; the caller removes it. */
  readonly folder: string;
  /** Empty takes the suite's default. */
  readonly workloads: readonly string[];
  readonly rounds: number;
  readonly progress: (line: string) => void;
}

export interface SuiteResult {
  readonly rows: Row[];
  readonly verdicts: Verdict[];
  readonly notes: string[];
  readonly versions: Record<string, string>;
}

export function emptyResult(): SuiteResult {
  return { rows: [], verdicts: [], notes: [], versions: {} };
}

/** Only these fields, since a request for another process must be plain data. */
export function timingOf({ warmupMs, durationMs, seed }: Timing): Timing {
  return { warmupMs, durationMs, seed };
}

/** The asked names in the order of `all`; THEMIS_USAGE for one that is not among them. */
export function chosenOf<Name extends string>(
  all: readonly Name[],
  asked: readonly string[],
  byDefault = all,
): readonly Name[] {
  const unknown = asked.find((name) => !all.includes(name as Name));
  if (unknown !== undefined) {
    const message = `No workload is called ${unknown}; choose among ${all.join(', ')}`;
    throw new ThemisError('THEMIS_USAGE', message);
  }
  return asked.length === 0 ? byDefault : all.filter((name) => asked.includes(name));
}

/** Runs `work` in a new folder inside `parent`, and removes that folder. */
export async function inFolder<T>(parent: string, work: (folder: string) => Promise<T>) {
  const folder = fs.mkdtempSync(path.join(parent, 'themis-bench-'));
  try {
    return await work(folder);
  } finally {
    fs.rmSync(folder, { recursive: true, force: true });
  }
}
