/** The public types of queues. */
import type { TimeLength, TimePoint } from '../../runtime/base/index.ts';
import type { Schedule } from './schedule.ts';

/** The calls of a queue, and of `tx.in(queue)`. */
export interface QueueCalls<Data> {
  /** Adds a job, whose data may be whatever a record may. `isNew` is false if its id was taken. */
  add(data: Data, options?: AddOptions): Promise<{ id: string; isNew: boolean }>;
  /**
   * Adds or changes a job that recurs. Every process may call this at its start. A run follows
   * the end of the one before, and makes up for all that were missed.
   */
  schedule(id: string, schedule: Schedule, data: Data): Promise<void>;
  /** Removes a job or a schedule, but none of `failed`. Resolves with whether there was one. */
  remove(id: string): Promise<boolean>;
  /**
   * Adds an entry of `failed` again, with the job's `id`, `dueMs` and data. False if there is no
   * such entry, or another job has the id.
   */
  retry(id: string): Promise<boolean>;
}

/** These apply where `work` is called. */
export interface QueueOptions {
  /** How often a job may run before it counts as failed. Default 5. */
  readonly attemptsMax?: number | undefined;
  /** The delay before the first retry. It doubles with each one, up to an hour. Default 1,000. */
  readonly retryMs?: number | undefined;
  /** A job runs again when its worker has not renewed its claim for so long. Default 60,000. */
  readonly claimMs?: number | undefined;
  /** A run that lasts longer is aborted, and costs an attempt. Default: no limit. */
  readonly timeoutMs?: number | undefined;
}

export interface AddOptions {
  /** While a job with this id waits or runs, no other is added. Default: a random one. */
  readonly id?: string | undefined;
  /**
   * If the id is taken, a run with this data still follows: the job replaces a waiting one, or
   * starts after the running one.
   */
  readonly rerun?: boolean | undefined;
  readonly delayMs?: TimeLength | undefined;
  /** In place of `delayMs`: milliseconds since 1970, or an instant. */
  readonly dueMs?: TimePoint | undefined;
  /** Of the jobs that are due, those with the highest number run first. Default 0. */
  readonly priority?: number | undefined;
}

/** An operation of `db.commit`, beside its `queue`. As in `add`, a taken id adds no job. */
export interface JobOperation<Data> extends AddOptions {
  readonly type: 'add';
  readonly data: Data;
}

export interface WorkOptions {
  /** Jobs that run at once, from 1 to 1,000. Default 1. */
  readonly concurrency?: number | undefined;
  /** Stops the worker: it takes no more jobs, and waits for the running ones. */
  readonly signal?: AbortSignal | undefined;
  /** So long after the signal, running jobs are aborted and given back. Default: no limit. */
  readonly shutdownMs?: number | undefined;
}

export interface QueueJob<Data> {
  readonly id: string;
  readonly data: Data;
  /** Counts from 1, and includes this run. */
  readonly attempts: number;
  /** When the job was first due. It stays the same in retries. */
  readonly dueMs: number;
  /** Fires at a time limit, when the job was removed, or when another worker may have taken it. */
  readonly signal: AbortSignal;
  /** If this run fails, the job goes to `failed` at once. */
  readonly skipRetries: () => void;
}

export type JobStatus = 'waiting' | 'delayed' | 'running' | 'failed';

export interface JobInfo {
  readonly id: string;
  readonly status: JobStatus;
  readonly attempts: number;
  readonly priority: number;
  /** When it began to wait, will be due, started or failed. */
  readonly timeMs: number;
  /** Of the last attempt. */
  readonly error?: string;
  readonly schedule?: Schedule;
}

export interface JobWithData<Data> extends JobInfo {
  readonly data: Data;
}

export interface QueueStats {
  readonly waiting: number;
  readonly delayed: number;
  readonly running: number;
  readonly failed: number;
  /** The age of the oldest job that is due; 0 for none. */
  readonly longestWaitMs: number;
}

export interface FailedJob<Data> {
  /**
   * For a run of a schedule: its id, `@`, and the time when the run was due. If an earlier failure
   * has the id, `@` and a random suffix follow.
   */
  readonly id: string;
  readonly data: Data;
  readonly attempts: number;
  readonly priority: number;
  /** When the job was first due. Absent if the entry does not record it. */
  readonly dueMs?: number;
  /** For a run of a schedule: the `id` that the handler gets. */
  readonly scheduleId?: string;
  /** The last error, as a string. */
  readonly error: string;
  /** Present if an `Error` was thrown. */
  readonly stack?: string;
  /** The stacks of up to eight errors behind it: by `cause`, and within an `AggregateError`. */
  readonly causes?: readonly string[];
  /** The start of the last run. */
  readonly startedMs?: number | undefined;
  readonly failedMs: number;
  /** Tells the job from others that have had its id. */
  readonly token: string;
}
