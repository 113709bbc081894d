/** One soak on a loaded store, in a process of its own (child.ts). */
import fs from 'node:fs';
import { performance } from 'node:perf_hooks';
import { setTimeout } from 'node:timers/promises';
import { open } from '../../src/index.ts';
import { assert, MiB, ThemisError } from '../../src/runtime/base/index.ts';
import { diskBytes, Histogram, openLoop, realPacer, Span } from '../harness/index.ts';
import { freshVersion, type JsonRecord, type SizedStore } from '../size/index.ts';
import { intervalLine, type SoakInterval } from './intervals.ts';
import { type SoakDatabase, Traffic } from './traffic.ts';
import { WatchCheck } from './watch-check.ts';

export interface SoakRun {
  readonly store: SizedStore;
  readonly durationMs: number;
  readonly perSecond: number;
  /** Receives a line of JSON for each interval. */
  readonly logFile: string;
}

export interface Soaked {
  readonly intervals: readonly SoakInterval[];
  /** Puts that the watch delivered: all that were made. */
  readonly puts: number;
  /** Puts that were due, and not acknowledged when the run ended. */
  readonly abandoned: number;
  readonly otherCores: number | null;
}

/** The sources of an interval's figures. */
interface Gauges {
  readonly db: SoakDatabase;
  readonly puts: Histogram;
  readonly gets: Histogram;
  readonly check: WatchCheck;
}

const minuteMs = 60_000;
const intervalsMin = 6;
const outstandingMax = 1_024;
/** The time that late puts, and then the watch, are given at the end. */
const graceMs = minuteMs;

export async function runSoak(run: SoakRun, progress: (line: string) => void): Promise<Soaked> {
  const { store, durationMs, perSecond } = run;
  const count = Math.max(intervalsMin, Math.round(durationMs / minuteMs));
  const db = await open<string, JsonRecord>(store.folder, { valueEncoding: 'json' });
  const options = { store, perSecond, firstVersion: freshVersion(), ttlMs: durationMs / count };
  const traffic = new Traffic(db, options);
  const watch = db.watch();
  await watch.started();
  const [puts, gets, span] = [new Histogram(), new Histogram(), new Span()];
  const check = new WatchCheck(options);
  const pace = { ratePerSecond: perSecond, warmupMs: 0, durationMs, outstandingMax, graceMs };
  const drive = (histogram: Histogram, span: Span, operation: (at: number) => Promise<void>) => {
    return openLoop({ ...pace, pacer: realPacer, histogram, span, operation });
  };
  const load = Promise.all([
    drive(puts, span, (sequence) => traffic.put(sequence)),
    drive(gets, new Span(), (sequence) => traffic.get(sequence)),
    recordIntervals(run, count, { db, puts, gets, check }, progress),
  ]);
  const follow = async (): Promise<never> => {
    for await (const { changes } of watch) for (const change of changes) check.receive(change);
    throw new ThemisError('THEMIS_ASSERTION', 'The watch ended before the soak.');
  };
  const following = follow();
  const [{ nextSequence, abandoned }, , intervals] = await Promise.race([load, following]);
  await Promise.race([untilDelivered(check, nextSequence), following]);
  await db.close();
  return { intervals, puts: nextSequence, abandoned, otherCores: span.result().otherCores };
}

async function recordIntervals(
  { store, durationMs, logFile }: SoakRun,
  count: number,
  { db, puts, gets, check }: Gauges,
  progress: (line: string) => void,
): Promise<SoakInterval[]> {
  const startMs = performance.now();
  const intervals: SoakInterval[] = [];
  for (let number = 1; number <= count; number++) {
    const endMs = (durationMs * number) / count;
    await setTimeout(Math.max(0, startMs + endMs - performance.now()));
    const { verdict: health, findings } = await db.health();
    const interval: SoakInterval = {
      minute: endMs / minuteMs,
      puts: puts.count,
      gets: gets.count,
      putP99Ms: puts.percentile(99) / 1e6,
      getP99Ms: gets.percentile(99) / 1e6,
      ...check.takeInterval(number < count),
      rssMiB: process.memoryUsage.rss() / MiB,
      diskMB: diskBytes(store.folder) / 1e6,
      health,
      findings,
    };
    puts.clear();
    gets.clear();
    intervals.push(interval);
    fs.appendFileSync(logFile, `${JSON.stringify(interval)}\n`);
    progress(intervalLine(interval));
  }
  return intervals;
}

async function untilDelivered(check: WatchCheck, puts: number): Promise<void> {
  const deadlineMs = performance.now() + graceMs;
  while (check.puts < puts) {
    assert(performance.now() < deadlineMs, 'the watch delivers the last puts');
    await setTimeout(10);
  }
}
