/**
 * A workload whose remains can be checked without its history.
 *
 * Each worker writes one batch after the other. Batch `n` sets the worker's head to `n`, adds entry
 * `n` and deletes the entry that leaves the window. On a full disk a worker deletes all entries but
 * the newest, and goes on.
 *
 *   <worker>        n
 *   <worker>/<n>    `ledgerValue(n, bytes)`
 */

import type { ThemisOptions } from '../../src/index.ts';
import { MiB } from '../../src/runtime/base/index.ts';
import { seededRandom } from '../../src/runtime/io/index.ts';

export interface LedgerJob {
  readonly folder: string;
  readonly options: ThemisOptions;
  readonly workers: number;
  readonly valueBytes: number;
  /** Entries of a worker that are kept, unless the disk fills up. */
  readonly window: number;
  /**
   * When the process stops itself: `full-disk`, or a pattern of the files that the store begins.
   */
  readonly stopAt: string;
  /** Closes and reopens the store after so many batches of each worker; stops only in a close. */
  readonly closesAfter?: number;
  /** File that gets a line for each acknowledged change. Null: read, write once more, close. */
  readonly acknowledgements: string | null;
}

/** A worker's ledger has the entries from `oldest` to `head`, and no others. */
export interface WorkerLedger {
  readonly head: number;
  readonly oldest: number;
}

export const emptyLedger: WorkerLedger = { head: 0, oldest: 1 };

export interface LedgerFound {
  readonly workers: readonly WorkerLedger[];
  readonly verdict: string;
  readonly findings: readonly string[];
}

export function afterBatch({ head, oldest }: WorkerLedger, window: number): WorkerLedger {
  return { head: head + 1, oldest: Math.max(oldest, head + 2 - window) };
}

export function afterClearing({ head }: WorkerLedger): WorkerLedger {
  return { head, oldest: head };
}

/** Whether a ledger is as acknowledged, or one change further. */
export function isWhole(found: WorkerLedger, sure: WorkerLedger, window: number): boolean {
  return [sure, afterBatch(sure, window), afterClearing(sure)].some(
    ({ head, oldest }) => found.head === head && found.oldest === oldest,
  );
}

export function lineOf(worker: number, { head, oldest }: WorkerLedger): string {
  return `${worker} ${head} ${oldest}\n`;
}

/** The ledgers after all acknowledged changes. The last line may be cut. */
export function readLines(before: readonly WorkerLedger[], text: string): readonly WorkerLedger[] {
  const workers = [...before];
  for (const [, worker, head, oldest] of text.matchAll(/(\d+) (\d+) (\d+)\n/g)) {
    workers[Number(worker)] = { head: Number(head), oldest: Number(oldest) };
  }
  return workers;
}

const noise = Buffer.alloc(2 * MiB);
seededRandom(1).stream('noise').fill(noise);
/** Coprime to the number of offsets, so that neighbours differ everywhere. */
const stride = 4099;

/** The value of batch `n`, at most 1 MiB. */
export function ledgerValue(n: number, bytes: number): Buffer {
  const at = (n * stride) % MiB;
  return noise.subarray(at, at + bytes);
}
