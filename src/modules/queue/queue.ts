/** A queue: its calls for producers and operators, and the start of workers. */
import {
  type CommitTarget,
  commitPart,
  type SublevelOf,
  type Themis,
  type Transactional,
} from '../../api/database/index.ts';
import { checkSignal, shown } from '../../api/level/index.ts';
import { invalid } from '../../runtime/base/index.ts';
import { type Clock, globalTiming, keepProcessAlive } from '../../runtime/io/index.ts';
import { familiesText } from '../../store/core/index.ts';
import {
  type AnyDatabase,
  checkName,
  joinTransaction,
  optionsAmong,
  wholeNumber,
} from '../common/index.ts';
import { Dispatcher } from './dispatcher.ts';
import { jobStatuses, listQueues, readJob, readJobs, readStats } from './inspect.ts';
import {
  addPart,
  checkedDuration,
  checkedId,
  failedIdCharactersMax,
  idStem,
  queueCalls,
} from './job-calls.ts';
import { JobStore } from './job-store.ts';
import type { QueuePolicy } from './job-table.ts';
import { ExecutionMeter, type MeasuredQueue, queueFamilies } from './metrics.ts';
import type {
  FailedJob,
  JobInfo,
  JobOperation,
  JobStatus,
  JobWithData,
  QueueCalls,
  QueueJob,
  QueueOptions,
  QueueStats,
  WorkOptions,
} from './types.ts';

export interface Queue<Data>
  extends QueueCalls<Data>,
    Transactional<QueueCalls<Data>>,
    CommitTarget<JobOperation<Data>> {
  /** The jobs that have used up their attempts, by id. They stay until `retry` or `del`. */
  readonly failed: Pick<
    SublevelOf<unknown, string, FailedJob<Data>>,
    'get' | 'values' | 'count' | 'del' | 'clear'
  >;
  /** The number of jobs that wait or run, and of schedules. */
  count(): Promise<number>;
  /** Counts the jobs by status. It reads a key for each, and not at one point in time. */
  stats(): Promise<QueueStats>;
  /** The jobs of one status, without their data. */
  jobs(status: JobStatus): AsyncIterable<JobInfo>;
  /** A job or a schedule, but none of `failed`. */
  get(id: string): Promise<JobWithData<Data> | undefined>;
  /**
   * Runs jobs until the signal fires. If `handle` throws, its job is retried. The worker waits
   * through outages, and rejects for an error that cannot pass, such as a closed database.
   */
  work(handle: (job: QueueJob<Data>) => unknown, options?: WorkOptions): Promise<void>;
}

/** The workers of one queue on one handle. */
interface QueueCrew {
  readonly meter: ExecutionMeter;
  /** By their policy as JSON. */
  readonly dispatchers: Map<string, Dispatcher>;
}

/** By database and name. A queue gets its entry with its first worker. */
const crews = new WeakMap<object, Map<string, QueueCrew>>();
/** By database. The jobs that are added by one clock keep their order. */
const clocks = new WeakMap<object, Clock>();
const quarantine = { owner: null };
/** The longest timer of Node.js. */
const limitMsMax = 2 ** 31 - 1;

/**
 * Opens a queue of a database in any form. Throws THEMIS_CONFIG_INVALID.
 *
 * @example
 * const mails = openQueue<{ to: string }>(db, 'mails');
 * await db.transaction((tx) => tx.in(mails).add({ to: 'ada@example.org' }));
 * await mails.work(({ data }) => send(data.to), { concurrency: 8, signal });
 */
