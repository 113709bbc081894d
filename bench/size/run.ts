/** The steps of the suite `size`. Each runs in a new process (child.ts). */
import { performance } from 'node:perf_hooks';
import { setTimeout } from 'node:timers/promises';
import { diskBytes, processIo, type Sample, Span, sampleOfTimes } from '../harness/index.ts';
import { Shuffle, stringKey } from '../kv/index.ts';
import { type EngineName, importEngine, type RecordPut } from './engines.ts';
import { checkRecord, makeRecord, type RecordSet, recordBytes } from './records.ts';

export interface SizedStore extends RecordSet {
  readonly engine: EngineName;
  /** An existing folder. */
  readonly folder: string;
}

/** A record that the store must have, in this version or a later one. */
export interface Acknowledged {
  readonly id: number;
  readonly version: number;
}

export type SizeStep = { readonly store: SizedStore } & (
  | { readonly kind: 'write'; readonly firstVersion: number; readonly passes: number }
  | { readonly kind: 'open'; readonly expected: Acknowledged }
  | { readonly kind: 'rest'; readonly ms: number }
  | { readonly kind: 'keep writing'; readonly version: number }
);

export interface Written {
  /** Operations are records; latencies are those of batches. */
  readonly sample: Sample;
  readonly writtenPerByte: number;
  readonly closeMs: number;
}

export interface Opened {
  readonly openMs: number;
  readonly readBytes: number;
}

const batchRecords = 1_000;
/** Enough for the backlog of a writer at its full rate. */
const batchesBeforeKill = 200;
const progressMs = 10_000;

/** Writes every record `passes` times, and closes the store at once. */
export async function writeAll(
  store: SizedStore,
  { firstVersion, passes }: { readonly firstVersion: number; readonly passes: number },
  progress: (line: string) => void,
): Promise<Written> {
  const open = await importEngine(store.engine);
  const before = processIo();
  const db = await open(store.folder);
  const total = store.records * passes;
  const batchesUs: number[] = [];
  const span = new Span();
  let [done, reportAt] = [0, performance.now() + progressMs];
  span.start();
  for (let version = firstVersion; version < firstVersion + passes; version++) {
    for (const puts of batches(store, version)) {
      const began = performance.now();
      await db.batch(puts);
      batchesUs.push((performance.now() - began) * 1000);
      done += puts.length;
      if (began < reportAt) continue;
      reportAt = began + progressMs;
      progress(`size: ${store.engine} has written ${Math.floor((100 * done) / total)} %`);
    }
  }
  const { elapsedMs, cpuMs, rssBytes, otherCores } = span.result();
  const closing = performance.now();
  await db.close();
  return {
    closeMs: performance.now() - closing,
    writtenPerByte: (processIo().writtenBytes - before.writtenBytes) / (total * recordBytes),
    sample: sampleOfTimes(batchesUs, {
      operations: total,
      elapsedMs,
      cpuUsPerOperation: (cpuMs * 1000) / total,
      rssMiB: rssBytes / 2 ** 20,
      otherCores,
    }),
  };
}

export async function openAndClose(store: SizedStore, expected: Acknowledged): Promise<Opened> {
  const { db, opened } = await timedOpen(store, expected);
  await db.close();
  return opened;
}

/** The disk space of an open store after `ms` without a call, for each byte of its data. */
export async function openAndRest(store: SizedStore, ms: number): Promise<Record<string, number>> {
  const open = await importEngine(store.engine);
  const db = await open(store.folder);
  await setTimeout(ms);
  const dataBytes = store.records * recordBytes;
  const restPerByte = diskBytes(store.folder) / dataBytes;
  const historyBytes = (await db.contents?.())?.historyBytes ?? 0;
  await db.close();
  return { restPerByte, historyPerByte: historyBytes / dataBytes };
}

/** Resolves while the writes go on, for the parent to kill this process. */
export async function openAndKeepWriting(
  store: SizedStore,
  version: number,
): Promise<{ opened: Opened; last: Acknowledged }> {
  const { db, opened } = await timedOpen(store, { id: store.records >> 1, version: 0 });
  let [count, id] = [0, 0];
  for (const puts of batches(store, version)) {
    await db.batch(puts);
    id = puts.at(-1)?.value.id ?? id;
    if (++count === batchesBeforeKill) break;
  }
  const writeForever = async (): Promise<void> => {
    for (let next = version + 1; ; next++) {
      for (const puts of batches(store, next)) await db.batch(puts);
    }
  };
  // The pause lets the next batch reach the store's threads.
  await Promise.race([writeForever(), setTimeout(5)]);
  return { opened, last: { id, version } };
}

async function timedOpen(store: SizedStore, { id, version }: Acknowledged) {
  const open = await importEngine(store.engine);
  const before = processIo();
  const began = performance.now();
  const db = await open(store.folder);
  const found = await db.get(stringKey(id));
  const openMs = performance.now() - began;
  const opened: Opened = { openMs, readBytes: processIo().readBytes - before.readBytes };
  checkRecord(store, found, id, version);
  return { db, opened };
}

/** Every record once; each version has an order of its own. */
function* batches(set: RecordSet, version: number): Generator<RecordPut[]> {
  const shuffle = new Shuffle(set.records, version);
  for (let at = 0; at < set.records; at += batchRecords) {
    yield Array.from({ length: Math.min(batchRecords, set.records - at) }, (_, i) => {
      const id = set.isSequential ? at + i : shuffle.at(at + i);
      return { type: 'put', key: stringKey(id), value: makeRecord(set, id, version) };
    });
  }
}
