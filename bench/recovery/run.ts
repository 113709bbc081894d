/**
 * Filling a folder whose process then ends without closing it, and one restart on a copy of it, as
 * functions of plain data: the same whether called here or in a process of its own (child.ts).
 */
import { performance } from 'node:perf_hooks';
import { openAnyStore } from '../../src/api/database/open-any-store.ts';
import { ThemisError } from '../../src/runtime/base/index.ts';
import { validateOptions } from '../../src/runtime/config/index.ts';
import type { PublicStore } from '../../src/store/contract/public-store.ts';

export type RecoveryKind = 'log' | 'cluster';

export interface FillRun {
  readonly kind: 'fill';
  readonly what: RecoveryKind;
  readonly folder: string;
  readonly entries: number;
  readonly valueBytes: number;
}

export interface RestartRun {
  readonly kind: 'restart';
  readonly what: RecoveryKind;
  readonly folder: string;
  readonly entries: number;
  readonly valueBytes: number;
}

/** Milliseconds since the open began, and the amount that recovery read. */
export interface Restart {
  readonly openedMs: number;
  readonly readMs: number;
  readonly writtenMs: number;
  readonly logRecords: number;
  readonly logBytes: number;
  readonly replayedRecords: number;
  readonly rssMiB: number;
  readonly cpuMs: number;
}

/** Writes under way at once while a folder is filled. */
const inFlight = 1_024;

/** The measured operations, over an open store. */
interface Subject {
  readonly store: PublicStore;
  write(number: number, value: Uint8Array): Promise<unknown>;
  read(number: number): Promise<Uint8Array | undefined>;
}

/** The store stays open, so that the next start is a restart after a kill. */
export async function fill(run: FillRun, progress: (line: string) => void): Promise<void> {
  const subject = await openSubject(run);
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < run.entries) {
      const number = next++;
      await subject.write(number, bytesOf(number, run.valueBytes));
      if (number % 250_000 === 249_999) progress(`recovery: ${number + 1} entries written`);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, worker));
}

export async function restart(run: RestartRun): Promise<Restart> {
  const cpu = process.cpuUsage();
  const began = performance.now();
  const since = (): number => performance.now() - began;
  const subject = await openSubject(run);
  const openedMs = since();
  const number = Math.floor(run.entries / 2);
  const value = await subject.read(number);
  const readMs = since();
  await subject.write(run.entries, bytesOf(run.entries, run.valueBytes));
  const writtenMs = since();
  const { user, system } = process.cpuUsage(cpu);
  const expected = bytesOf(number, run.valueBytes);
  if (value === undefined || Buffer.compare(value, expected) !== 0) {
    throw new ThemisError('THEMIS_ASSERTION', `Entry ${number} is not what was written.`);
  }
  const { logRecords, logBytes, replayedRecords } = (await subject.store.status()).recovery;
  const rssMiB = process.memoryUsage().rss / 2 ** 20;
  const recovered = { logRecords, logBytes, replayedRecords };
  await subject.store.close();
  return { openedMs, readMs, writtenMs, ...recovered, rssMiB, cpuMs: (user + system) / 1000 };
}

async function openSubject({ what, folder }: FillRun | RestartRun): Promise<Subject> {
  const options = what === 'cluster' ? { replicas: 3 } : {};
  const store = await openAnyStore(validateOptions(folder, options));
  return {
    store,
    write: (number, value) => store.put(keyOf(number), value),
    read: (number) => store.get(keyOf(number)),
  };
}

function keyOf(number: number): Uint8Array {
  return Buffer.from(`${number}`.padStart(16, '0'));
}

/** The value of an entry: no two are equal. */
function bytesOf(number: number, bytes: number): Uint8Array {
  const value = Buffer.alloc(bytes, 0x5a);
  value.write(`${number}:`);
  return value;
}
