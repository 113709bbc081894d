/** The commands `themis chaos`, as data. */

import type { CliCommand } from '../common/command.ts';
import { command } from '../common/define-command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import type { Flag } from '../common/flag.ts';
import { connectionFlags } from '../common/shared-flags.ts';

const runFlags: readonly Flag[] = [
  { key: 'all', kind: 'switch', description: 'every scenario, each on a new cluster' },
  {
    key: 'seconds',
    kind: 'number',
    isWhole: false,
    min: 1,
    // The checkers hold the whole history in memory.
    max: 1_800,
    description: 'how long clients work, at least (default: 10, with --endpoints 60)',
  },
  {
    key: 'extraSeconds',
    kind: 'number',
    min: 0,
    max: 1_800,
    default: 120,
    description: 'how much longer they may work while a check lacks evidence',
  },
  {
    key: 'seed',
    kind: 'number',
    min: 0,
    description: 'repeats the faults of the run that printed it (default: a new one)',
  },
  {
    key: 'workloads',
    kind: 'list',
    placeholder: 'names',
    description:
      'only these, beside writes: registers, lists, bank, watch, sagas, leases, commits, ' +
      'expiry, snapshots, overwrites, shapes, collections, queue, skew, scans, pages, counters, ' +
      'meters',
  },
  {
    key: 'protocol',
    kind: 'choice',
    choices: ['two-phase', 'three-phase', 'percolator'],
    description: 'how transactions commit (default: by the seed); skew and leases also use others',
  },
  {
    key: 'page',
    kind: 'text',
    placeholder: 'file.html',
    default: 'themis-chaos.html',
    description: 'the page with the timeline',
  },
  {
    key: 'from',
    kind: 'text',
    placeholder: 'folder',
    description: 'for rolling-upgrade: the package that the nodes start with',
  },
  { key: 'keep', kind: 'switch', description: 'leave histories and folders of nodes behind' },
  ...connectionFlags.map((flag): Flag => {
    const description = 'nodes of your cluster, in place of a scenario: you cause the faults';
    return flag.key === 'endpoints' ? { ...flag, description } : flag;
  }),
];

const list = command('chaos list', async () => (await import('./run.ts')).list, {
  summary: 'list the scenarios of faults',
  about:
    'Prints the name of each scenario that themis chaos run plays, and its faults. Each ' +
    'is judged by the same checkers; some also demand that no put fails.',
  examples: [
    { line: 'themis chaos list', what: 'for people' },
    { line: 'themis chaos list -o json', what: 'for programs' },
  ],
});

const run = command('chaos run', async () => (await import('./run.ts')).run, {
  summary: 'inject faults into a cluster under load, and check what its clients saw',
  about:
    'Starts nodes and three client processes in a temporary folder (below --dir, if it is ' +
    'given), injects the faults of a scenario, and checks the history of every call. Goes on ' +
    'until each check has its evidence. Prints availability, the longest gap and the verdict, ' +
    'and writes a page with the timeline. Exits with 3 when a check fails, and with 1 when one ' +
    'lacks evidence or could not be made. Needs no root. With --endpoints the clients work on ' +
    'your cluster, in keys that they delete again, and inject nothing.',
  arguments: [{ name: 'scenario', description: 'see themis chaos list', isOptional: true }],
  flags: runFlags,
  examples: [
    { line: 'themis chaos run leader-kill', what: 'one scenario' },
    { line: 'themis chaos run --all', what: 'every scenario, and one page' },
    { line: 'themis chaos run mixed --seconds 600 --seed 7', what: 'the same faults again' },
    { line: 'themis chaos run --endpoints a:7101 --certs ./certs', what: 'while you pull cables' },
  ],
  exits: [exitCodes.unhealthy],
});

const client = command('chaos-client', async () => (await import('./run.ts')).runClient, {
  summary: 'make calls as ordered on stdin',
  about: 'Started by themis chaos run: a client process that records its calls.',
  arguments: [{ name: 'job', description: 'JSON' }],
  examples: [],
  isHidden: true,
});

export const chaosCommands: readonly CliCommand[] = [list, run, client];
