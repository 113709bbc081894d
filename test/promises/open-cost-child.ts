/** Opens a store, prints the bytes that the open and one get have read, and loads more records. */
import { readFileSync } from 'node:fs';
import type { ThemisOptions } from '../../src/index.js';
import { keyAt, load, valueAt } from '../crash/large-state.js';
import { open } from '../fixtures/shipped.js';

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

/** By all threads, from the disk or from the system's cache. */
function bytesRead(): number {
  return Number(/^rchar: (\d+)$/m.exec(readFileSync('/proc/self/io', 'utf8'))?.[1]);
}

const { folder, options, from, to, end }: OpenCostJob = JSON.parse(process.argv[2] ?? '');
const before = bytesRead();
const db = await open(folder, options);
const hasLast = (await db.get(keyAt(from - 1))) === valueAt(from - 1);
console.log(JSON.stringify({ bytes: bytesRead() - before, hasLast } satisfies OpenCost));
await load(db, from, to);
if (end === 'kill') process.kill(process.pid, 'SIGKILL');
await db.close();
