/** The commands for running a long-lived node, as data. */

import type { CliCommand } from '../common/command.ts';
import { command } from '../common/define-command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { nodeFlags } from './flags.ts';

const node = command('node', async () => (await import('./run.ts')).run, {
  summary: 'run one node of a cluster',
  about:
    'Runs a node until it gets a signal. Nodes with empty folders and the same --peers create a ' +
    'cluster. Once it is a member, a node starts with --dir alone: it remembers its addresses, ' +
    'certificates, zone, objectives, archive and failover, and themis config shows which. Give ' +
    'the other flags, such as those of memory and logs, at each start. ' +
    'The first signal lets other nodes take over what this one leads; gRPC calls, and ' +
    'scans that outlast --drain-seconds here, have to be repeated. A second one stops it at ' +
    'once, which is as safe as a crash.',
  flags: nodeFlags,
  examples: [
    {
      line: 'themis node --dir n1 --listen a:7101 --peers a:7101,b:7101,c:7101 --certs tls',
      what: 'the first of three',
    },
    { line: 'themis node --dir ./n1', what: 'start it again' },
    { line: 'themis node --dir ./n1 --http 9101', what: 'with probes and metrics' },
  ],
  exits: [exitCodes.unhealthy],
  isOfNode: true,
});

const config: CliCommand = {
  path: ['config'],
  summary: 'show the settings of a node, and where each comes from',
  about:
    'Takes the flags of themis node and starts nothing: shows which value of each setting holds, ' +
    'and whether it comes from a flag, a variable, the file of --config or the last start of the ' +
    'node in --dir.',
  arguments: [],
  flags: nodeFlags,
  examples: [
    { line: 'themis config --dir ./n1', what: 'as themis node --dir ./n1 would start' },
    { line: 'themis config --config node.json -o json', what: 'for a program' },
  ],
  exits: [exitCodes.ok, exitCodes.usage],
  isOfNode: true,
  load: async () => (await import('./config.ts')).run,
};

export const nodeCommands: readonly CliCommand[] = [node, config];