export function openQueue<Data = unknown>(
  db: AnyDatabase,
  name: string,
  options?: QueueOptions,
): Queue<Data> {
  checkName(name, 'a queue');
  const policy = checkedPolicy(options);
  const store = new JobStore(db, name);
  const clock = clocks.getOrInsertComputed(db, () => globalTiming().clock);
  return {
    ...queueCalls(store, clock, async (_, prepare) => store.states.transaction(prepare())),
    // No slot has a key of one part. Calls for unrelated ids do not wait for each other.
    inTransaction: (tx) =>
      queueCalls(store, clock, (id, prepare) =>
        joinTransaction(tx.in(store.slots), [idStem(id)], () => ({ run: prepare() })),
      ),
    [commitPart]: (operation) => addPart(store, clock, operation),
    failed: store.failed as SublevelOf<unknown, string, FailedJob<Data>>,
    async count(...given: unknown[]) {
      if (given[0] === undefined) return store.slots.count({ lt: ['stop'] });
      throw invalid('count() takes no argument; stats() counts the jobs by status.');
    },
    stats: () => readStats(store, clock.wallMs()),
    jobs(status) {
      if (jobStatuses.includes(status)) return readJobs(store, status, clock.wallMs());
      throw invalid(`The status is ${shown(status)}; give one of ${jobStatuses.join(', ')}.`);
    },
    async get(id) {
      const job = await readJob(store, checkedId(id, failedIdCharactersMax), clock.wallMs());
      return job as JobWithData<Data> | undefined;
    },
    async work(handle, workOptions) {
      const given = optionsAmong(workOptions, ['concurrency', 'signal', 'shutdownMs']);
      const { concurrency = 1, signal } = given;
      wholeNumber('concurrency', concurrency, 1, 1_000);
      const shutdownMs = checkedLimit('shutdownMs', given.shutdownMs, 0);
      if (signal?.aborted) return;
      checkSignal(signal);
      if (typeof handle !== 'function') throw invalid('work takes a function that runs a job.');
      const { meter, dispatchers } = crewFor(db, name);
      const key = JSON.stringify(policy);
      const known = dispatchers.get(key);
      const setting = { ...globalTiming(), store, policy, meter, quarantine };
      const dispatcher = known?.takesWorkers ? known : new Dispatcher(setting);
      dispatchers.set(key, dispatcher);
      using _alive = keepProcessAlive();
      try {
        await dispatcher.work({ handle, concurrency, signal, shutdownMs });
      } finally {
        if (!dispatchers.get(key)?.takesWorkers) dispatchers.delete(key);
      }
    },
  };
}

/**
 * The metrics of all queues in Prometheus' text format, to append to those of `db.metrics()`. Runs
 * are counted for the workers on this handle.
 */
export async function queueMetrics<K, V>(db: Themis<K, V>): Promise<string> {
  const own = crews.get(db);
  const measured: MeasuredQueue[] = [];
  for (const queue of new Set([...(await listQueues(db)), ...(own?.keys() ?? [])])) {
    const stats = await openQueue(db, queue).stats();
    measured.push({ queue, stats, meter: own?.get(queue)?.meter ?? new ExecutionMeter() });
  }
  return familiesText(queueFamilies(measured));
}

function crewFor(db: AnyDatabase, name: string): QueueCrew {
  const byName = crews.getOrInsertComputed(db, () => new Map());
  return byName.getOrInsertComputed(name, () => ({
    meter: new ExecutionMeter(),
    dispatchers: new Map(),
  }));
}

function checkedPolicy(options: QueueOptions | undefined): QueuePolicy {
  const given = optionsAmong(options, ['attemptsMax', 'retryMs', 'claimMs', 'timeoutMs']);
  return {
    attemptsMax: wholeNumber('attemptsMax', given.attemptsMax ?? 5, 1, 2 ** 31),
    retryMs: checkedDuration('retryMs', given.retryMs ?? 1_000, 0, 2 ** 31),
    claimMs: checkedDuration('claimMs', given.claimMs ?? 60_000, 100, 2 ** 31),
    timeoutMs: checkedLimit('timeoutMs', given.timeoutMs, 1),
  };
}

function checkedLimit(name: string, ms: number | undefined, min: number): number {
  return ms === undefined || ms === Infinity
    ? Infinity
    : checkedDuration(name, ms, min, limitMsMax);
}
