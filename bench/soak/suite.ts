/** Suite `soak`: shows whether memory, disk and latency stay level under a long, steady load. */
import {
  emptyResult,
  entryUrl,
  figure,
  type Row,
  rowsOf,
  runIsolated,
  type SuiteResult,
  sampleOfTimes,
  withDiskPeak,
} from '../harness/index.ts';
import {
  checkRoom,
  isLoaded,
  loadStore,
  locateStore,
  recordBytes,
  type StoreOptions,
} from '../size/index.ts';
import { judgeIntervals, thirds } from './intervals.ts';
import type { Soaked, SoakRun } from './run.ts';

export interface SoakSuiteOptions extends StoreOptions {
  readonly soakMs: number;
  readonly soakRate: number;
  readonly logFile: string;
}

export async function runSoakSuite(options: SoakSuiteOptions): Promise<SuiteResult> {
  const { records, soakMs: durationMs, soakRate: perSecond, logFile, progress } = options;
  const store = locateStore(options, 'themis');
  checkRoom(options, [store]);
  if (!isLoaded(store)) {
    progress(`soak: loads ${records} records`);
    await loadStore(store, progress);
  }
  progress(`soak: runs on ${store.folder}, and appends to ${logFile}`);
  const request: SoakRun = { store, durationMs, perSecond, logFile };
  const entry = entryUrl('../soak/child.ts');
  const running = runIsolated<Soaked>({ entry, request, progress, name: 'soak' });
  const { result, peakBytes } = await withDiskPeak(store.folder, running);
  const { intervals, puts, abandoned, otherCores } = result;
  const peakPerByte = peakBytes / (records * recordBytes);
  const parameters = { records, minutes: durationMs / 60_000, rate: perSecond };
  const sample = sampleOfTimes([], { operations: puts, elapsedMs: durationMs, otherCores });
  const rows = thirds(intervals).map((amounts, at): Row => {
    const samples = new Map([[at === 0 ? 'first third' : 'last third', [sample]]]);
    const [row] = rowsOf({ workload: 'soak', parameters, samples, durability: 'sync' });
    return { ...(row as Row), amounts: { ...amounts, peakPerByte } };
  });
  const notes = [
    `the watch delivered all ${puts} puts in order, and every get was checked`,
    `the disk's peak was ${figure(peakBytes / 1e6)} MB, ${figure(peakPerByte)} times the data`,
    `the intervals are in ${logFile}`,
    ...(abandoned === 0 ? [] : [`the store fell behind by ${abandoned} puts: lower --rate`]),
  ];
  return { ...emptyResult(), rows, notes, verdicts: judgeIntervals(intervals) };
}
