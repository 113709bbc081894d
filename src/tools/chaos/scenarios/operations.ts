/** Scenarios in which an operator changes the cluster while clients work. */
import { messageOf } from '../../../runtime/base/index.ts';
import type { GroupStatus } from '../../../store/contract/index.ts';
import { clientHosts } from '../rig/clients.ts';
import { founders, numberOfNode } from '../rig/own-cluster.ts';
import { firstShards } from '../workloads/first-shards.ts';
import { killNode } from './process-faults.ts';
import type { ChaosScenario, Stage } from './stage.ts';

export const splitsMax = 8;
const newcomer = 'node-4';

export function restartNode(stage: Stage, host: string, verb = 'restart'): Promise<void> {
  const { cluster, clients } = stage;
  return stage.act(`${verb} ${host}`, [host], async () => {
    await cluster.end([host], 'SIGTERM');
    await clients.writesGoOn();
    await cluster.start([host]);
    await cluster.healthy();
  });
}

async function restartAll(stage: Stage, verb: string): Promise<void> {
  for (const host of founders) await restartNode(stage, host, verb);
}

/** Splits a shard, and runs `meanwhile` while its keys move. */
export async function splitShard(
  stage: Stage,
  meanwhile?: (shard: number) => Promise<void>,
  shard = stage.pick(firstShards),
): Promise<void> {
  const filled = async (): Promise<number> => {
    const { groups } = await stage.deps.place.db.health();
    return groups.filter(({ slots }) => slots > 0).length;
  };
  const before = await filled();
  await stage.act(`split shard ${shard}`, [], async () => {
    // Faults may delay the reply; the wait below checks whether the split has begun.
    const begin = () =>
      stage.operate('shard', 'split', shard).catch((error: unknown) => {
        if (!messageOf(error).includes('THEMIS_OUTCOME_UNKNOWN')) throw error;
      });
    // It is refused while the split before still deletes its copies.
    await stage.site.retried('the split begins', begin);
    await meanwhile?.(shard);
    await stage.site.until(`shard ${shard} is split`, async () => (await filled()) > before);
  });
}

/** One client makes every kind of read, the next every write, until the result is called. */
export async function makeEveryCall({ clients }: Stage, hosts: readonly string[]) {
  await Promise.all(hosts.map((host, at) => clients.aim(host, at ? 'every-write' : 'every-read')));
  return () => Promise.all(hosts.map((host) => clients.cease(host)));
}

async function splitUnderEveryCall(stage: Stage): Promise<void> {
  const cease = await makeEveryCall(stage, clientHosts.slice(1));
  await splitShard(stage).finally(cease);
}

async function killWhileSplitting(stage: Stage, shard: number): Promise<void> {
  for (const group of [0, shard]) {
    await killNode(stage, await stage.leader(group));
    await stage.cluster.healthy();
  }
}

export function holders(groups: readonly GroupStatus[], shard: number): number[] {
  return groups.find(({ group }) => group === shard)?.replicas.map(({ node }) => node) ?? [];
}

function join(stage: Stage): Promise<void> {
  const { cluster } = stage;
  return stage.act(`add ${newcomer}`, [newcomer], async () => {
    await cluster.start([newcomer]);
    // Fifteen replicas on four nodes, those of the metadata shard included.
    await cluster.until(`${newcomer} has its share of the replicas`, (groups) => {
      const own = groups.filter(({ group }) => holders(groups, group).includes(4));
      return own.length >= 3 && groups.every(({ replicas }) => replicas.length === 3);
    });
    await cluster.healthy();
  });
}

async function moveShard(stage: Stage): Promise<void> {
  const { cluster } = stage;
  await join(stage);
  const shard = stage.pick(firstShards);
  const from = numberOfNode((await stage.leader(shard)).host);
  const before = holders(await cluster.until('shards are listed', () => true), shard);
  const to = [1, 2, 3, 4].find((node) => !before.includes(node)) ?? from;
  const plan = `move the replica of the leader of shard ${shard} to another node`;
  await stage.act(plan, [`node-${from}`, `node-${to}`], async () => {
    await stage.operate('shard', 'move', shard, from, to);
    await cluster.until(`shard ${shard} has moved`, (groups) => {
      return holders(groups, shard).includes(to) && !holders(groups, shard).includes(from);
    });
  });
}

