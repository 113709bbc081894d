/** Commands that reach a cluster through one forwarded address, and by none that it lists. */
// real-time: nodes elect leaders, and commands wait for reports, by the real clock
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { commands } from '../../../../src/admin/cli/commands.js';
import { must } from '../../../../src/base/index.js';
import { observeCluster } from '../../../../src/client/index.js';
import { type RunningNode, startNode } from '../../../../src/index.js';
import { ClientNetwork } from '../../../client/client-network.js';
import { temporaryFolder } from '../../../fixtures/temporary-folder.js';
import { until } from '../../../promises/trial.js';
import { freeAddresses } from '../../../server/free-ports.js';
import { Machine } from '../in-process.js';

let nodes: RunningNode[] = [];

test.before(async () => {
  const [root, peers] = [temporaryFolder(), await freeAddresses(3)];
  const engine = { segmentBytes: 2 << 20, computeThreads: 1 };
  const started = peers.map((listen, at) => {
    const directory = join(root, `${at}`);
    return startNode({ directory, listen, peers, certificates: null, shards: 1, engine });
  });
  nodes = await Promise.all(started);
  await Promise.all(nodes.map((node) => node.whenReady()));
});
test.after(async () => {
  await Promise.all(nodes.map((node) => node.stop()));
});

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
  ['cluster events', /^Time +Level/],
  ['slo -o json', /^(?!.*missing)\{/s],
  ['capacity -o json', /^(?!.*missing)\{/s],
];

/** Only the leader of the metadata shard gives these answers. */
const changes: [line: string, answer: RegExp][] = [
  ['cluster stay 1', /^Node 1 stays/],
  ['cluster leave 9', /CONFIG_INVALID: The cluster has no node 9/],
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

test.run();
