/** The contract of a workload: its part in a client process, and its verdict on the records. */

import type { Themis } from '../../../api/database/index.ts';
import type { ProtocolName } from '../../../protocols/transaction/index.ts';
import { codeOf, errorCodes, isErrorCode, messageOf } from '../../../runtime/base/index.ts';
import { machineMs, type RandomStream, type Timers } from '../../../runtime/io/index.ts';
import { isAbort, type NodesClock } from '../../checker/index.ts';
import type { KeyRecorder } from './key-recorder.ts';
import type { WorkloadCommit, WorkloadKeys } from './reads.ts';
import type { WorkloadName } from './workload-names.ts';

/** `calls` holds a CallTiming for each call of every workload, and `keys` their KeyEvents. */
export type RecordSource = WorkloadName | 'calls' | 'keys';

export interface CallFault {
  readonly code: string | null;
  readonly text: string;
}

export interface CallTiming {
  readonly workload: WorkloadName;
  readonly seat: number;
  readonly startMs: number;
  readonly endMs: number;
  /** A conflict counts as `answered`. `refused`: no effect. `unknown`: it may have had one. */
  readonly outcome: 'answered' | 'refused' | 'unknown';
  readonly fault?: CallFault;
}

/** The store, as the clients and the judge of a run share it. */
export interface WorkloadContext {
  readonly db: Themis;
  /** The sublevel that holds all keys of the run. */
  readonly keys: WorkloadKeys;
  readonly commit: WorkloadCommit;
  /** The sublevel's name; also the prefix of saga and lease names. */
  readonly name: string;
  readonly protocol: ProtocolName;
  readonly nodesClock: NodesClock;
  /** Has every write of `keys`, and the reads that a workload adds. */
  readonly history: KeyRecorder;
  /** Increments every two seconds, in all processes at once. */
  readonly generation: () => number;
}

/** A worker makes one call at a time. */
export interface WorkloadWorker<Entry> extends WorkloadContext {
  /** Unique in a run, also over restarts. */
  readonly number: number;
  /** The client process, from 0; a restart keeps it. */
  readonly seat: number;
  readonly random: RandomStream;
  readonly timers: Timers;
  readonly sleep: (ms: number) => Promise<void>;
  /** Keeps the entry even if the process is killed next. */
  readonly record: (entry: Entry) => void;
  readonly finished: (startMs: number, fault: CallFault | null) => void;
}

/** The end of a run: the faults are over, and clients make no more calls. */
export interface WorkloadEnding extends WorkloadContext {
  readonly records: <Entry>(source: RecordSource) => readonly Entry[];
  /** Polls; false when it did not come true within a minute. */
  readonly comesTrue: (holds: () => boolean | Promise<boolean>) => Promise<boolean>;
}

/** Calls that bring about the state at which a fault aims, and keep it until the fault has begun. */
export type AimedCalls<Entry> = (
  worker: WorkloadWorker<Entry>,
  aim: { readonly ready: () => void; readonly isOver: () => boolean },
) => Promise<void>;

/** A check passes only if at least `needed` of its entries count. */
interface EvidenceNeed<Entry> {
  readonly what: string;
  readonly needed: number;
  counts(entry: Entry): boolean;
}

export interface Workload<Entry> {
  /** In each client process. */
  readonly workers: number;
  /** The longest pause between two calls of a worker. */
  readonly pauseMsMax: number;
  readonly needs: readonly EvidenceNeed<Entry>[];
  /** Returns the function that makes the worker's next call. */
  open(worker: WorkloadWorker<Entry>): () => Promise<void>;
  /** The violations that the entries prove while the run goes on. */
  findEarly?(entries: readonly Entry[]): string[];
  /** One message per violation. Rejects if the check is inconclusive. */
  judge(entries: readonly Entry[], ending: WorkloadEnding): Promise<string[]>;
}

export type TimedCall<T> =
  | { readonly kind: 'done'; readonly value: T }
  | { readonly kind: 'refused' | 'unknown'; readonly code: string | null };

/** Makes a call and records its timing. Never rejects. */
export async function timed<T>(
  worker: Pick<WorkloadWorker<never>, 'finished'>,
  call: () => Promise<T>,
): Promise<TimedCall<T>> {
  const startMs = machineMs();
  try {
    const value = await call();
    worker.finished(startMs, null);
    return { kind: 'done', value };
  } catch (error) {
    const code = codeOf(error) ?? null;
    const text = code === null && error instanceof Error ? `${error.stack}` : messageOf(error);
    worker.finished(startMs, { code, text });
    return { kind: isAbort(error) ? 'refused' : 'unknown', code };
  }
}

/** Error codes that a healthy store returns as normal results. */
const answers: ReadonlySet<string | null> = new Set([
  'THEMIS_COMMIT_REFUSED',
  'THEMIS_FENCED',
  'THEMIS_LEASE_HELD',
  'THEMIS_SAGA_COMPENSATED',
  'THEMIS_TRANSACTION_CONFLICT',
  'THEMIS_UNIQUE_CONFLICT',
  'THEMIS_VERSION_CONFLICT',
]);

export function outcomeOfCall(fault: CallFault | null): CallTiming['outcome'] {
  if (fault === null || answers.has(fault.code)) return 'answered';
  const isRefusal = isErrorCode(fault.code) && errorCodes[fault.code].outcome === undefined;
  return isRefusal ? 'refused' : 'unknown';
}

/** Whether the error is a bug: no machine or network fault explains it. */
export function isDefect({ code }: CallFault): boolean {
  if (code === null || code === 'THEMIS_ASSERTION') return true;
  return isErrorCode(code) && ['DATA_LOSS', 'INVALID_ARGUMENT'].includes(errorCodes[code].status);
}
