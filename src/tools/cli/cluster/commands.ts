/** The commands `themis cluster ...` as data. */

import { eventLevels } from '../../../runtime/base/index.ts';
import type { CliArgument, CliCommand } from '../common/command.ts';
import { command, type Declared, storeCommand } from '../common/define-command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { connectionFlags, limitFlag } from '../common/shared-flags.ts';

const status = command('cluster status', async () => (await import('./status.ts')).run, {
  summary: 'say whether a cluster is healthy, and what may still fail',
  about:
    'Asks every node. The first sentence says whether all data can be read and written, and how ' +
    'many further nodes may fail; then come the nodes and shards. Exits with code 3 when a part ' +
    'of the data is unavailable. With --dir it takes address and certificates from the folder of ' +
    'a node.',
  flags: connectionFlags,
  examples: [
    {
      line: 'themis cluster status --endpoints 10.0.0.7:7101 --certs ./certs',
      what: 'as a client',
    },
    { line: 'themis cluster status --dir ./n1', what: 'on the machine of a node' },
    { line: 'themis cluster status --dir ./n1 -o json', what: 'for a program' },
  ],
  exits: [exitCodes.unhealthy],
  isOfNode: true,
});

const events = storeCommand('cluster events', async () => (await import('./events.ts')).run, {
  summary: 'list recent events: elections, joins, certificates, clears, repairs',
  about:
    'Asks every node, and needs no majority. Each node keeps up to 1,000 events, also over a ' +
    'restart. An event that several nodes saw within 5 s is listed once. With the --dir of an ' +
    'embedded store it lists the events of that store.',
  flags: [
    {
      key: 'since',
      kind: 'text',
      placeholder: 'age|time',
      description: 'from then on: 30m, 2d, 2026-06-01T12:00Z',
    },
    {
      key: 'level',
      kind: 'choice',
      choices: eventLevels,
      default: 'info',
      description: 'this level and above',
    },
    limitFlag('at most so many, the newest', 100),
  ],
  examples: [
    { line: 'themis cluster events --dir ./n1', what: 'on the machine of a node' },
    { line: 'themis cluster events --dir ./n1 --since 1h --level warn', what: 'recent trouble' },
  ],
  isOfNode: true,
});

const nodeArgument: CliArgument = {
  name: 'node',
  description: 'the number of the node (see themis cluster status)',
};

/** A change that the leader of the metadata shard records and all nodes carry out. */
function change(path: string, { flags = [], ...declared }: Declared): CliCommand {
  const load = async () => (await import('./change.ts')).run;
  return command(path, load, {
    ...declared,
    flags: [...connectionFlags, ...flags],
    isOfNode: true,
  });
}

const leave = change('cluster leave', {
  summary: 'take a node out of the cluster',
  about:
    'The replicas of the node move to others while clients go on. When themis cluster status ' +
    'does not list it any more, it may be stopped for good. With no more nodes than ' +
    'replicas there is no place for them: add a node first.',
  arguments: [nodeArgument],
  examples: [
    { line: 'themis cluster leave 3 --dir ./n1', what: 'on the machine of any node' },
    { line: 'themis cluster leave 3 --endpoints a:7101 --certs ./certs', what: 'as a client' },
  ],
});

const stay = change('cluster stay', {
  summary: 'keep a node that was to leave',
  about:
    'Cancels themis cluster leave, as long as the node is listed by themis cluster status. It ' +
    'keeps the replicas that have not moved yet.',
  arguments: [nodeArgument],
  examples: [
    { line: 'themis cluster stay 3 --dir ./n1', what: 'on the machine of any node' },
    { line: 'themis cluster stay 3 --endpoints a:7101 --certs ./certs', what: 'as a client' },
  ],
});

const replicas = change('cluster replicas', {
  summary: 'set how many copies each shard has',
  about:
    'Replicas are added or removed one at a time, while clients go on. Five need five nodes; ' +
    'themis cluster status says when two may fail.',
  arguments: [{ name: 'count', description: '3, or 5 to let any two nodes fail' }],
  examples: [
    { line: 'themis cluster replicas 5 --dir ./n1', what: 'on the machine of any node' },
    {
      line: 'themis cluster replicas 3 --endpoints a:7101 --certs ./certs',
      what: 'back to three',
    },
  ],
});

const drain = change('node drain', {
  summary: 'move leadership away from a node before it is stopped',
  about:
    'Other nodes take over, and no call fails. The node keeps its replicas and copies writes, ' +
    'but leads only if no other node can, until it is started again. The answer says whether ' +
    'it may be stopped. One that gets a signal does this by itself.',
  arguments: [nodeArgument],
  examples: [
    { line: 'themis node drain 3 --dir ./n1', what: 'on the machine of any node' },
    { line: 'themis node drain 3 --endpoints a:7101 --certs ./certs', what: 'as a client' },
  ],
});

