/** Suite `size`: the cost of gigabytes to load, to keep on disk and to open. */
import { createRequire } from 'node:module';
import path from 'node:path';
import { ThemisError } from '../../src/runtime/base/index.ts';
import { packageFolder, packageVersion } from '../../src/runtime/io/index.ts';
import {
  diskBytes,
  emptyResult,
  type Row,
  rowsOf,
  type SuiteResult,
  sampleOfRate,
} from '../harness/index.ts';
import { type EngineName, engineReplicas } from './engines.ts';
import { freshVersion, recordBytes } from './records.ts';
import { phaseLine } from './report-text.ts';
import type { Acknowledged, Opened, SizedStore } from './run.ts';
import {
  checkRoom,
  isLoaded,
  loadStore,
  locateStore,
  removeStore,
  type StoreOptions,
  startProcess,
  writeStore,
} from './stores.ts';

export interface SizeSuiteOptions extends StoreOptions {
  readonly engines: readonly string[];
  readonly overwrites: number;
}

/** A loaded store rests two minutes for each gigabyte, and no longer than that. */
const restMsMax = 120_000;
/** classic-level only finishes its compactions. */
const peerRestMsMax = 15_000;
const restMsPerRecord = restMsMax / 1e6;

type Phase = Awaited<ReturnType<typeof writeStore>>;

export async function runSizeSuite(options: SizeSuiteOptions): Promise<SuiteResult> {
  const result = emptyResult();
  const { overwrites, progress } = options;
  const stores = options.engines.map((name) => locateStore(options, checkedEngine(name)));
  checkRoom(options, stores);
  for (const store of stores) {
    result.versions[store.engine] = engineVersion(store.engine);
    const finish = async (workload: string, phase: Phase | null): Promise<void> => {
      const diskPerByte = diskBytes(store.folder) / (store.records * recordBytes);
      const rested = workload === 'load' ? await measureRest(store, progress) : {};
      const amounts = { diskPerByte, ...rested, ...(await measureOpens(store, progress)) };
      const row = phaseRow(workload, store, phase, amounts);
      // A later engine may fail, or be interrupted.
      progress(phaseLine(row));
      result.rows.push(row);
    };
    progress(`size: ${store.engine}, ${store.records} records`);
    if (!isLoaded(store)) await finish('load', await loadStore(store, progress));
    else if (overwrites === 0) await finish('kept', null);
    if (overwrites > 0) {
      const versions = { firstVersion: 1, passes: overwrites };
      await finish('overwrite', await writeStore(store, versions, progress));
    }
    if (options.keptIn === null) removeStore(store);
    else result.notes.push(`kept ${store.folder}`);
  }
  return result;
}

function measureRest(store: SizedStore, progress: (line: string) => void) {
  const msMax = store.engine === 'classic-level' ? peerRestMsMax : restMsMax;
  const ms = Math.min(msMax, store.records * restMsPerRecord);
  const step = { kind: 'rest', store, ms } as const;
  return startProcess(store, progress).ask<Record<string, number>>(step, true);
}

/** An open after a close, then one after a kill. The store is closed afterwards. */
async function measureOpens(store: SizedStore, progress: (line: string) => void) {
  const writer = startProcess(store, progress);
  const version = freshVersion();
  const { opened, last } = await writer
    .ask<{ opened: Opened; last: Acknowledged }>({ kind: 'keep writing', store, version })
    .finally(() => writer.kill());
  const step = { kind: 'open', store, expected: last } as const;
  const killed = await startProcess(store, progress).ask<Opened>(step, true);
  return {
    openMs: opened.openMs,
    openMB: opened.readBytes / 1e6,
    killedOpenMs: killed.openMs,
    killedOpenMB: killed.readBytes / 1e6,
  };
}

function phaseRow(
  workload: string,
  { engine, records }: SizedStore,
  phase: Phase | null,
  opens: Readonly<Record<string, number>>,
): Row {
  const samples = new Map([[engine, [phase?.result.sample ?? sampleOfRate(Number.NaN)]]]);
  const [row] = rowsOf({ workload, parameters: { records }, samples, durability: 'sync' });
  const writes = phase && {
    writtenPerByte: phase.result.writtenPerByte,
    peakPerByte: phase.peakBytes / (records * recordBytes),
    closeMs: phase.result.closeMs,
  };
  return { ...(row as Row), bytesPerOperation: recordBytes, amounts: { ...writes, ...opens } };
}

function checkedEngine(name: string): EngineName {
  if (Object.hasOwn(engineReplicas, name)) return name as EngineName;
  const known = Object.keys(engineReplicas).join(', ');
  throw new ThemisError('THEMIS_USAGE', `No engine is called ${name}; choose among ${known}`);
}

function engineVersion(engine: EngineName): string {
  if (engine !== 'classic-level') return packageVersion();
  const load = createRequire(path.join(packageFolder, 'package.json'));
  return (load('classic-level/package.json') as { version: string }).version;
}
