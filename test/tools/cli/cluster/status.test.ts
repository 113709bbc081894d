/** themis cluster status against gRPC servers on loopback that know a cluster. */

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { observeCluster } from '../../../../src/api/client/index.ts';
import { metadataService, RpcServer, shardingService } from '../../../../src/network/rpc/index.ts';
import { noGuard, ServedNode } from '../../../../src/network/session/index.ts';
import {
  type ClusterChange,
  type NodeRecord,
  SlotMap,
} from '../../../../src/protocols/metadata/index.ts';
import { ThemisError } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive, nodeClock, nodeTimers } from '../../../../src/runtime/io/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { mapHandlers } from '../../../network/rpc/rpc-fixture.ts';
import { Machine } from '../in-process.ts';

const release = keepProcessAlive();
const clusterId = 'ab'.repeat(16);

/** What the leader of the metadata shard, node 2, was asked for. */
const changes: ClusterChange[] = [];
/** What it answers to the next changes in place of making them. */
const refusals: ThemisError[] = [];

const drained: number[] = [];
/** Called when a node is asked for a change, before it answers. */
let onAsked: (node: number) => unknown = () => undefined;

async function refuse(): Promise<never> {
  throw new ThemisError('THEMIS_NOT_LEADER', 'Nobody asks for that here.');
}

function unused(): never {
  throw new Error('only reports are asked for');
}

/** Servers that answer as nodes 1, 2, ... of one cluster with one shard that node 1 leads. */
async function startServers(count: number): Promise<{ nodes: NodeRecord[]; servers: RpcServer[] }> {
  const nodes: NodeRecord[] = [];
  const servers: RpcServer[] = [];
  for (let node = 1; node <= count; node++) {
    const replicas = [{ shard: 1, leader: 1, appliedIndex: 7 }];
    const role = node === 1 ? 'leader' : 'follower';
    const groups = [{ group: 1, role, leader: 1, incarnation: 1, commit: 7, applied: 7 } as const];
    const served = new ServedNode({
      ...{ timers: nodeTimers(), engine: unused, coordinator: unused },
      ...{ identity: () => ({ clusterId, node }), serviceOf: unused, openPeer: unused },
      comparisons: unused,
      erase: unused,
      report: () => ({ kernel: '', version: '1.2', findings: [], groups }),
    });
    const server = await RpcServer.listen({
      host: '127.0.0.1',
      port: 0,
      certificates: null,
      clock: nodeClock(),
      timers: nodeTimers(),
      interceptors: [],
      methods: [
        ...shardingService({
          ...mapHandlers(),
          session: (port) => served.serve(port, noGuard),
          status: () => ({ version: '1.2', node, replicas }),
        }),
        ...metadataService({
          welcome: async () => null,
          introduce: refuse,
          join: refuse,
          change: async (change) => {
            await onAsked(node);
            if (node !== 2) await refuse();
            if (change.kind === 'remove' && change.node > count) {
              throw new ThemisError(
                'THEMIS_CONFIG_INVALID',
                `The cluster has no node ${change.node}.`,
              );
            }
            changes.push(change);
            const refusal = refusals.shift();
            if (refusal !== undefined) throw refusal;
          },
          drain: async () => {
            await onAsked(node);
            drained.push(node);
          },
          watch: async function* (signal) {
            const shards = [
              { shard: 1, members: nodes.map((one) => one.node), leader: 1, epoch: 1 },
            ];
            yield { revision: 1, clusterId, nodes, shards, slots: SlotMap.initial([1]) };
            await new Promise((resolve) => signal.addEventListener('abort', resolve));
          },
        }),
      ],
    });
    servers.push(server);
    const address = `127.0.0.1:${server.port}`;
    nodes.push({ node, incarnation: 1, address, zone: 'default', state: 'ACTIVE' });
  }
  return { nodes, servers };
}