const fence = change('node fence', {
  summary: 'end a node at once, and rebuild its data on others',
  about:
    'For a node that misbehaves or is gone. All others refuse its process from then on, and it ' +
    'exits when it reaches one. Started again, it rejoins without its data. Refused if a shard ' +
    'would lose its majority, or a value its only copy.',
  arguments: [nodeArgument],
  examples: [
    { line: 'themis node fence 3 --dir ./n1', what: 'on the machine of any node' },
    { line: 'themis node fence 3 --dir ./n1 --dry-run', what: 'ask whether it is safe' },
  ],
  flags: [{ key: 'dryRun', kind: 'switch', description: 'check the fence, and change nothing' }],
});

const shards = command('shard list', async () => (await import('./status.ts')).listShards, {
  summary: 'show where each shard is, and who leads it',
  about:
    'Asks every node. Behind is the lag of the slowest responding replica, in entries of the ' +
    'log. A shard without a leader waits for a majority of its nodes.',
  flags: connectionFlags,
  examples: [
    { line: 'themis shard list --dir ./n1', what: 'on the machine of any node' },
    { line: 'themis shard list --endpoints a:7101 --certs ./certs', what: 'as a client' },
  ],
  isOfNode: true,
});

const waitFlag = {
  key: 'wait',
  kind: 'switch',
  description: 'show the progress, and exit when the work has ended',
} as const;

const move = change('shard move', {
  summary: 'move one replica of a shard to another node',
  about:
    'The new replica learns and votes before the old one goes, while clients go on. Nodes ' +
    'spread replicas by themselves when one joins or leaves; this is for single ones.',
  arguments: [
    { name: 'shard', description: 'the number of the shard' },
    { name: 'from', description: 'a node that has a replica of it' },
    { name: 'to', description: 'a node that has none' },
  ],
  flags: [waitFlag],
  examples: [
    { line: 'themis shard move 2 1 4 --dir ./n1', what: 'shard 2 from node 1 to node 4' },
    { line: 'themis shard move 2 1 4 --endpoints a:7101 --certs ./certs', what: 'as a client' },
  ],
});

const split = change('shard split', {
  summary: 'move half of the keys of a shard to a new one',
  about:
    'Other nodes may lead the new shard, so that it takes a half of the work, too. Clients go ' +
    'on meanwhile. themis shard list shows the slots of each shard. All nodes have to run, and ' +
    'one shard is split at a time.',
  arguments: [{ name: 'shard', description: 'the number of the shard' }],
  flags: [waitFlag],
  examples: [
    { line: 'themis shard split 2 --dir ./n1', what: 'on the machine of any node' },
    { line: 'themis shard split 2 --endpoints a:7101 --certs ./certs', what: 'as a client' },
  ],
});

const compare = storeCommand('shard compare', async () => (await import('./compare.ts')).run, {
  summary: 'compare the replicas of all shards, and name the keys that differ',
  about:
    'Reads every key on every replica while clients go on; nodes also do this daily. A replica ' +
    'that differs from a quorum is rebuilt. Exits with code 3 if replicas differ, and otherwise ' +
    'with code 1 if one could not be compared. --dir is a node, or a store with replicas.',
  arguments: [
    { name: 'shard', description: 'only this one; 0 is the metadata shard', isOptional: true },
  ],
  examples: [
    { line: 'themis shard compare --dir ./data', what: 'a store with replicas' },
    { line: 'themis shard compare 2 --endpoints a:7101 --certs ./certs', what: 'one shard' },
  ],
  isOfNode: true,
});

const recover = command('cluster recover', async () => (await import('./recover.ts')).run, {
  summary: 'go on from the folders that are left after a majority was lost',
  about:
    'Reads the folders of all surviving nodes, which must be stopped, and says what may be lost; ' +
    'without --yes it changes nothing and exits with code 1. With --yes the survivors become the ' +
    'cluster, and refuse the other nodes unless those rejoin without their data.',
  arguments: [
    { name: 'folder...', description: 'those of the survivors (default: --dir)', isOptional: true },
  ],
  flags: [
    { key: 'yes', kind: 'switch', description: 'accept the loss, and change the folders' },
    {
      key: 'ignoreRunning',
      kind: 'switch',
      description: 'leave out nodes whose addresses accept connections',
    },
  ],
  examples: [
    { line: 'themis cluster recover ./n1', what: 'what may be lost' },
    { line: 'themis cluster recover ./n1 ./n4 --yes', what: 'go on with two of five nodes' },
  ],
  exits: [exitCodes.unhealthy],
});

export const clusterCommands: readonly CliCommand[] = [
  status,
  events,
  leave,
  stay,
  replicas,
  recover,
  drain,
  fence,
  shards,
  move,
  split,
  compare,
];
