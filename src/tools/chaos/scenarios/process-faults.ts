/** Scenarios in which processes are killed, stopped, or started twice. */
import { join } from 'node:path';
import { messageOf } from '../../../runtime/base/index.ts';
import { clientHosts } from '../rig/clients.ts';
import { founders } from '../rig/own-cluster.ts';
import type { ChaosScenario, Stage, StageTarget } from './stage.ts';

/** Longer than a client waits for a leader. */
const longStopMs = 12_000;

/** A limit of processor time stops each node for up to this long, and for this share of the time. */
const throttleMsMax = 400;
const throttledShare = 0.85;

export function killNode(stage: Stage, { role, host }: StageTarget): Promise<void> {
  return stage.fault(`kill ${role}`, [host], () => killed(stage, [host]));
}

export function stopNode(stage: Stage, { role, host }: StageTarget, ms = stage.faultMs) {
  return stage.fault(`stop ${role}`, [host], () => stopped(stage, [host]), { ms });
}

export function killClient(stage: Stage): Promise<void> {
  const host = stage.client();
  return stage.fault(`kill ${host}`, [host], () => killedClient(stage, host));
}

export function stopClient(stage: Stage): Promise<void> {
  const host = stage.client();
  return stage.fault(`stop ${host}`, [host], () => stoppedClient(stage, host));
}

/** Kills the nodes; returns a function that restarts them. */
export async function killed({ cluster }: Stage, hosts: readonly string[]) {
  await cluster.end(hosts, 'SIGKILL');
  return () => cluster.start(hosts);
}

export async function killedClient({ clients }: Stage, host: string) {
  await clients.kill(host);
  return () => clients.start(host).then(() => clients.work([host]));
}

export function stoppedClient({ clients }: Stage, host: string) {
  clients.signal(host, 'SIGSTOP');
  return () => clients.signal(host, 'SIGCONT');
}

export function stopped({ cluster }: Stage, hosts: readonly string[]) {
  for (const host of hosts) cluster.signal(host, 'SIGSTOP');
  return () => {
    for (const host of hosts) cluster.signal(host, 'SIGCONT');
  };
}

/**
 * Stops and continues each node on its own, for a whole round. Elections are no violation: on a
 * busy host a node may get no core between two stops, and must then be replaced as leader.
 */
async function throttleNodes(stage: Stage): Promise<void> {
  const { site } = stage;
  const throttle = async (host: string): Promise<void> => {
    const { random } = stage.fork(host);
    for (let spentMs = 0; spentMs < stage.deps.roundMs;) {
      const stopMs = 1 + random.below(throttleMsMax);
      const runMs = Math.ceil(stopMs / throttledShare) - stopMs;
      await site.sleep(stopMs).finally(stopped(stage, [host]));
      await site.sleep(runMs);
      spentMs += stopMs + runMs;
    }
  };
  const plan = `stop each node for up to ${throttleMsMax} ms, again and again`;
  await stage.act(plan, founders, () => Promise.all(founders.map(throttle)));
}

/** Starts a copy of a node's folder at another address, first with the node up, then cut off. */
async function startTwice(stage: Stage): Promise<void> {
  const { cluster, clients } = stage;
  const { role, host, peers } = await stage.leader();
  const copy = async (): Promise<void> => {
    await cluster.end([host], 'SIGTERM');
    await cluster.replaceFolder('copy', host);
    // As on another machine: a copy that finds its original by the saved settings refuses to start.
    stage.site.deps.fileSystem.unlink(join(cluster.folderOf('copy'), 'settings.json'));
    await cluster.start([host]);
    await cluster.healthy();
  };
  await stage.act(`copy the folder of ${role}`, [host], copy);
  await stage.act('start the copy beside its original', ['copy'], async () => {
    const refusal = await cluster.start(['copy']).then(() => 'it serves', messageOf);
    const isRefused = /another process that is node/.test(refusal);
    stage.expect(isRefused, `A copy of a running node was not refused: ${refusal}`);
  });
  await stage.act(`copy the folder of ${role} again`, [host], copy);
  const exited = cluster.expectExit(host);
  await stage.act('cut the original off, and start the copy', [host, 'copy'], async () => {
    cluster.links.cut([host], [...peers, 'copy', ...clientHosts]);
    await clients.writesGoOn();
    await cluster.start(['copy']);
    await clients.writesGoOn();
    cluster.links.heal();
  });
  const message = await exited();
  const isReplaced = /Another process was started as node/.test(message);
  stage.expect(isReplaced, `The original ended for another reason than its copy: ${message}`);
}

export const processScenarios: readonly ChaosScenario[] = [
  {
    name: 'leader-kill',
    summary: 'kill -9 of the leader of a shard',
    round: async (stage) => killNode(stage, await stage.leader()),
    isSmooth: true,
  },
  {
    name: 'metadata-leader-kill',
    summary: 'kill -9 of the leader of the metadata shard',
    round: async (stage) => killNode(stage, await stage.leader(0)),
    isSmooth: true,
  },
  {
    name: 'all-nodes-kill',
    summary: 'kill -9 of all nodes at once',
    round: (stage) =>
      stage.fault('kill all nodes', founders, () => killed(stage, founders), { blocks: true }),
  },
  {
    name: 'client-kill',
    summary: 'a client is killed; others take over its sagas',
    round: killClient,
    isSmooth: true,
  },
  {
    name: 'leader-stop',
    summary: 'a leader stands still (SIGSTOP), and continues',
    round: async (stage) => stopNode(stage, await stage.leader()),
  },
  {
    name: 'leader-long-stop',
    summary: 'the same for 12 seconds, longer than clients wait for a leader',
    round: async (stage) => stopNode(stage, await stage.leader(), longStopMs),
    roundsMax: 1,
  },
  {
    name: 'all-nodes-stop',
    summary: 'all nodes stand still, as when their virtual machines are paused',
    round: (stage) =>
      stage.fault('stop all nodes', founders, () => stopped(stage, founders), { blocks: true }),
  },
  {
    name: 'nodes-throttled',
    summary: 'each node runs 15 % of the time, as under a CPU limit; no put may fail',
    round: throttleNodes,
    roundsMax: 1,
    isSmooth: true,
  },
  {
    name: 'client-stop',
    summary: 'a client stands still with all that it holds, and continues',
    round: stopClient,
  },
  {
    name: 'node-started-twice',
    summary: 'a copy of a folder starts beside its node, then while that is cut off',
    round: startTwice,
    roundsMax: 1,
    moreAddresses: 1,
  },
];
