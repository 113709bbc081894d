/** Commands and real nodes: forwarded addresses, those of another cluster, and drains. */
// real-time: commands reach real nodes through forwarded sockets
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { observeCluster } from '../../../../src/api/client/index.ts';
import type { RunningNode } from '../../../../src/index.ts';
import { must } from '../../../../src/runtime/base/index.ts';
import { commands } from '../../../../src/tools/cli/commands.ts';
import { ClientNetwork } from '../../../api/client/client-network.ts';
import { freeAddresses } from '../../../api/server/free-ports.ts';
import { patient } from '../../../promises/access.ts';
import { until } from '../../../promises/trial.ts';
import { NodeWorld, onSockets } from '../../../worlds/nodes.ts';
import { Machine } from '../in-process.ts';
import { runCli } from '../spawn-cli.ts';

const engine = { segmentBytes: 2 << 20, computeThreads: 1, ...patient };
const world = await NodeWorld.onSockets(3, { shards: 1, engine });
let nodes: RunningNode[] = [];

test.before(async () => {
  nodes = await world.startAll([1, 2, 3]);
});
test.after(() => world.close());

function leads(node: RunningNode): boolean {
  return node.status().groups.some(({ group, role }) => group === 0 && role === 'leader');
}

/** `use` gets an address that leads to the targets in rotation. */
function behind(targets: readonly RunningNode[], use: (address: string) => Promise<void>) {
  return ClientNetwork.run(async (network) => {
    for (const { address } of nodes) (await network.intercept(address)).targets = [];
    await use((await network.forward(targets.map(({ address }) => address))).address);
  });
}

async function outputOf(line: string, address: string): Promise<string> {
  const words = [...line.split(' '), '--insecure', '--endpoints', address];
  const { out, err } = await new Machine().run(words);
  return `${err}${out}`;
}

const questions: [line: string, answer: RegExp][] = [
  ['cluster status', /^(?!.*silent).*\n +1 +node \d/s],
  ['shard list', /\n +1 +node \d/],
  ['shard compare 1', /\n +1 +equal/],
  ['cluster events', /^Time +Level/],
  ['cluster events --since 2020-02-29T00:00+01:00', /^Time +Level/],
  ['cluster events --since 2020-02-30T00:00Z', /USAGE: --since is/],
  ['slo -o json', /^(?!.*missing)\{/s],
  ['capacity -o json', /^(?!.*missing)\{/s],
];

/** Only the leader of the metadata shard gives these answers. */
const changes: [line: string, answer: RegExp][] = [
  ['cluster stay 1', /^Node 1 stays/],
  ['cluster leave 9', /CONFIG_INVALID: The cluster has no node 9/],
  ['cluster replicas 3', /^Each shard gets 3 replicas/],
  ['shard move 1 1 9', /CONFIG_INVALID: Node 9 takes no replicas/],
  ['shard split 9', /CONFIG_INVALID: .*shard 9/],
  ['node fence 1 --dry-run', /^Node 1 can be fenced|FENCE_REFUSED/],
];

test('each command that does not use connect has a case', () => {
  const lines = [...questions, ...changes].map(([line]) => line).concat('node drain', 'console');
  const untried = commands
    .filter(({ isOfNode, flags }) => isOfNode && flags.some(({ key }) => key === 'endpoints'))
    .map(({ path }) => path.join(' '))
    .filter((name) => !lines.some((line) => line.startsWith(name)));
  assert.equal(untried, []);
});

test('one forward answers all questions, and changes name the node that they need', async () => {
  await until('the metadata shard has a leader', () => nodes.some(leads));
  const leader = must(nodes.find(leads), 'one leads');
  const { node } = leader.status();
  await behind(nodes.filter((one) => one !== leader).slice(0, 1), async (address) => {
    for (const [line, answer] of questions) assert.match(await outputOf(line, address), answer);
    for (const line of [...changes.map(([line]) => line), `node drain ${node}`]) {
      const answer = new RegExp(`UNAVAILABLE: .*No address leads to node ${node}, .* audited`);
      assert.match(await outputOf(line, address), answer);
    }
    const ofConsole = await observeCluster(address, { insecure: true });
    const health = await ofConsole.health().finally(() => ofConsole.close());
    assert.equal(
      health.nodes.filter(({ condition }) => condition === 'silent'),
      [],
    );
  });
});

test('a forward to the node, or a load balancer, carries changes', async () => {
  for (const targets of [nodes.filter(leads), nodes]) {
    await behind(targets, async (address) => {
      for (const [line, answer] of changes) assert.match(await outputOf(line, address), answer);
    });
  }
  await behind(nodes, async (address) => {
    const { node } = must(nodes.find(leads), 'one leads').status();
    assert.match(await outputOf(`node drain ${node}`, address), `Node ${node} leads nothing`);
  });
});

test('of two drained nodes only the earlier may stop, also with the higher number', async () => {
  await onSockets(3, async ([address = ''], own) => {
    await until('all nodes may stop', async () => {
      const health = await must(own[0], 'a node').health();
      return health.nodes.filter(({ whyNotStop }) => whyNotStop === null).length === 3;
    });
    assert.match(await outputOf('node drain 3', address), 'It may be stopped.');
    assert.match(await outputOf('node drain 2', address), /Do not stop it yet\..*node 3: draining/);
    assert.match(await outputOf('node drain 3', address), 'It may be stopped.');
  });
});

test('the node of another cluster does not answer for this one', async () => {
  const [member, [silent]] = [must(nodes[0], 'a node'), await freeAddresses(1)];
  await onSockets(1, async ([lone = '']) => {
    for (const line of ['cluster status', 'node drain 1', 'shard split 1']) {
      for (const endpoints of [`${lone},${member.address}`, `${member.address},${lone}`]) {
        const refusal = /^themis: THEMIS_CLUSTER_FOREIGN: The endpoints belong to different clu/;
        assert.match(await outputOf(line, endpoints), refusal, line);
      }
    }
    const both = ['--insecure', '--endpoints', `${lone},${member.address}`];
    const backup = await runCli(['backup', 'b', ...both], { cwd: world.root });
    assert.match(backup.err, 'THEMIS_CLUSTER_FOREIGN: The endpoints belong to different clu');
    const note = `note: ${silent} did not answer, and the cluster of ${lone} has no such node`;
    assert.match(await outputOf('cluster status', `${silent},${lone}`), note);
    const settings = JSON.stringify({ endpoints: lone, insecure: true });
    writeFileSync(join(world.folder(1), 'settings.json'), settings);
    const { err } = await runCli(['cluster', 'status', '--dir', 'n1'], { cwd: world.root });
    assert.match(err, /THEMIS_CLUSTER_FOREIGN: .* and the node in .*n1 to /);
  });
});

test.run();
