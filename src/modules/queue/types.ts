/** The public types of queues. */

/** These apply where `work` is called. */
export interface QueueOptions {
  /** How often a job may run before it counts as failed. Default 5. */
  readonly attemptsMax?: number | undefined;
  /** The delay before the first retry. It doubles with each one, up to an hour. Default 1,000. */
  readonly retryMs?: number | undefined;
  /** A job runs again when its worker has not renewed its claim for so long. Default 60,000. */
  readonly claimMs?: number | undefined;
}

export interface AddOptions {
  /** While a job with this id waits or runs, no other is added. Default: a random one. */
  readonly id?: string | undefined;
  readonly delayMs?: number | undefined;
  /** In place of `delayMs`: milliseconds since 1970. */
  readonly dueMs?: number | undefined;
  /** Of the jobs that are due, those with the highest number run first. Default 0. */
  readonly priority?: number | undefined;
}

export interface WorkOptions {
  /** Jobs that run at once, from 1 to 1,000. Default 1. */
  readonly concurrency?: number | undefined;
  /** Stops the worker: it takes no more jobs, and waits for the running ones. */
  readonly signal?: AbortSignal | undefined;
}

export interface QueueJob<Data> {
  readonly id: string;
  readonly data: Data;
  /** Counts from 1, and includes this run. */
  readonly attempts: number;
  /** When the job was first due. It stays the same in retries. */
  readonly dueMs: number;
  /** Fires when the job was removed, or another worker may have taken it. */
  readonly signal: AbortSignal;
}

export interface FailedJob<Data> {
  /**
   * For a run of a schedule: its id, `@`, and the time when the run was due. If an earlier failure
   * has the id, `@` and the token follow.
   */
  readonly id: string;
  readonly data: Data;
  readonly attempts: number;
  readonly priority: number;
  /** The last error, as a string. */
  readonly error: string;
  readonly failedMs: number;
  /** Tells the job from others that have had its id. */
  readonly token: string;
}
