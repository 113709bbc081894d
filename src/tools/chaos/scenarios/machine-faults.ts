/** Scenarios in which clocks step, and disks are slow, full, broken or lost. */

import { limits } from '../../../runtime/config/index.ts';
import type { InjectedDisk } from '../../../runtime/io/index.ts';
import { clientHosts } from '../rig/clients.ts';
import { founders, numberOfNode } from '../rig/own-cluster.ts';
import type { ChaosScenario, Stage } from './stage.ts';

/** Below five minutes, the time by which certificates are backdated. */
const clockStepsSeconds = [3, 45, 240];
const slowDiskMs = 400;
/** The steps of a join then outlast its deadline together, and no single step deposes a leader. */
const joinDiskMs = 900;
/** Puts take the nodes in rotation, so each node is the first source of some of these values. */
const largeValues = 9;
/** These stand for 16 MiB of puts. Leaders have then truncated their logs, and must send a copy. */
const overwriteRecords = 140;

/** Steps one clock forward and another back; ending the fault steps both again. */
function stepClocks(stage: Stage, hosts: readonly string[]): Promise<void> {
  const ahead = stage.pick(hosts);
  const behind = stage.pick(hosts.filter((host) => host !== ahead));
  const seconds = stage.pick(clockStepsSeconds);
  const set = (clockMs: number): void => {
    stage.site.inject(ahead, { clockMs });
    stage.site.inject(behind, { clockMs: -clockMs });
  };
  const plan = `set the clock of ${ahead} ${seconds} s ahead and that of ${behind} as far back`;
  return stage.fault(plan, [ahead, behind], () => {
    set(seconds * 1000);
    return () => set(0);
  });
}

/** Returns a function that clears the disk faults. */
function withDisks({ site }: Stage, hosts: readonly string[], disk: InjectedDisk): () => void {
  for (const host of hosts) site.inject(host, { disk });
  return () => {
    for (const host of hosts) site.inject(host, { disk: { kind: 'working' } });
  };
}

function atLeadersDisk(verb: string, disk: InjectedDisk) {
  return async (stage: Stage): Promise<void> => {
    const { role, host } = await stage.leader();
    await stage.fault(`${verb} the disk of ${role}`, [host], () => withDisks(stage, [host], disk));
  };
}

export const hangDisk = atLeadersDisk('hang', { kind: 'hung' });

/** Gets must pass the node, and health must name it. */
async function hangReads(stage: Stage): Promise<void> {
  const { site, deps } = stage;
  const { role, host } = await stage.leader();
  const large = deps.place.db.sublevel(`${deps.place.name}-large`);
  const keys = Array.from({ length: largeValues }, (_, at) => `{large}/${at}`);
  const value = 'v'.repeat(limits.clusterInlineBytesMax + 1);
  for (const key of keys) await site.retried('a large value is put', () => large.put(key, value));
  await stage.act(`hang the reads of large values at ${role}`, [host], async () => {
    const mend = withDisks(stage, [host], { kind: 'unreadable' });
    let read = 0;
    const gets = keys.map(async (key) => {
      const found = await site.retried('a large value is read', () => large.get(key));
      if (found === value) read++;
    });
    const isRead = stage.soon(() => read === keys.length);
    const isNamed = stage.soon(async () => {
      const { findings } = await deps.place.db.health();
      return findings.some((text) => text.startsWith(`Node ${numberOfNode(host)}: its disk hangs`));
    });
    const [hasPassed, isHit] = await Promise.all([isRead, isNamed]).finally(mend);
    stage.expect(hasPassed, `Gets of large values waited for the disk of ${host}.`);
    stage.shot(() => isHit);
    await Promise.all(gets);
  });
  // The run's last check expects only the keys of its clients.
  await site.retried('the large values are deleted', () => large.clear());
}

/** The one start must count as one replacement, however often the node repeats its join. */
async function joinBesideSlowDisks(stage: Stage): Promise<void> {
  const { cluster, site, deps } = stage;
  const host = stage.pick((await stage.leader(0)).peers);
  const incarnation = async (): Promise<number> => {
    const { nodes } = await site.retried('the nodes are listed', () => deps.place.db.health());
    return nodes.find(({ node }) => node === numberOfNode(host))?.incarnation ?? 0;
  };
  const before = await incarnation();
  await stage.act(`replace ${host} beside slow disks`, founders, async () => {
    await cluster.end([host], 'SIGKILL');
    await cluster.replaceFolder(host, null);
    const mend = withDisks(stage, stage.node(host).peers, { kind: 'slow', ms: joinDiskMs });
    const staySlow = async (): Promise<void> => {
      const isHit = await stage.soon(async () => (await incarnation()) > before);
      stage.shot(() => isHit);
      await site.sleep(3 * limits.metadataCallMs);
    };
    await Promise.all([cluster.start([host]), staySlow().finally(mend)]);
  });
  await cluster.healthy();
  const joins = (await incarnation()) - before;
  stage.expect(joins === 1, `One start of ${host} counted as ${joins} replacements.`);
}

