/** The commands `themis transaction ...`, as data. */
import type { CliArgument, CliCommand } from '../common/command.ts';
import { storeCommand } from '../common/define-command.ts';
import { exitCodes } from '../common/exit-codes.ts';

const idArgument: CliArgument = {
  name: 'id',
  description: 'the id of the transaction (see themis transaction list)',
};

const list = storeCommand('transaction list', async () => (await import('./run.ts')).list, {
  summary: 'list the transactions over several shards that have not ended',
  about:
    'Shows each transaction that has a lock or a record in a shard, the oldest first, and how ' +
    'many reads and transactions wait for it. They end by themselves within seconds, unless a ' +
    'shard has no leader. Then it lists what the other shards have, and exits with code 3.',
  examples: [
    { line: 'themis transaction list --endpoints 10.0.0.1:7101', what: 'for people' },
    { line: 'themis transaction list --dir ./data -o json', what: 'for programs' },
  ],
});

const show = storeCommand('transaction show', async () => (await import('./run.ts')).show, {
  summary: 'show one transaction that has not ended',
  about:
    'Shows the state of a transaction, the shards that it writes, the one that decides about it, ' +
    'and how many reads and transactions wait for its keys.',
  arguments: [idArgument],
  examples: [
    { line: 'themis transaction show 2-17-4 --endpoints 10.0.0.1:7101', what: 'for people' },
    { line: 'themis transaction show 2-17-4 --dir ./data -o json', what: 'for programs' },
  ],
  exits: [exitCodes.notFound],
});

const resolve = storeCommand(
  'transaction resolve',
  async () => (await import('./run.ts')).resolve,
  {
    summary: 'end a transaction now',
    about:
      'Asks the shard that decides about the transaction whether it is committed, and ends it so ' +
      'everywhere. One that is not committed is aborted; if its client still waits for it, it ' +
      'runs again. While that shard has no leader, nothing is changed.',
    arguments: [idArgument],
    examples: [
      { line: 'themis transaction resolve 2-17-4 --endpoints 10.0.0.1:7101', what: 'in a cluster' },
      { line: 'themis transaction resolve 2-17-4 --dir ./data', what: 'in a folder with shards' },
    ],
  },
);

export const transactionCommands: readonly CliCommand[] = [list, show, resolve];
