/** The task of a client process, and the files in which it keeps its observations. */
import { existsSync, readFileSync } from 'node:fs';
import type { WatchedChange } from '../../../src/checker/isolation/watch-anomalies.js';
import type { ProtocolName } from '../../../src/transaction/index.js';

export type ClientTask =
  | {
      readonly kind: 'calls';
      readonly protocol: ProtocolName;
      readonly seed: number;
      readonly seats: readonly number[];
      /** That of the first seat; the others follow it. */
      readonly number: number;
      readonly startMs: number;
    }
  | { readonly kind: 'watch'; readonly since: string | null };

export interface ClientJob {
  readonly endpoints: readonly string[];
  /** Gets a line of JSON for each observation or watched commit. */
  readonly file: string;
  readonly task: ClientTask;
}

export interface WatchedCommit {
  readonly position: string;
  readonly changes: readonly WatchedChange[];
}

const generationMs = 2_000;

/** The monotonic clock of the machine: all processes read the same one. */
export function machineMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

export function generationSince(startMs: number): number {
  return Math.floor((machineMs() - startMs) / generationMs);
}

/** Leaves out a last line that is incomplete. */
export function linesOf<T>(file: string): T[] {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  return lines.map((line) => JSON.parse(line) as T);
}