/** A node whose log failed must be restarted, as its service manager would do. */
async function breakDisk(stage: Stage): Promise<void> {
  const { cluster } = stage;
  const { role, host } = await stage.leader();
  const exited = cluster.expectExit(host);
  await stage.fault(`fail the writes of ${role}`, [host], () => {
    const mend = withDisks(stage, [host], { kind: 'broken' });
    return async () => {
      cluster.signal(host, 'SIGKILL');
      await exited();
      mend();
      await cluster.start([host]);
    };
  });
}

/** Each round picks the next node, so that eventually none has its original folder. */
async function loseDisk(stage: Stage): Promise<void> {
  const { cluster } = stage;
  await stage.soon(() => stage.clients.records('overwrites').length >= overwriteRecords);
  const host = `node-${1 + (stage.round % founders.length)}`;
  return stage.fault(`kill ${host} and delete its folder`, [host], async () => {
    await cluster.end([host], 'SIGKILL');
    await cluster.replaceFolder(host, null);
    return () => cluster.start([host]);
  });
}

async function bringBackOldFolder(stage: Stage): Promise<void> {
  const { cluster, clients } = stage;
  const { host } = stage.node();
  await stage.act(`copy the folder of ${host}`, [host], async () => {
    await cluster.end([host], 'SIGTERM');
    await cluster.replaceFolder('old', host);
    await cluster.start([host]);
  });
  await clients.writesGoOn();
  await stage.act(`kill ${host}, and start it with that copy`, [host], async () => {
    await cluster.end([host], 'SIGKILL');
    await cluster.replaceFolder(host, 'old');
    await cluster.start([host]);
  });
}

export const machineScenarios: readonly ChaosScenario[] = [
  {
    name: 'node-clock-steps',
    summary: 'the clocks of two nodes step apart by up to eight minutes, and back',
    round: (stage) => stepClocks(stage, founders),
    // Values expire by the clocks of the nodes, which have to agree.
    without: ['expiry', 'shapes', 'collections'],
    isSmooth: true,
  },
  {
    name: 'client-clock-steps',
    summary: 'the same for two clients',
    round: (stage) => stepClocks(stage, clientHosts),
    // Jobs are due by the clocks of the clients.
    without: ['queue'],
  },
  {
    name: 'disk-slow',
    summary: `each write of a leader takes ${slowDiskMs} ms`,
    round: atLeadersDisk('slow down', { kind: 'slow', ms: slowDiskMs }),
  },
  { name: 'disk-hung', summary: 'the writes of a leader do not return', round: hangDisk },
  {
    name: 'disk-unreadable',
    summary: "a leader's reads of large values do not return",
    round: hangReads,
    aim: { what: 'hangs that health has named', needed: 1 },
    roundsMax: 1,
  },
  {
    name: 'disk-slow-join',
    summary: 'a node comes back with an empty folder while the other disks are slow',
    round: joinBesideSlowDisks,
    flags: () => ['--election-timeout-ms', `${limits.adaptiveTimeoutMsMax}`],
    aim: { what: 'joins beside slow disks', needed: 1 },
    roundsMax: 1,
  },
  {
    name: 'disk-full',
    summary: 'the disk of a leader has no space left',
    round: atLeadersDisk('fill', { kind: 'full' }),
  },
  {
    name: 'all-disks-full',
    summary: 'no node has space left',
    round: (stage) => {
      const fill = () => withDisks(stage, founders, { kind: 'full' });
      return stage.fault('fill all disks', founders, fill, { blocks: true });
    },
  },
  {
    name: 'disk-broken',
    summary: 'the writes of a leader fail with EIO, until it is started again',
    round: breakDisk,
  },
  {
    name: 'disk-lost',
    summary: 'one node after the other comes back with an empty folder',
    round: loseDisk,
    flags: () => ['--snapshot-log-bytes', '4MiB', '--segment-bytes', '4MiB'],
    needs: 'overwrites',
    probes: ['copy installed', 'members: promote', 'repair ended'],
    isSmooth: true,
  },
  {
    name: 'old-folder',
    summary: 'a node comes back with an older copy of its folder',
    round: bringBackOldFolder,
    probes: ['older folder rejected'],
    isSmooth: true,
  },
];
