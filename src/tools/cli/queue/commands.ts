/** The commands `themis queue ...`, as data. */
import type { CliCommand } from '../common/command.ts';
import { dataCommand } from '../common/define-command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { limitFlag } from '../common/shared-flags.ts';
import { statusChoices } from './statuses.ts';

const name = { name: 'queue', description: 'the name of the queue (see themis queue list)' };
const id = { name: 'id', description: 'the id of the job (see themis queue jobs)' };

const list = dataCommand('queue list', async () => (await import('./run.ts')).list, {
  summary: 'list the job queues',
  about:
    'Counts the jobs of each queue by status, and shows how long the oldest has been due. ' +
    'A queue without any job, schedule or failure has no keys, and is not listed.',
  examples: [
    { line: 'themis queue list --dir ./data', what: 'for people' },
    { line: 'themis queue list --dir ./data -o json', what: 'for programs' },
  ],
});

const jobs = dataCommand('queue jobs', async () => (await import('./run.ts')).jobs, {
  summary: 'list the jobs of a queue',
  about:
    'Shows each job with its attempts and last error. TIME is when it started, failed, began to ' +
    'wait, or will be due. A schedule counts as delayed between its runs.',
  arguments: [name],
  flags: [
    { key: 'status', kind: 'choice', choices: statusChoices, description: 'only these jobs' },
    limitFlag('at most so many of each status', 100),
  ],
  examples: [
    { line: 'themis queue jobs mails --dir ./data', what: 'of every status' },
    { line: 'themis queue jobs mails --status running --dir ./data', what: 'find one that hangs' },
  ],
});

const show = dataCommand('queue show', async () => (await import('./run.ts')).show, {
  summary: 'show one job with its data and its failure',
  about:
    'Shows the job with this id, and the failed job with its stack and causes. ' +
    'Both can exist at once, if the id was added again after its failure.',
  arguments: [name, id],
  examples: [
    { line: 'themis queue show mails welcome --dir ./data', what: 'for people' },
    { line: 'themis queue show mails welcome --dir ./data -o json', what: 'for programs' },
  ],
  exits: [exitCodes.notFound],
});

const retry = dataCommand('queue retry', async () => (await import('./run.ts')).retry, {
  summary: 'add a failed job again',
  about:
    'The job keeps its id and its due time, gets all its attempts anew, and goes to the end of ' +
    'its priority. The command is refused while another job with its id waits or runs.',
  arguments: [name, id],
  examples: [
    { line: 'themis queue retry mails welcome --dir ./data', what: 'when the cause is gone' },
    { line: 'themis queue retry mails welcome --endpoints 10.0.0.1:7101', what: 'in a cluster' },
  ],
  exits: [exitCodes.notFound],
});

const remove = dataCommand('queue remove', async () => (await import('./run.ts')).remove, {
  summary: 'remove a job or a schedule',
  about:
    'If the job is running, its worker aborts the signal of the job. ' +
    'It is listed as running until its handler has returned. Failed jobs need --failed.',
  arguments: [name, id],
  flags: [{ key: 'failed', kind: 'switch', description: 'remove the failed job with this id' }],
  examples: [
    { line: 'themis queue remove mails welcome --dir ./data', what: 'one that waits or runs' },
    { line: 'themis queue remove mails welcome --failed --dir ./data', what: 'a failed one' },
  ],
  exits: [exitCodes.notFound],
});

export const queueCommands: readonly CliCommand[] = [list, jobs, show, retry, remove];
