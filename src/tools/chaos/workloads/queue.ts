/**
 * Clients add jobs to one queue in transactions, and run queue workers that compete for them. At
 * the end the judge empties the queue, and job-history.ts judges the runs of each job.
 */
import { openQueue, type Queue, type QueueJob } from '../../../modules/queue/index.ts';
import { KiB, ThemisError } from '../../../runtime/base/index.ts';
import { machineMs, nodeClock } from '../../../runtime/io/index.ts';
import { rangeOf } from '../../checker/index.ts';
import { drawBetween, drawOne, drawValue } from './draws.ts';
import {
  findInJobEnds,
  findInJobRuns,
  type JobEntry,
  type JobFate,
  jobPolicy,
  type PlannedJob,
} from './job-history.ts';
import { shortened } from './key-recorder.ts';
import { timed, type Workload, type WorkloadContext, type WorkloadWorker } from './workload.ts';

interface ChaosJobData {
  readonly fate: JobFate;
  readonly body: string;
}

const fates: readonly JobFate[] = ['succeeds', 'succeeds', 'fails once', 'fails', 'waits'];
const addedJobsMax = 12;
const bodyBytesMax = 64 * KiB;
const delayMsMax = 3_000;
/** Longer than any run. */
const waitingMs = 86_400_000;
const concurrencyMax = 16;
/** A queue worker stops after this time, which shows that its ended jobs are settled. */
const shiftMs = 3_000;
/** On a slow host it goes on until it has run some jobs. */
const shiftRuns = 4;
const shiftMsMax = 15_000;
/** Producers pause above this many due jobs, behind which a retry would wait. */
const backlogMax = 16;
/** Some jobs run for long enough that another queue worker could take them. */
const jobMsMin = 50;
const jobMsMax = 4_000;

export const queue: Workload<JobEntry> = {
  workers: 2,
  pauseMsMax: 800,
  needs: [
    { what: 'runs of jobs', needed: 10, counts: ({ kind }) => kind === 'ran' },
    { what: 'retries', needed: 2, counts: (one) => one.kind === 'ran' && one.attempts > 1 },
    { what: 'adds of a taken id', needed: 1, counts: ({ kind }) => kind === 'added again' },
  ],
  open(worker) {
    const jobs = openJobs(worker);
    let count = 0;
    if (worker.number % 2 === 0) return () => addJobs(worker, jobs, `${worker.number}.${count++}`);
    return async () => {
      const concurrency = drawBetween(worker.random, 2, concurrencyMax);
      let runs = 0;
      const pause = () => {
        runs++;
        return worker.sleep(drawBetween(worker.random, jobMsMin, jobMsMax));
      };
      const shift = async (): Promise<void> => {
        for (let ms = 0; ms < shiftMsMax && runs < shiftRuns; ms += shiftMs)
          await worker.sleep(shiftMs);
      };
      await timed(worker, () => workUntil(shift(), jobs, { ...worker, concurrency, pause }));
    };
  },
  findEarly: findInJobRuns,
  async judge(recorded, ending) {
    const early = findInJobRuns(recorded);
    if (early.length > 0) return early;
    const jobs = openJobs(ending);
    const entries = [...recorded];
    const removed = new Set<string>();
    for (const { id, fate } of entries.flatMap((one) => (one.kind === 'add' ? one.jobs : []))) {
      if (fate === 'waits' && !removed.has(id) && (await jobs.remove(id))) removed.add(id);
    }
    const emptied = ending.comesTrue(async () => (await jobs.count()) === 0);
    const record = (entry: JobEntry) => void entries.push(entry);
    await workUntil(emptied, jobs, { record, concurrency: 256, pause: async () => undefined });
    if (!(await emptied)) return [`${await jobs.count()} jobs never end`];
    const failed = new Map((await jobs.failed.values().all()).map((one) => [one.id, one.attempts]));
    const marks = await ending.keys.iterator(rangeOf('queue/')).all();
    const committed = new Set(marks.map(([, batch]) => batch));
    const left = (await ending.db.count(rangeOf(queuePrefix(ending.name)))) - failed.size;
    return [
      ...findInJobRuns(entries),
      ...findInJobEnds(entries, { committed, failed, removed }),
      ...(left === 0 ? [] : [`the empty queue has ${left} keys beside its failed jobs`]),
    ];
  },
};

/** The prefix of all keys of the run's queue. */
export function queuePrefix(name: string): string {
  return `!$$queue{${name}}`;
}

function openJobs({ db, name }: WorkloadContext): Queue<ChaosJobData> {
  return openQueue(db, name, jobPolicy);
}

/** A key in the same transaction shows whether the jobs were added. */
async function addJobs(worker: WorkloadWorker<JobEntry>, jobs: Queue<ChaosJobData>, batch: string) {
  const { random, keys, protocol, record } = worker;
  const stats = await timed(worker, () => jobs.stats());
  if (stats.kind !== 'done' || stats.value.waiting > backlogMax) return;
  const length = drawBetween(random, 1, addedJobsMax);
  const drawn = Array.from({ length }, (_, at) => {
    const data = { fate: drawOne(random, fates), body: drawValue(random, bodyBytesMax / length) };
    const delayMs = data.fate === 'waits' ? waitingMs : drawBetween(random, 1, delayMsMax) - 1;
    const dueMs = nodeClock().wallMs() + delayMs;
    return { data, options: { id: `${batch}.${at}`, dueMs, priority: random.below(3) } };
  });
  const planned = drawn.map(({ data, options: { id, dueMs } }): PlannedJob => {
    return { id, dueMs, fate: data.fate, body: shortened(data.body) };
  });
  record({ kind: 'add', batch, jobs: planned });
  const { kind } = await timed(worker, () =>
    keys.transaction(
      async (tx) => {
        await Promise.all(drawn.map(({ data, options }) => tx.in(jobs).add(data, options)));
        await tx.put(`queue/${batch}`, batch);
      },
      { protocol },
    ),
  );
  const waiting = drawn.find(({ data }) => data.fate === 'waits');
  if (kind !== 'done' || waiting === undefined) return;
  const again = await timed(worker, () => jobs.add(waiting.data, waiting.options));
  if (again.kind === 'done') record({ kind: 'added again', ...again.value });
}

interface WorkerShift {
  readonly record: (entry: JobEntry) => void;
  readonly concurrency: number;
  /** The work of one job. */
  readonly pause: () => Promise<void>;
}

async function workUntil(
  end: Promise<unknown>,
  jobs: Queue<ChaosJobData>,
  { record, concurrency, pause }: WorkerShift,
): Promise<void> {
  const clock = nodeClock();
  const workerMs = machineMs();
  const succeeded: string[] = [];
  const handle = async ({ id, data, attempts }: QueueJob<ChaosJobData>): Promise<void> => {
    const fails = data.fate === 'fails' || (data.fate === 'fails once' && attempts === 1);
    const times = { workerMs, atMs: machineMs(), wallMs: clock.wallMs() };
    record({ kind: 'ran', id, attempts, body: shortened(data.body), fails, ...times });
    await pause();
    if (fails) throw new ThemisError('THEMIS_TASK_FAILED', 'This job is meant to fail.');
    succeeded.push(id);
  };
  const stop = new AbortController();
  const working = jobs.work(handle, { concurrency, signal: stop.signal });
  await Promise.all([working, end.finally(() => stop.abort())]);
  record({ kind: 'settled', ids: succeeded, atMs: machineMs() });
}
