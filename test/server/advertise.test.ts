/** Nodes that are reached at another address than the one they listen on. */
// real-time: nodes gossip and elect leaders by the real clock
import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { hostPortOf, messageOf, must } from '../../src/base/index.js';
import { connect, startNode } from '../../src/index.js';
import { NodeWorld } from '../cluster/node-world.js';
import { temporaryFolder } from '../fixtures/temporary-folder.js';
import { freeAddresses } from './free-ports.js';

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
  const root = temporaryFolder();
  const engine = { computeThreads: 1, segmentBytes: 32 * 2 ** 20 };
  const nodes = await Promise.all(
    listens.map((listen, at) => {
      const shared = { peers, certificates: null, shards: 1, engine };
      return startNode({
        directory: join(root, `n${at}`),
        listen,
        advertise: peers[at],
        ...shared,
      });
    }),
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
    for (const node of nodes) await node.stop();
    for (const server of forwarders) server.close();
  }
});

test('a node that listens on all addresses needs one to advertise, once', async () => {
  // Links in memory: no socket is opened.
  const world = new NodeWorld(1);
  const refused = /^listen is .*, which other machines cannot call; give advertise/;
  const steps: [listen: string, advertise: string | undefined, expected: RegExp][] = [
    ['0.0.0.0:7101', undefined, refused],
    ['[::]:7101', undefined, refused],
    ['0.0.0.0:7101', 'db-1:7101', /^db-1:7101$/],
    ['[::]:7101', undefined, /^db-1:7101$/],
    ['0.0.0.0:7102', undefined, refused],
  ];
  try {
    for (const [listen, advertise, expected] of steps) {
      const started = world.startAll([1], { listen, advertise, peers: [], shards: 1 });
      assert.match(await started.then(([node]) => node.address, messageOf), expected);
      await world.stop(1);
    }
  } finally {
    await world.close();
  }
});

test.run();