test('the state of a cluster follows its nodes, whichever of them is asked', async () => {
  const { nodes, servers } = await startServers(3);
  const endpoints = nodes.map(({ address }) => address).toReversed();
  const words = ['cluster', 'status', '--insecure', '--endpoints', endpoints.join(',')];
  const whole = await new Machine().run(words);
  assert.equal([whole.exit, whole.err], [0, '']);
  assert.match(whole.out, /^Healthy: 3 nodes, 1 shard; 1 node may fail\.\n/);
  const list = await new Machine().run(['shard', 'list', ...words.slice(2)]);
  assert.match(list.out, /^Shard +Leader +Nodes +Slots +Behind\n +1 +node 1 +1, 2, 3 +4,096 +0\n$/);
  await servers[2]?.stop();
  const degraded = await new Machine().run([...words, '-o', 'json']);
  const answer = JSON.parse(degraded.out);
  assert.equal([degraded.exit, answer.verdict, answer.clusterId], [0, 'degraded', clusterId]);
  const replicas = [{ shard: 1, leader: 1, applied: 7 }];
  assert.equal(answer.nodes[0].answer, { version: '1.2', replicas });
  await servers[1]?.stop();
  const failed = await new Machine().run(words);
  assert.is(failed.exit, 3);
  assert.match(failed.out, /^Shard 1 cannot be read or written\. Nodes 2 and 3 do not answer\.\n/);
  await servers[0]?.stop();
  const silent = await new Machine().run(words);
  assert.is(silent.exit, 1);
  assert.match(
    silent.err,
    /^themis: THEMIS_UNAVAILABLE: No node could answer\. 127\.0\.0\.1:.+\n$/,
  );
});

test('a load balancer that leads to a dead node is asked again', async () => {
  const { nodes, servers } = await startServers(1);
  let connections = 0;
  const balancer = createServer((socket) => {
    if (connections++ === 0) return void socket.destroy();
    pipeline(socket, connect(servers[0]?.port ?? 0, '127.0.0.1'), socket, () => undefined);
  });
  await once(balancer.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(balancer.address() as AddressInfo).port}`;
  const status = await new Machine().run([
    'cluster',
    'status',
    '--insecure',
    '--endpoints',
    address,
  ]);
  balancer.close();
  await servers[0]?.stop();
  assert.equal([status.exit, status.err], [0, '']);
  assert.match(status.out, `${nodes[0]?.address}`);
});

test('changes are made by the node that leads the metadata shard', async () => {
  const { nodes, servers } = await startServers(3);
  const flags = ['--insecure', '--endpoints', nodes[0]?.address ?? ''];
  for (const words of [
    'cluster leave 3',
    'cluster stay 3',
    'shard move 1 2 3',
    'cluster replicas 5',
  ]) {
    const { exit, err } = await new Machine().run([...words.split(' '), ...flags]);
    assert.equal([exit, err], [0, ''], words);
  }
  assert.equal(changes, [
    { kind: 'remove', node: 3 },
    { kind: 'keep', node: 3 },
    { kind: 'move', shard: 1, from: 2, to: 3 },
    { kind: 'replicas', replicas: 5 },
  ]);
  const unknown = await new Machine().run(['cluster', 'leave', '7', ...flags]);
  assert.equal(
    [unknown.exit, unknown.err],
    [2, 'themis: THEMIS_CONFIG_INVALID: The cluster has no node 7.\n'],
  );
  for (const server of servers) await server.stop();
});

test('a split that has begun succeeds, also if the nodes are then out of reach', async () => {
  const { servers } = await startServers(2);
  let connections = 0;
  const tunnel = createServer((socket) => {
    if (connections++ > 0) return void socket.destroy();
    pipeline(socket, connect(servers[0]?.port ?? 0, '127.0.0.1'), socket, () => undefined);
  });
  await once(tunnel.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(tunnel.address() as AddressInfo).port}`;
  const words = ['shard', 'split', '1', '--insecure', '--endpoints', address];
  const { exit, err } = await new Machine().run(words);
  tunnel.close();
  for (const server of servers) await server.stop();
  assert.equal([exit, err, changes.pop()], [0, '', { kind: 'split', shard: 1 }]);
});

test('a change waits for a leader, and is not repeated when it may have been made', async () => {
  changes.length = 0;
  const { nodes, servers } = await startServers(3);
  const words = ['shard', 'split', '1', '--insecure', '--endpoints', nodes[0]?.address ?? ''];
  refusals.push(new ThemisError('THEMIS_NOT_LEADER', 'Not yet.'));
  assert.is((await new Machine().run(words)).exit, 0);
  assert.is(changes.length, 2);
  refusals.push(new ThemisError('THEMIS_DEADLINE_EXCEEDED', 'It took too long.'));
  const { exit, err } = await new Machine().run(words);
  assert.is(exit, 1);
  assert.match(err, /THEMIS_OUTCOME_UNKNOWN: It took too long\. The change may be under way;/);
  assert.is(changes.length, 3);
  for (const server of servers) await server.stop();
});

