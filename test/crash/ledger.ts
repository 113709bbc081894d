/**
 * A workload whose remains can be checked without its history.
 *
 * Each lane writes one batch after the other. Batch `n` sets the lane's head to `n`, adds entry `n`
 * and deletes the entry that leaves the window. On a full disk a lane deletes all entries but the
 * newest, and goes on.
 *
 *   <lane>        n
 *   <lane>/<n>    `ledgerValue(n, bytes)`
 */

import type { ThemisOptions } from '../../src/index.js';
import { MiB } from '../../src/runtime/base/index.js';
import { seededRandom } from '../../src/runtime/io/index.js';

export interface LedgerJob {
  readonly folder: string;
  readonly options: ThemisOptions;
  readonly lanes: number;
  readonly valueBytes: number;
  /** Entries of a lane that are kept, unless the disk fills up. */
  readonly window: number;
  /**
   * When the process stops itself: `full-disk`, or a pattern of the files that the store begins.
   */
  readonly stopAt: string;
  /** File that gets a line for each acknowledged change. Null: read, write once more, close. */
  readonly acknowledgements: string | null;
}

/** A lane holds the entries from `oldest` to `head`, and no others. */
export interface Lane {
  readonly head: number;
  readonly oldest: number;
}

export const emptyLane: Lane = { head: 0, oldest: 1 };

export interface LedgerFound {
  readonly lanes: readonly Lane[];
  readonly verdict: string;
  readonly findings: readonly string[];
}

export function afterBatch({ head, oldest }: Lane, window: number): Lane {
  return { head: head + 1, oldest: Math.max(oldest, head + 2 - window) };
}

export function afterClearing({ head }: Lane): Lane {
  return { head, oldest: head };
}

/** Whether a lane is as acknowledged, or one change further. */
export function isWhole(found: Lane, sure: Lane, window: number): boolean {
  return [sure, afterBatch(sure, window), afterClearing(sure)].some(
    ({ head, oldest }) => found.head === head && found.oldest === oldest,
  );
}

export function lineOf(lane: number, { head, oldest }: Lane): string {
  return `${lane} ${head} ${oldest}\n`;
}

/** The lanes after all acknowledged changes. The last line may be cut. */
export function readLines(before: readonly Lane[], text: string): readonly Lane[] {
  const lanes = [...before];
  for (const [, lane, head, oldest] of text.matchAll(/(\d+) (\d+) (\d+)\n/g)) {
    lanes[Number(lane)] = { head: Number(head), oldest: Number(oldest) };
  }
  return lanes;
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
