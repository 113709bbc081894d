/** Scenarios in which links are cut, late or lossy. */
import { clientHosts } from '../rig/clients.ts';
import { founders } from '../rig/own-cluster.ts';
import type { Proxies } from '../rig/proxies.ts';
import type { ChaosScenario, Stage, StageTarget } from './stage.ts';

const everybody = [...founders, ...clientHosts];
const cut = { delayMs: Number.POSITIVE_INFINITY };
const flaps = 3;
const resets = 5;

/** Applies a link fault for the length of a round. */
function disturb(
  stage: Stage,
  plan: string,
  hosts: readonly string[],
  change: (links: Proxies) => void,
  options: Parameters<Stage['fault']>[3] = {},
): Promise<void> {
  const { links } = stage.cluster;
  const begin = () => {
    change(links);
    return () => links.heal();
  };
  return stage.fault(plan, hosts, begin, options);
}

/** A round that disturbs the links of a leader; %s in `plan` stands for the leader. */
function atLeader(plan: string, change: (links: Proxies, leader: StageTarget) => void) {
  return async (stage: Stage): Promise<void> => {
    const leader = await stage.leader();
    const text = plan.replace('%s', leader.role);
    await disturb(stage, text, [leader.host], (links) => change(links, leader));
  };
}

export const isolateLeader = atLeader('cut %s off from everybody', (links, { host, peers }) =>
  links.cut([host], [...peers, ...clientHosts]),
);

export const partitionLeader = atLeader('cut %s off from the nodes', (links, { host, peers }) =>
  links.cut([host], peers),
);

export function partitionClient(stage: Stage): Promise<void> {
  const [host, nodes] = [stage.client(), founders.slice(stage.random.below(founders.length))];
  const plan = `cut ${host} off from ${nodes.join(', ')}`;
  return disturb(stage, plan, [host], (links) => links.cut([host], nodes));
}

export function delayClient(stage: Stage): Promise<void> {
  const [host, { host: node }] = [stage.client(), stage.node()];
  const delayMs = 100 + stage.random.below(500);
  const plan = `delay the calls of ${host} to ${node} by ${delayMs} ms`;
  return disturb(stage, plan, [host], (links) => links.disturb([host], [node], { delayMs }));
}

async function flap(stage: Stage): Promise<void> {
  const { role, host, peers } = await stage.leader();
  for (let count = 0; count < flaps; count++) {
    const ms = 300 + 100 * stage.random.below(8);
    const change = (links: Proxies) => links.cut([host], [...peers, ...clientHosts]);
    await disturb(stage, `cut ${role} off`, [host], change, { ms, blocks: true });
    await stage.site.sleep(ms);
  }
}

async function resetConnections(stage: Stage): Promise<void> {
  await stage.act(`reset all connections ${resets} times`, everybody, async () => {
    for (let count = 1; count < resets; count++) {
      stage.cluster.links.reset();
      await stage.site.sleep(stage.faultMs / resets / 2);
    }
    await stage.clients.writesGoOn();
    // The last reset drops the answers of committed writes and transactions.
    await Promise.all(clientHosts.map((host) => stage.clients.aim(host, 'held-increment')));
    stage.cluster.links.disturb(founders, clientHosts, cut);
    for (const host of clientHosts) stage.clients.cease(host);
    await stage.site.sleep(stage.faultMs / 2);
    stage.cluster.links.reset();
  });
}

export const networkScenarios: readonly ChaosScenario[] = [
  {
    name: 'leader-isolated',
    summary: 'a leader is cut off from nodes and clients',
    round: isolateLeader,
  },
  {
    name: 'leader-partitioned',
    summary: 'a leader is cut off from the nodes, and clients still reach it',
    round: partitionLeader,
    needs: 'pages',
    probes: ['scan left to witnesses'],
  },
  {
    name: 'full-partition',
    summary: 'no node reaches another',
    round: (stage) => {
      const change = (links: Proxies) => links.cut(founders, founders);
      return disturb(stage, 'cut all nodes from each other', founders, change, { blocks: true });
    },
  },
  {
    name: 'partial-partition',
    summary: 'a leader and a follower do not reach each other; both reach the third node',
    round: atLeader('cut %s off from one follower', (links, { host, peers }) =>
      links.cut([host], peers.slice(0, 1)),
    ),
  },
  {
    name: 'one-way-in',
    summary: 'a leader sends to the nodes, and receives nothing from them',
    round: atLeader('drop what nodes send to %s', (links, { host, peers }) =>
      links.disturb(peers, [host], cut),
    ),
  },
  {
    name: 'one-way-out',
    summary: 'a leader receives from the nodes, and cannot send to them',
    round: atLeader('drop what %s sends to nodes', (links, { host, peers }) =>
      links.disturb([host], peers, cut),
    ),
  },
  {
    name: 'leader-hidden',
    summary: 'clients do not reach a leader that the nodes reach',
    round: atLeader('cut %s off from the clients', (links, { host }) =>
      links.cut([host], clientHosts),
    ),
  },
  {
    name: 'client-partitioned',
    summary: 'a client is cut off from some nodes, or from all',
    round: partitionClient,
  },
  { name: 'flapping-link', summary: 'the link of a leader comes and goes', round: flap },
  {
    name: 'delay',
    summary: 'every message takes 10 to 50 ms longer',
    round: (stage) => {
      const delayMs = 10 + stage.random.below(41);
      return disturb(stage, `delay every message by ${delayMs} ms`, everybody, (links) =>
        links.disturb(everybody, everybody, { delayMs }),
      );
    },
  },
  {
    name: 'client-delay',
    summary: 'the calls of a client reach one node up to 600 ms late',
    round: delayClient,
  },
  {
    name: 'packet-loss',
    summary: 'one packet of ten is lost, and TCP sends it again',
    round: (stage) =>
      disturb(stage, 'lose one packet of ten', everybody, (links) =>
        links.disturb(everybody, everybody, { loss: 0.1 }),
      ),
  },
  {
    name: 'connection-resets',
    summary: 'all connections are reset, again and again',
    round: resetConnections,
    needs: 'counters',
    probes: ['write found in the log', 'themis_rpc_retries_total'],
  },
];
