/**
 * Suite `recovery`: how long a restart takes, from the start of the open to the first read and the
 * first write served, each in a process of its own on a copy of one folder. The folder was filled
 * by a process that ended without closing, and no snapshot was taken: all entries lie in the log.
 * Its files are in the cache of the system; the start of the process itself is not counted.
 *
 * `log` is the store with its log of entries, `cluster` three replicas in one process, which take
 * snapshots on their way.
 * Each is restarted with the applied state as the kill left it, and with the state lost, when
 * everything is read from the log.
 */
import fs from 'node:fs';
import path from 'node:path';
import { MiB } from '../../src/runtime/base/index.ts';
import {
  type Contestant,
  chosenOf,
  emptyResult,
  entryUrl,
  inFolder,
  median,
  rowsOf,
  runInTurns,
  runIsolated,
  type Sample,
  type SuiteOptions,
  type SuiteResult,
  sampleOfTimes,
} from '../harness/index.ts';
import { type ClusterRestart, type ClusterRun, directoryRecords } from './cluster-run.ts';
import type { FillRun, RecoveryKind, Restart, RestartRun } from './run.ts';

export interface RecoverySuiteOptions extends SuiteOptions {
  readonly entries: number;
  readonly valueBytes: number;
  /** Leaves out the restarts without a state. */
  readonly isKilledOnly?: boolean;
}

const workloadNames = ['log', 'cluster', 'metadata', 'transactions'] as const;

export async function runRecoverySuite(options: RecoverySuiteOptions): Promise<SuiteResult> {
  const result = emptyResult();
  for (const what of chosenOf(workloadNames, options.workloads)) {
    const { rows, notes } = await inFolder(options.folder, (folder) => {
      const isFilled = what === 'log' || what === 'cluster';
      return isFilled ? measure(what, folder, options) : measureHeld(what, folder, options);
    });
    result.rows.push(...rows);
    result.notes.push(...notes);
  }
  return result;
}

async function measure(what: RecoveryKind, folder: string, options: RecoverySuiteOptions) {
  const { entries, valueBytes, progress } = options;
  const filled = path.join(folder, 'filled');
  fs.mkdirSync(filled, { recursive: true });
  progress(`recovery: ${what}, writing ${entries} entries of ${valueBytes} bytes`);
  await runOne({ kind: 'fill', what, folder: filled, entries, valueBytes }, progress);
  const conditions = options.isKilledOnly === true ? ['killed'] : ['killed', 'state lost'];
  const restarts = new Map<string, Restart[]>(conditions.map((name) => [name, []]));
  const contestants = conditions.map((name): Contestant<Sample> => {
    return {
      name,
      run: async () => {
        const copy = path.join(folder, 'copy');
        copySynced(filled, copy);
        if (name === 'state lost') {
          for (const state of statesIn(copy)) fs.rmSync(state, { recursive: true });
        }
        try {
          const run = { kind: 'restart', what, folder: copy, entries, valueBytes } as const;
          const restart = (await runOne(run, progress)) as Restart;
          restarts.get(name)?.push(restart);
          return sampleOf(restart, entries);
        } finally {
          fs.rmSync(copy, { recursive: true, force: true });
        }
      },
    };
  });
  const samples = await runInTurns(contestants, { rounds: options.rounds });
  const parameters = { entries, bytes: valueBytes };
  const rows = rowsOf({ workload: what, parameters, samples, durability: 'sync per group' });
  return { rows, notes: conditions.map((name) => noteOf(what, name, restarts.get(name) ?? [])) };
}

/** A cluster with a full directory, or with an open transaction for every ten entries. */
async function measureHeld(
  what: ClusterRun['what'],
  folder: string,
  { valueBytes, progress, ...options }: RecoverySuiteOptions,
) {
  const entries = what === 'metadata' ? directoryRecords : Math.ceil(options.entries / 10);
  const [filled, copy] = [path.join(folder, 'filled'), path.join(folder, 'copy')];
  fs.mkdirSync(filled, { recursive: true });
  progress(`recovery: ${what}, writing ${entries} of them`);
  await runOne({ kind: 'fill', what, folder: filled, entries, valueBytes }, progress);
  const opens: number[] = [];
  const run = async (): Promise<Sample> => {
    fs.rmSync(copy, { recursive: true, force: true });
    copySynced(filled, copy);
    const request = { kind: 'restart', what, folder: copy, entries, valueBytes } as const;
    const restart = (await runOne(request, progress)) as ClusterRestart;
    opens.push(restart.openedMs);
    return sampleOf(restart, entries);
  };
  const samples = await runInTurns([{ name: 'killed', run }], options);
  const parameters = { entries, bytes: valueBytes };
  return {
    rows: rowsOf({ workload: what, parameters, samples, durability: 'sync per group' }),
    notes: [`${what}, killed: opened after ${Math.round(median(opens))} ms`],
  };
}

/** The log of a killed process is on the disk; a restart must not wait for that of a copy. */
function copySynced(from: string, to: string): void {
  fs.cpSync(from, to, { recursive: true });
  for (const entry of fs.readdirSync(to, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const descriptor = fs.openSync(path.join(entry.parentPath, entry.name), 'r+');
    fs.fsyncSync(descriptor);
    fs.closeSync(descriptor);
  }
}

/** The folders of applied states: of the store, or of every replica. */
function statesIn(folder: string): string[] {
  return fs
    .readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => path.basename(name) === 'state')
    .map((name) => path.join(folder, name));
}

function runOne(
  request: FillRun | RestartRun | ClusterRun,
  progress: (line: string) => void,
): Promise<unknown> {
  return runIsolated({
    entry: entryUrl('../recovery/child.ts'),
    request,
    progress,
    name: `recovery ${request.kind} ${request.what}`,
  });
}

/** One restart as a sample: entries recovered for each second until the first write was served. */
function sampleOf({ writtenMs, rssMiB, cpuMs }: ClusterRestart, entries: number): Sample {
  const cpuUsPerOperation = (cpuMs * 1000) / entries;
  return sampleOfTimes([writtenMs * 1000], { operations: entries, cpuUsPerOperation, rssMiB });
}

function noteOf(what: RecoveryKind, name: string, restarts: readonly Restart[]): string {
  const of = (pick: (restart: Restart) => number): number => {
    return Math.round(median(restarts.map(pick)));
  };
  const megabytes = of(({ logBytes }) => logBytes) / MiB;
  const records = of(({ logRecords }) => logRecords);
  const rate = records / of(({ openedMs }) => openedMs);
  return (
    `${what}, ${name}: opened after ${of(({ openedMs }) => openedMs)} ms, first read after ` +
    `${of(({ readMs }) => readMs)} ms, first write after ${of(({ writtenMs }) => writtenMs)} ms; ` +
    `${records} records of the log in ${megabytes.toFixed(0)} MiB, ` +
    `${of(({ replayedRecords }) => replayedRecords)} not applied, ` +
    `${Math.round(rate * 1000)} records a second`
  );
}
