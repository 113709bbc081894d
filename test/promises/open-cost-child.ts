/** Opens a store, prints the bytes that the open and one get have read, and loads more records. */
import { readdirSync, readFileSync } from 'node:fs';
import type { ThemisOptions } from '../../src/index.ts';
import { keyAt, load, valueAt } from '../crash/large-state.ts';
import { open } from '../fixtures/shipped.ts';

export interface OpenCostJob {
  readonly folder: string;
  readonly options: ThemisOptions;
  /** The store has the records before `from`, and gets those before `to`. */
  readonly from: number;
  readonly to: number;
  readonly end: 'close' | 'kill';
}

export interface OpenCost {
  readonly bytes: number;
  readonly hasLast: boolean;
}

function bytesReadBy(task: string): number {
  return Number(/^rchar: (\d+)$/m.exec(readFileSync(`${task}/io`, 'utf8'))?.[1]);
}

/** Null for a thread that has just ended. */
function nameOf(task: string): string | null {
  try {
    return readFileSync(`${task}/comm`, 'utf8').trim();
  } catch {
    return null;
  }
}

/**
 * From the disk or from the system's cache, by all threads but those that compact: the open does
 * not wait for them, and how much they read beside it depends on how busy the host is.
 */
function bytesRead(): number {
  const compacting = readdirSync('/proc/self/task')
    .map((id) => `/proc/self/task/${id}`)
    .filter((task) => nameOf(task) === 'themis-tables');
  return compacting.reduce((sum, task) => sum - bytesReadBy(task), bytesReadBy('/proc/self'));
}

const { folder, options, from, to, end }: OpenCostJob = JSON.parse(process.argv[2] ?? '');
const before = bytesRead();
// The audit, too, runs beside a slow open.
const db = await open(folder, { ...options, scrubBytesPerSecond: 1 << 20 });
const hasLast = (await db.get(keyAt(from - 1))) === valueAt(from - 1);
console.log(JSON.stringify({ bytes: bytesRead() - before, hasLast } satisfies OpenCost));
await load(db, from, to);
if (end === 'kill') process.kill(process.pid, 'SIGKILL');
await db.close();
