/** The commands `themis lease ...`, as data. */
import type { CliCommand } from '../common/command.ts';
import { dataCommand } from '../common/define-command.ts';
import { exitCodes } from '../common/exit-codes.ts';

const list = dataCommand('lease list', async () => (await import('./run.ts')).list, {
  summary: 'list the leases that are held or waited for',
  about:
    'Shows each lease with its holder and token, the time until it expires without a renewal, ' +
    'and the number of its waiters. The token rises with each new holder, and fences the former.',
  examples: [
    { line: 'themis lease list --dir ./data', what: 'for people' },
    { line: 'themis lease list --dir ./data -o json', what: 'for programs' },
  ],
});

const show = dataCommand('lease show', async () => (await import('./run.ts')).show, {
  summary: 'show the holder of one lease',
  about:
    'Shows the holder of one lease, its token, the time until it expires without a renewal, and ' +
    'the number of its waiters. A lease without holder and waiters does not exist: the exit code ' +
    'is 4 then.',
  arguments: [{ name: 'name', description: 'the name of the lease' }],
  examples: [
    { line: 'themis lease show indexer --dir ./data', what: 'of an embedded store' },
    { line: 'themis lease show indexer --endpoints 10.0.0.1:7101', what: 'in a cluster' },
  ],
  exits: [exitCodes.notFound],
});

export const leaseCommands: readonly CliCommand[] = [list, show];