async function replaceNode(stage: Stage): Promise<void> {
  const { cluster, site } = stage;
  const { host } = stage.node();
  await join(stage);
  await stage.act(`take ${host} out`, [host], async () => {
    await stage.operate('cluster', 'leave', numberOfNode(host));
    const db = await cluster.operator();
    await site.until(`${host} is no longer listed`, async () => {
      const { nodes = [] } = await db.health();
      return nodes.length > 0 && nodes.every(({ node }) => node !== numberOfNode(host));
    });
    await cluster.healthy();
    await cluster.end([host], 'SIGTERM');
  });
}

async function changeAddresses(stage: Stage, hosts: readonly string[]): Promise<void> {
  const { cluster } = stage;
  await stage.act(`restart ${hosts.join(', ')} at another address`, hosts, async () => {
    await cluster.end(hosts, 'SIGTERM');
    for (const host of hosts) cluster.readdress(host);
    await cluster.start(hosts);
  });
}

/** The fence reaches a partitioned node as soon as its links are restored. */
async function fenceNode(stage: Stage): Promise<void> {
  const { cluster, site } = stage;
  const { role, host, peers } = await stage.leader();
  const exited = cluster.expectExit(host);
  await stage.fault(`cut ${role} off, and fence it`, [host], async () => {
    cluster.links.cut([host], peers);
    await stage.clients.writesGoOn();
    await site.command('node', 'fence', `${numberOfNode(host)}`, ...cluster.reach(peers));
    return () => cluster.links.heal();
  });
  const message = await exited();
  stage.expect(/INCARNATION_STALE/.test(message), `A fenced node ended with: ${message}`);
  await stage.act('start the fenced node again', [host], () => cluster.start([host]));
}

export const operationScenarios: readonly ChaosScenario[] = [
  {
    name: 'rolling-restart',
    summary: 'all nodes restart, one after the other',
    round: (stage) => restartAll(stage, 'restart'),
    roundsMax: 1,
    isSmooth: true,
  },
  {
    name: 'rolling-upgrade',
    summary: 'nodes of the previous release (--from) restart as this one, one after the other',
    round: (stage) => restartAll(stage, 'upgrade'),
    roundsMax: 1,
    isUpgrade: true,
    // The clients are of the other release, so the workloads keep to its plain calls.
    without: [
      'leases',
      'commits',
      'expiry',
      'snapshots',
      'overwrites',
      'shapes',
      'collections',
      'queue',
      'skew',
      'scans',
      'pages',
      'meters',
    ],
  },
  {
    name: 'shard-split',
    summary: 'shards are split',
    round: splitUnderEveryCall,
    needs: 'registers',
    probes: ['call followed a split'],
    roundsMax: splitsMax,
  },
  {
    name: 'split-with-kills',
    summary: 'the leaders of the metadata and of the shard are killed during a split',
    round: (stage) => splitShard(stage, (shard) => killWhileSplitting(stage, shard)),
    roundsMax: 2,
  },
  {
    name: 'shard-move',
    summary: 'a node joins, and the replica that leads a shard moves',
    round: moveShard,
    roundsMax: 1,
    moreAddresses: 1,
    isSmooth: true,
  },
  {
    name: 'node-replaced',
    summary: 'a node joins, and another one leaves',
    round: replaceNode,
    probes: ['members: promote', 'members: remove'],
    roundsMax: 1,
    moreAddresses: 1,
    isSmooth: true,
  },
  {
    name: 'node-fenced',
    summary: 'a leader that is cut off is fenced, and joins again as an empty node',
    round: fenceNode,
    roundsMax: 1,
  },
  {
    name: 'address-change',
    summary: 'a node comes back at another address',
    round: (stage) => changeAddresses(stage, [stage.node().host]),
    roundsMax: 1,
    moreAddresses: 1,
  },
  {
    name: 'all-addresses-change',
    summary: 'all nodes come back at other addresses',
    round: (stage) => changeAddresses(stage, founders),
    roundsMax: 1,
    moreAddresses: 3,
  },
];
