/** A queue: its calls for producers and operators, and the start of workers. */
import { randomUUID } from 'node:crypto';
import type { SublevelOf, Transactional } from '../../api/database/index.js';
import { checkSignal, shown } from '../../api/level/index.js';
import { invalid } from '../../runtime/base/index.js';
import { globalTiming } from '../../runtime/io/index.js';
import {
  type AnyDatabase,
  cborEncoding,
  checkName,
  joinTransaction,
  optionsAmong,
  wholeNumber,
} from '../common/index.js';
import type { ClaimedJob } from './job-step.js';
import { JobStore, type JobTransaction } from './job-store.js';
import { checkedSchedule, type Schedule } from './schedule.js';
import type { AddOptions, FailedJob, QueueJob, QueueOptions, WorkOptions } from './types.js';
import { QueueWorker } from './worker.js';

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
  /** Adds a failed job again. False if there is none, or another job has its id. */
  retry(id: string): Promise<boolean>;
}

export interface Queue<Data> extends QueueCalls<Data>, Transactional<QueueCalls<Data>> {
  /** The jobs that have used up their attempts, by id. They stay until `retry` or `del`. */
  readonly failed: Pick<
    SublevelOf<unknown, string, FailedJob<Data>>,
    'get' | 'values' | 'count' | 'del' | 'clear'
  >;
  /** The number of jobs that wait or run, and of schedules. */
  count(): Promise<number>;
  /**
   * Runs jobs until the signal fires. If `handle` throws, its job is retried. The worker waits
   * through outages, and rejects for an error that cannot pass, such as a closed database.
   */
  work(handle: (job: QueueJob<Data>) => unknown, options?: WorkOptions): Promise<void>;
}

const timeMsMax = 2 ** 47;
const priorityMax = 2 ** 31;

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
  const given = optionsAmong(options, ['attemptsMax', 'retryMs', 'claimMs']);
  const policy = {
    attemptsMax: wholeNumber('attemptsMax', given.attemptsMax ?? 5, 1, 2 ** 31),
    retryMs: wholeNumber('retryMs', given.retryMs ?? 1_000, 0, 2 ** 31),
    claimMs: wholeNumber('claimMs', given.claimMs ?? 60_000, 100, 2 ** 31),
  };
  const store = new JobStore(db, name);
  const runningHere = new Set<ClaimedJob>();
  return {
    ...queueCalls(store, async (_, prepare) => store.states.transaction(prepare())),
    // No slot has a key of one part. Calls for different ids do not wait for each other.
    inTransaction: (tx) =>
      queueCalls(store, (id, prepare) =>
        joinTransaction(tx.in(store.slots), [isId(id) ? id : ''], () => ({ run: prepare() })),
      ),
    failed: store.failed as SublevelOf<unknown, string, FailedJob<Data>>,
    count: () => store.states.count(),
    async work(handle, workOptions) {
      const { concurrency = 1, signal } = optionsAmong(workOptions, ['concurrency', 'signal']);
      wholeNumber('concurrency', concurrency, 1, 1_000);
      if (signal?.aborted) return;
      checkSignal(signal);
      if (typeof handle !== 'function') throw invalid('work takes a function that runs a job.');
      return new QueueWorker({ store, policy, runningHere, handle, concurrency, signal }).run();
    },
  };
}

/** `prepare` checks and copies the arguments at the call, and returns the work of the transaction. */
type JobWriter = <T>(id: unknown, prepare: () => (tx: JobTransaction) => Promise<T>) => Promise<T>;

function queueCalls<Data>(store: JobStore, write: JobWriter): QueueCalls<Data> {
  const { clock } = globalTiming();
  const stateOf = (tx: JobTransaction, id: string) => tx.in(store.states).get([id]);
  return {
    add(data, given) {
      const id = given?.id ?? randomUUID();
      return write(id, () => {
        const options = optionsAmong(given, ['id', 'delayMs', 'dueMs', 'priority']);
        const nowMs = clock.wallMs();
        if (options.delayMs !== undefined && options.dueMs !== undefined) {
          throw invalid('delayMs is beside dueMs; give only one of them.');
        }
        const dueMs =
          options.dueMs ??
          nowMs + wholeNumber('delayMs', options.delayMs ?? 0, 0, timeMsMax - nowMs);
        const job = {
          dueMs: wholeNumber('dueMs', dueMs, 0, timeMsMax),
          priority: wholeNumber('priority', options.priority ?? 0, -priorityMax, priorityMax),
        };
        const add = store.adding(checkedId(id), job, copyOfData(data), nowMs);
        return async (tx) => {
          const isNew = options.id === undefined || (await stateOf(tx, id)) === undefined;
          if (isNew) await add(tx);
          return { id, isNew };
        };
      });
    },

    schedule: (id, given, data) =>
      write(id, () => {
        const [own, schedule] = [copyOfData(data), checkedSchedule(given, clock.wallMs())];
        return async (tx) => {
          await store.schedule(tx, checkedId(id), schedule, own, clock.wallMs());
        };
      }),

    remove: (id) =>
      write(id, () => async (tx) => {
        const old = await stateOf(tx, checkedId(id));
        if (old !== undefined) await store.delete(tx, id, old);
        return old !== undefined;
      }),

    retry: (id) =>
      write(id, () => async (tx) => {
        const [job, nowMs] = [await tx.in(store.failed).get(checkedId(id)), clock.wallMs()];
        if (job === undefined || (await stateOf(tx, id)) !== undefined) return false;
        await tx.in(store.failed).del(id);
        await store.adding(id, { dueMs: nowMs, priority: job.priority }, job.data, nowMs)(tx);
        return true;
      }),
  };
}

function isId(id: unknown): id is string {
  return typeof id === 'string' && id.length > 0 && id.length <= 1_000;
}

function checkedId(id: unknown): string {
  if (isId(id)) return id;
  throw invalid(`The id of a job is ${shown(id)}; give a string of 1 to 1,000 characters.`);
}

/** Throws THEMIS_RECORD_INVALID. */
function copyOfData(data: unknown): unknown {
  return cborEncoding.decode(cborEncoding.encode(data));
}
