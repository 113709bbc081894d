/** Nodes that are reached at another address than the one they listen on. */
// real-time: it forwards real ports
import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { refuseTakenAddress } from '../../../src/cluster/member/start/peer-probes.ts';
import { connect, type NodeOptions, startNode } from '../../../src/index.ts';
import {
  foundingTopology,
  type NodeMembership,
  type NodeRecord,
} from '../../../src/protocols/metadata/index.ts';
import { codeOf, hostPortOf, messageOf, must } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../promises/trial.ts';
import { NodeWorld } from '../../worlds/nodes.ts';
import { freeAddresses } from './free-ports.ts';

test('nodes behind forwarded ports found a cluster, which lists those ports', async () => {
  const listens: string[] = [];
  const forwarders = [0, 1].map((at) => {
    return createServer((near) => {
      const far = createConnection(must(hostPortOf(listens[at] ?? ''), 'an address'));
      pipeline(near, far, near, () => undefined);
    }).listen(0, '127.0.0.1');
  });
  await Promise.all(forwarders.map((server) => once(server, 'listening')));
  const peers = forwarders.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  listens.push(...(await freeAddresses(2)));
  const world = new NodeWorld(peers, 'sockets', { shards: 1 });
  const nodes = await Promise.all(
    listens.map((listen, at) => world.start(at + 1, { listen, advertise: peers[at] })),
  );
  try {
    await Promise.all(nodes.map((node) => node.whenReady()));
    assert.equal(
      nodes[0]?.status().nodes.map(({ address }) => address),
      peers,
    );
    const db = await connect(peers.slice(1), { insecure: true });
    await db.put('key', 'value');
    assert.is(await db.get('key'), 'value');
    await db.close();
  } finally {
    await world.close();
    for (const server of forwarders) server.close();
  }
});

test('a node that listens on all addresses needs one to advertise, once', async () => {
  // Links in memory: no socket is opened.
  const world = new NodeWorld(1, 'virtual');
  const refused = /^listen is .*, which other machines cannot call; give advertise/;
  const steps: [listen: string, advertise: string | undefined, expected: RegExp][] = [
    ['0.0.0.0:7101', undefined, refused],
    ['[::]:7101', undefined, refused],
    ['0.0.0.0:7101', 'db-2:7101', /is empty, and peers .* is missing/],
    ['0.0.0.0:7101', 'db-1:7101', /^db-1:7101$/],
    ['[::]:7101', undefined, /^db-1:7101$/],
    ['0.0.0.0:7102', undefined, refused],
  ];
  try {
    for (const [listen, advertise, expected] of steps) {
      const peers = advertise === 'db-1:7101' ? [advertise] : [];
      const started = world.startAll([1], { listen, advertise, peers, shards: 1 });
      assert.match(await started.then(([node]) => node.address, messageOf), expected);
      await world.stop(1);
    }
  } finally {
    await world.close();
  }
});

test('the address of a running member is refused, and the directory stays', async () => {
  const world = new NodeWorld(2, 'virtual');
  const [first = '', second = ''] = world.peers;
  const refused = `THEMIS_PORT_UNAVAILABLE advertise is ${first}, where node 1 answers`;
  const outcomeOf = (node: number, advertise: string) =>
    world.start(node, { advertise }).then(
      () => 'started',
      (error) => `${codeOf(error)} ${messageOf(error)}`,
    );
  try {
    const [one] = await world.startAll([1, 2]);
    await world.stop(2);
    assert.match(await outcomeOf(2, first), refused);
    assert.match(await outcomeOf(3, first), refused, 'with an empty folder');
    await world.startAll([2]);
    assert.equal(
      one.status().nodes.map(({ address }) => address),
      [first, second],
    );
  } finally {
    await world.close();
  }
});

test('an address is free if its node has left, is fenced, or has moved, too', async () => {
  const listed = foundingTopology(['a:1', 'b:1'], 1);
  const at = (node: number, change: Partial<NodeRecord> = {}): NodeMembership => ({
    ...listed,
    ...{ clusterId: 'c', phase: 'member', groups: 2, founders: 2, revision: 1, starts: [] },
    nodes: listed.nodes.map((one) => (one.node === 1 ? { ...one, ...change } : one)),
    self: { node, incarnation: 1, boot: 1 },
  });
  // Node 1 answers at the advertised address, under its own one.
  const cases: [advertised: string, own: NodeMembership | null, Partial<NodeRecord>, boolean][] = [
    ['alias:1', at(2), {}, true],
    ['a:1', at(2), { address: 'b:1' }, false],
    ['a:1', null, { state: 'LEFT' }, false],
    ['a:1', at(2, { isFenced: true }), {}, false],
    ['alias:1', at(1), {}, false],
  ];
  for (const [advertised, own, change, isRefused] of cases) {
    const answer = { address: change.address ?? 'a:1', membership: at(1, change) };
    const calls = Object.create({ introduce: async () => answer });
    const code = await refuseTakenAddress(advertised, own, () => calls).catch(codeOf);
    assert.is(code, isRefused ? 'THEMIS_PORT_UNAVAILABLE' : undefined, JSON.stringify(change));
  }
});

test('at the address of a member, a node founds a cluster only on request', async () => {
  const root = temporaryFolder();
  const [first = '', second = ''] = await freeAddresses(2);
  const engine = { computeThreads: 1, segmentBytes: 2 << 20 };
  const start = async (name: string, listen: string, more: Partial<NodeOptions>) => {
    const directory = join(root, name);
    const node = await startNode({ directory, listen, certificates: null, engine, ...more });
    await node.whenReady();
    return node;
  };
  const founder = await start('founder', first, { shards: 1, peers: [first] });
  const joiner = await start('joiner', second, { peers: [first] });
  await founder.stop();
  await until('it misses the founder', async () => (await joiner.health()).verdict !== 'healthy');
  for (const more of [{}, { peers: [first] }]) {
    const refusal = await start('wiped', first, more).then((node) => node.stop(), String);
    assert.match(String(refusal), `the cluster of ${second} lists ${first}. Give peers`);
  }
  // A cluster that was founded elsewhere moves to the address.
  await (await start('wiped', '127.0.0.1:0', { shards: 1 })).stop();
  const claims: string[] = [];
  const wiped = await start('wiped', first, {
    onEvent: ({ event, message }) => event === 'address claimed' && claims.push(message),
  });
  try {
    await until('the warning', () => claims.length > 0);
    await until('the finding', async () => {
      return (await joiner.health()).findings.some((one) =>
        one.includes(`${first} belongs to cluster`),
      );
    });
  } finally {
    await Promise.all([wiped.stop(), joiner.stop()]);
  }
  assert.is(claims.length, 1);
  assert.match(claims[0] ?? '', `lists ${first} as its node 1`);
});

test.run();
