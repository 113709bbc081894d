/** The records of the workload `queue`, and the verdict on them. */

export const jobPolicy = { attemptsMax: 2, retryMs: 50, claimMs: 5_000 };

/** A job that `waits` is due only after the run. */
export type JobFate = 'succeeds' | 'fails once' | 'fails' | 'waits';

export interface PlannedJob {
  readonly id: string;
  readonly fate: JobFate;
  readonly body: string | null;
  /** On the wall clock. */
  readonly dueMs: number;
}

interface JobExecution {
  readonly kind: 'ran';
  readonly id: string;
  readonly attempts: number;
  readonly body: string | null;
  readonly fails: boolean;
  /** When its worker started. The claim of the job is not older. */
  readonly workerMs: number;
  readonly atMs: number;
  readonly wallMs: number;
}

export type JobEntry =
  | JobExecution
  /** Recorded before the transaction. */
  | { readonly kind: 'add'; readonly batch: string; readonly jobs: readonly PlannedJob[] }
  /** The answer to an add with the id of a job that waits. */
  | { readonly kind: 'added again'; readonly id: string; readonly isNew: boolean }
  /** A worker has stopped without an error, after these jobs had succeeded. */
  | { readonly kind: 'settled'; readonly ids: readonly string[]; readonly atMs: number };

/** The queue when no job is left. */
export interface EmptiedQueue {
  /** The batches whose transactions took effect. */
  readonly committed: ReadonlySet<string>;
  /** The attempts of the failed jobs, by id. */
  readonly failed: ReadonlyMap<string, number>;
  /** The jobs that still waited. */
  readonly removed: ReadonlySet<string>;
}

/** Violations that no later record can explain. */
export function findInJobRuns(entries: readonly JobEntry[]): string[] {
  const runs = runsById(entries);
  const settledMs = settledTimes(entries);
  const planned = entries.flatMap((one) => (one.kind === 'add' ? one.jobs : []));
  const ofRuns = planned.flatMap((job) => {
    const all = runs.get(job.id) ?? [];
    const problems = all.flatMap((run) => problemOfRun(job, run, all, settledMs.get(job.id)) ?? []);
    return problems.slice(0, 1).map((problem) => `job ${job.id} ${problem}`);
  });
  const doubled = entries.filter((one) => one.kind === 'added again').filter(({ isNew }) => isNew);
  return [...ofRuns, ...doubled.map(({ id }) => `job ${id} was added again while it waited`)];
}

function problemOfRun(
  job: PlannedJob,
  run: JobExecution,
  all: readonly JobExecution[],
  settledMs = Infinity,
) {
  const others = all.filter((other) => other !== run);
  const isClaimedBy = ({ attempts, fails, workerMs }: JobExecution) =>
    attempts < run.attempts && !fails && run.atMs < workerMs + jobPolicy.claimMs;
  if (run.body !== job.body) return 'ran with other data';
  if (run.wallMs < job.dueMs) return `ran ${job.dueMs - run.wallMs} ms early`;
  // Each attempt that counts may follow one whose claim has expired.
  const mayHaveExpired = run.wallMs >= job.dueMs + jobPolicy.claimMs;
  if (run.attempts > jobPolicy.attemptsMax * (mayHaveExpired ? 2 : 1))
    return `got attempt ${run.attempts}`;
  if (others.some(({ attempts }) => attempts === run.attempts)) return 'ran twice in one attempt';
  if (run.workerMs > settledMs) return 'ran again after its success';
  return others.some(isClaimedBy) ? 'ran during the claim of another worker' : null;
}

/** A job exists if its transaction committed, and then it succeeds, fails for good, or waits. */
export function findInJobEnds(entries: readonly JobEntry[], queue: EmptiedQueue): string[] {
  const runs = runsById(entries);
  const settledMs = settledTimes(entries);
  const problemOf = ({ id, fate }: PlannedJob, isCommitted: boolean): string | null => {
    const attempts = queue.failed.get(id);
    if (!isCommitted) {
      const exists = runs.has(id) || attempts !== undefined || queue.removed.has(id);
      return exists ? 'exists without its transaction' : null;
    }
    if (fate === 'waits') return queue.removed.has(id) ? null : 'is lost';
    if (attempts === undefined) return runs.get(id)?.some(({ fails }) => !fails) ? null : 'is lost';
    if (settledMs.has(id)) return 'succeeded, and is listed as failed';
    return attempts >= jobPolicy.attemptsMax ? null : `failed for good in attempt ${attempts}`;
  };
  const adds = entries.filter((one) => one.kind === 'add');
  return adds.flatMap(({ batch, jobs }) =>
    jobs.flatMap((job) => {
      const problem = problemOf(job, queue.committed.has(batch));
      return problem === null ? [] : `job ${job.id} ${problem}`;
    }),
  );
}

function runsById(entries: readonly JobEntry[]) {
  const runs = entries.filter((one) => one.kind === 'ran');
  return Map.groupBy(runs, ({ id }) => id);
}

/** For each job, when a success of it was first known to be settled. */
function settledTimes(entries: readonly JobEntry[]): Map<string, number> {
  const stops = entries.filter((one) => one.kind === 'settled').sort((a, b) => b.atMs - a.atMs);
  return new Map(stops.flatMap(({ ids, atMs }) => ids.map((id) => [id, atMs] as const)));
}
