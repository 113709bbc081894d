/** The commands `themis saga ...`, as data. */
import type { CliArgument, CliCommand } from '../common/command.ts';
import { dataCommand } from '../common/define-command.ts';
import { exitCodes } from '../common/exit-codes.ts';

const idArgument: CliArgument = {
  name: 'id',
  description: 'the id of the saga (see themis saga list)',
};

const list = dataCommand('saga list', async () => (await import('./run.ts')).list, {
  summary: 'list the sagas that have not ended',
  about:
    'Shows each saga that runs, is compensated or is parked, with its step. A parked one cannot ' +
    'go on by itself, and the list says why. Exits with code 3 when there is one. The id of a ' +
    'saga in a sublevel begins with its prefix, such as !shop!.',
  examples: [
    { line: 'themis saga list --dir ./data', what: 'for people' },
    { line: 'themis saga list --dir ./data -o json', what: 'for programs' },
  ],
});

const show = dataCommand('saga show', async () => (await import('./run.ts')).show, {
  summary: 'show one saga with its input and results',
  about:
    'Shows the state of a saga, what it was called with, what its steps returned, and why it ' +
    'turned back or is parked. One that has ended is kept for a week.',
  arguments: [idArgument],
  examples: [
    { line: 'themis saga show order-17 --dir ./data', what: 'for people' },
    { line: 'themis saga show order-17 --dir ./data -o json', what: 'for programs' },
  ],
  exits: [exitCodes.notFound],
});

const resume = dataCommand('saga resume', async () => (await import('./run.ts')).resume, {
  summary: 'let a parked saga go on',
  about:
    'Calls the function again that has failed too often. Remove the cause first. The application ' +
    'that has the saga registered goes on with it: within seconds when it runs, else at its start.',
  arguments: [idArgument],
  examples: [
    { line: 'themis saga resume order-17 --dir ./data', what: 'when the cause is gone' },
    { line: 'themis saga resume order-17 --endpoints 10.0.0.1:7101', what: 'in a cluster' },
  ],
});

export const sagaCommands: readonly CliCommand[] = [list, show, resume];