test("a change that the leader refuses until the end prints the leader's reason", async () => {
  const { nodes, servers } = await startServers(3);
  await servers[0]?.stop();
  const words = ['shard', 'split', '1', '--insecure', '--endpoints', nodes[1]?.address ?? ''];
  refusals.push(new ThemisError('THEMIS_UNAVAILABLE', 'A split needs all nodes.'));
  // The deadline passes with the refusal.
  const clock = { ...nodeClock(), monotonicMs: () => (refusals.length > 0 ? 0 : 1e6) };
  const { exit, err } = await new Machine().run(words, { clock });
  assert.equal([exit, err], [1, 'themis: THEMIS_UNAVAILABLE: A split needs all nodes.\n']);
  for (const server of servers) await server.stop();
});

test('an interrupted change is sent no more, and says so if it was sent', async () => {
  const { nodes, servers } = await startServers(3);
  const flags = ['--insecure', '--endpoints', nodes[0]?.address ?? ''];
  const commands = ['shard split 1', 'shard move 1 1 3', 'cluster leave 3', 'node fence 3'];
  for (const command of [...commands, 'cluster stay 3', 'node drain 1']) {
    const words = [...command.split(' '), ...flags];
    const interruption = new AbortController();
    const asked: number[] = [];
    onAsked = (node) => {
      asked.push(node);
      interruption.abort();
    };
    const early = await new Machine().run(words, { signal: AbortSignal.abort() });
    assert.equal([early.exit, early.err], [130, 'themis: THEMIS_ABORTED: interrupted\n']);
    const late = await new Machine().run(words, { signal: interruption.signal });
    // This takes more calls than the two commands would have needed to go on.
    await new Machine().run(['cluster', 'status', ...flags]);
    assert.equal(asked, [1], command);
    assert.match(late.err, /THEMIS_OUTCOME_UNKNOWN: Interrupted after the request was sent\./);
  }
  onAsked = () => undefined;
  drained.length = 0;
  for (const server of servers) await server.stop();
});

test('a node is drained by itself, whichever of them is named', async () => {
  const { nodes, servers } = await startServers(3);
  const flags = ['--insecure', '--endpoints', nodes[0]?.address ?? ''];
  const { exit, out } = await new Machine().run(['node', 'drain', '3', ...flags]);
  assert.equal([exit, out], [0, 'Node 3 leads nothing any more. It may be stopped.\n']);
  assert.equal(drained, [3]);
  const unknown = await new Machine().run(['node', 'drain', '7', ...flags]);
  assert.equal(
    [unknown.exit, unknown.err],
    [2, 'themis: THEMIS_CONFIG_INVALID: The cluster has no node 7.\n'],
  );
  for (const server of servers) await server.stop();
});

test('the nodes may be named by a source of addresses', async () => {
  const { nodes, servers } = await startServers(2);
  const machine = new Machine();
  machine.write('/work/nodes', nodes.map(({ address }) => `${address}\n`).join(''));
  for (const command of ['cluster status', 'shard list']) {
    const run = (endpoints: string) =>
      machine.run([...command.split(' '), '--insecure', '--endpoints', endpoints]);
    const [listed, found] = [await run(nodes[0]?.address ?? ''), await run('file:/work/nodes')];
    assert.equal([found.exit, found.err, found.out], [listed.exit, '', listed.out]);
    assert.match((await run('file:/work/none')).err, /\/work\/none/);
  }
  const path = join(temporaryFolder(), 'nodes');
  writeFileSync(path, `${nodes[1]?.address}\n`);
  const observed = await observeCluster(`file:${path}`, { insecure: true });
  assert.is((await observed.health()).nodes.length, 2);
  await observed.close();
  for (const server of servers) await server.stop();
});

const wrong: [words: string, exit: number, message: RegExp][] = [
  ['cluster status', 2, /--endpoints is needed/],
  ['cluster status --endpoints 127.0.0.1:1', 2, /--certs is needed/],
  ['cluster status --endpoints here --insecure', 2, /"here" in --endpoints is no host:port/],
  ['cluster status --endpoints 0.0.0.0:1 --insecure', 2, /needs --certs/],
  ['cluster status --endpoints 127.0.0.1:1 --certs c', 1, /CERTIFICATE_INVALID: .*ca\.crt/],
  ['cluster leave x --insecure --endpoints 127.0.0.1:1', 2, /<node> is a number from 1 on/],
  ['shard move 1 2', 2, /missing required argument 'to'/],
  ['cluster', 2, /cluster needs one of status/],
  ['cluster stat', 2, /Did you mean themis cluster status/],
];

test('wrong words say what is missing', async () => {
  for (const [words, exit, message] of wrong) {
    const outcome = await new Machine().run(words.split(' '));
    assert.is(outcome.exit, exit, `${words}: ${outcome.err}`);
    assert.match(outcome.err, message, words);
  }
});

test.after(release);
test.run();
