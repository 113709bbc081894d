/** themis queue list, jobs, show, retry and remove. */
import {
  type FailedJob,
  type JobInfo,
  listQueues,
  openQueue,
  type QueueStats,
} from '../../../modules/queue/index.ts';
import { ThemisError, toTagged, usageError } from '../../../runtime/base/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { queryStore, throwIfAborted, withStore } from '../common/with-store.ts';
import { renderTable } from '../text/table.ts';
import { printable } from '../text/text-width.ts';
import { spanText } from '../text/units-text.ts';
import { statusChoices } from './statuses.ts';

const errorColumns = 80;

export function list(context: CliContext): Promise<Answer> {
  // The counts outlast the store's owner, which may never stay for a whole list.
  const counted = new Map<string, QueueStats>();
  let names: string[] | undefined;
  return queryStore(context, async (store) => {
    names ??= await listQueues(store);
    for (const name of names.slice(counted.size)) {
      throwIfAborted(context.signal);
      counted.set(name, await openQueue(store, name).stats());
    }
    const queues = Array.from(counted, ([name, stats]) => ({ name, ...stats }));
    const rows = queues.map(({ name, waiting, delayed, running, failed, longestWaitMs }) => {
      const wait = waiting === 0 ? '' : spanText(longestWaitMs / 1_000);
      return [name, waiting, delayed, running, failed, wait].map(String);
    });
    const head = ['QUEUE', 'WAITING', 'DELAYED', 'RUNNING', 'FAILED', 'LONGEST WAIT'];
    return {
      value: queues,
      text: rows.length > 0 ? renderTable(head, rows) : 'No queue has a job.',
    };
  });
}

export function jobs(context: CliContext): Promise<Answer> {
  const { settings, words, signal } = context;
  const statuses = statusChoices.filter((one) => one === (settings.text('status') ?? one));
  return queryStore(context, async (store) => {
    const queue = openQueue(store, words[0] ?? '');
    const found: JobInfo[] = [];
    for (const status of statuses) {
      const end = found.length + Number(settings.number('limit'));
      for await (const job of queue.jobs(status)) {
        throwIfAborted(signal);
        if (found.push(job) === end) break;
      }
    }
    return { value: found, text: found.length > 0 ? jobTable(found) : 'There is no such job.' };
  });
}

export function show(context: CliContext): Promise<Answer> {
  const [name = '', id = ''] = context.words;
  return queryStore(context, async (store) => {
    const queue = openQueue(store, name);
    const [job = null, failed = null] = await Promise.all([queue.get(id), queue.failed.get(id)]);
    if (job === null && failed === null) throw noJob(context, 'job');
    const parts = [
      job && `${jobTable([job])}\n${dataLine(job.data)}`,
      failed && failureText(failed),
    ];
    const value = toTagged({ job, failed }) as object;
    return { value, text: parts.filter((part) => part !== null).join('\n\n') };
  });
}

export function retry(context: CliContext): Promise<Answer> {
  const [name = '', id = ''] = context.words;
  return withStore(context, async (store) => {
    const queue = openQueue(store, name);
    if (await queue.retry(id)) return { value: { id }, text: `Added ${safeText(id)} again.` };
    if ((await queue.failed.get(id)) === undefined) throw noJob(context, 'failed job');
    throw usageError(
      `another job has the id of the failed job ${JSON.stringify(id)}; let it end, or remove it`,
    );
  });
}

export function remove(context: CliContext): Promise<Answer> {
  const [name = '', id = ''] = context.words;
  return withStore(context, async (store) => {
    const queue = openQueue(store, name);
    if (context.settings.isOn('failed')) {
      if ((await queue.failed.get(id)) === undefined) throw noJob(context, 'failed job');
      await queue.failed.del(id);
    } else if (!(await queue.remove(id))) throw noJob(context, 'waiting, delayed or running job');
    return { value: { id }, text: `Removed ${safeText(id)}.` };
  });
}

function jobTable(all: readonly JobInfo[]): string {
  const rows = all.map(({ id, status, timeMs, attempts, priority, error = '' }) => {
    const time = new Date(timeMs).toISOString();
    return [id, status, time, `${attempts}`, `${priority}`, error.slice(0, errorColumns)].map(
      safeText,
    );
  });
  return renderTable(['ID', 'STATUS', 'TIME', 'ATTEMPTS', 'PRIORITY', 'ERROR'], rows);
}

function failureText(job: FailedJob<unknown>): string {
  const { data, error, stack = error, causes = [], failedMs } = job;
  const lines = [stack, ...causes].join('\nCaused by: ').split('\n').map(safeText);
  const table = jobTable([{ ...job, status: 'failed', timeMs: failedMs }]);
  return [table, dataLine(data), ...lines].join('\n');
}

function dataLine(data: unknown): string {
  return `Data: ${JSON.stringify(toTagged(data))}`;
}

/** Ids and errors may have control characters. */
function safeText(text: string): string {
  return printable(Buffer.from(text));
}

function noJob({ words: [name, id] }: CliContext, what: string): ThemisError {
  const message = `the queue ${name} has no ${what} ${JSON.stringify(id)}; see themis queue jobs`;
  return new ThemisError('THEMIS_KEY_NOT_FOUND', message);
}
