/**
 * Connects the log's producer to its loop, which runs in a thread in production and inline in the
 * simulator. The producer changes shared words; the driver only wakes and watches.
 */
import { defect } from '../../runtime/base/index.ts';
import { isTransient } from '../../runtime/io/index.ts';
import type { LogWriter } from './log-writer.ts';

/** The rare requests to the log that its writer answers, wherever its loop runs. */
const requests = [
  'dropHistory',
  'retainHistory',
  'trimHistory',
  'makeRoom',
  'raiseInSuperblock',
  'recordEnd',
  'rest',
  'restartStream',
  'sealSegment',
  'status',
  'sync',
  'truncate',
  'usage',
] as const;

export interface LogDriver {
  /** Records were published: wake the loop if it sleeps. */
  wake(): void;
  /**
   * Calls `changed` once, in a later tick, soon after the durable position differs from `seen` or
   * the log has ended. A pending watch keeps the process alive.
   */
  watch(seen: number, changed: () => void): void;
  /** A rare request, answered between batches. */
  request<T>(task: string, argument: unknown): Promise<T>;
  /** The cause of phase `failed`; waits for the thread to report its error. */
  failure(): Promise<unknown>;
  /** Ends the loop (it was asked to stop, or it failed). */
  close(): Promise<void>;
}

/** A request names a method of the writer, and its argument lists that method's arguments. */
export type LogRequest = (typeof requests)[number];

/** Reaction to an error of a request: retry, refuse, or end the log. */
export function afterError(task: string, error: unknown): 'repeat' | 'refuse' | 'end' {
  if (task === 'status' || task === 'usage') return 'refuse';
  return isTransient(error) && task !== 'stop' ? 'repeat' : 'end';
}

/** Throws THEMIS_ASSERTION for an unknown request, and the writer's errors. */
export function answerRequest(writer: LogWriter, task: string, argument: unknown): unknown {
  const method = requests.find((name) => name === task);
  if (method === undefined) throw defect(`unknown request ${task}`);
  return Reflect.apply(writer[method], writer, (argument ?? []) as unknown[]) ?? null;
}
