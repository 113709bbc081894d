/** Clients of `connect` whose nodes are slow, flapping, dead, forwarded or of another cluster. */
// real-time: its proxies stall, cut and throttle real sockets
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type ConnectOptions,
  connect,
  type RunningNode,
  startNode,
  type Themis,
} from '../../../src/index.ts';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { balancerNames, limits } from '../../../src/runtime/config/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../promises/trial.ts';
import { freeAddresses } from '../server/free-ports.ts';
import { ClientNetwork, type Link } from './client-network.ts';

const unanswered = /^THEMIS_(UNAVAILABLE|DEADLINE_EXCEEDED)$/;
const foreign = 'THEMIS_CLUSTER_FOREIGN';
const root = temporaryFolder();
const running: RunningNode[] = [];
/** Three nodes with one shard. */
let nodes: RunningNode[] = [];

async function start(listen: string, peers: readonly string[]): Promise<RunningNode> {
  const engine = { segmentBytes: 2 << 20, computeThreads: 1 };
  const directory = join(root, listen.replace(':', '-'));
  const node = await startNode({ directory, listen, peers, certificates: null, shards: 1, engine });
  running.push(node);
  await node.whenReady();
  return node;
}

test.before(async () => {
  const addresses = await freeAddresses(3);
  nodes = await Promise.all(addresses.map((address) => start(address, addresses)));
});
test.after(async () => {
  await Promise.all(running.map((node) => node.stop()));
});

interface Scene {
  readonly network: ClientNetwork;
  /** To each of the three nodes. */
  readonly links: readonly Link[];
  readonly client: (options?: ConnectOptions, endpoint?: string) => Promise<Themis>;
}

function scene(name: string, play: (scene: Scene) => Promise<void>): void {
  test(name, () => {
    return ClientNetwork.run(async (network) => {
      const links = await Promise.all(nodes.map(({ address }) => network.intercept(address)));
      const clients: Themis[] = [];
      const client: Scene['client'] = async (options, endpoint) => {
        const endpoints = endpoint ?? nodes.map(({ address }) => address);
        const db = await connect<string, string>(endpoints, { insecure: true, ...options });
        clients.push(db);
        return db;
      };
      await play({ network, links, client }).finally(() => {
        for (const link of links) link.resume();
        return Promise.all(clients.map((db) => db.close()));
      });
    });
  });
}

async function leaderPlace(): Promise<number> {
  const leads = (node: RunningNode) => {
    return node.status().groups.some(({ group, role }) => group === 1 && role === 'leader');
  };
  await until('the shard has a leader', () => nodes.some(leads));
  return nodes.findIndex(leads);
}

async function metric(db: Pick<Themis, 'metrics'>, series: string): Promise<number> {
  const line = (await db.metrics()).split('\n').find((one) => one.startsWith(`${series} `));
  return Number(must(line, series).split(' ').at(-1));
}

/** A put, a get, a scan and a transaction. */
async function useAll(db: Themis, key: string): Promise<void> {
  await db.put(key, '1');
  await db.transaction(async (tx) => tx.put(key, `${Number(await tx.get(key)) + 1}`));
  assert.is(await db.get(key), '2');
  assert.equal(await db.iterator({ gte: key, lte: key }).all(), [[key, '2']]);
}

scene(
  'timeoutMs ends the calls to slow nodes, and the client goes on',
  async ({ links, client }) => {
    const db = await client({ timeoutMs: 500 });
    await until('it writes', async () => (await db.put('slow', '1').catch(codeOf)) === undefined);
    const iterator = db.iterator();
    for (const link of links) link.stall();
    const calls = [
      db.get('slow'),
      db.getMany(['slow']),
      db.put('late', '1'),
      db.del('x'),
      db.put('new', '1', { ifAbsent: true }),
      iterator.next(),
    ];
    const codes = await Promise.all(calls.map((call) => call.catch(codeOf)));
    assert.equal(new Set(codes), new Set(['THEMIS_DEADLINE_EXCEEDED']));
    for (const link of links) link.resume();
    assert.is(await iterator.next().catch(codeOf), 'THEMIS_DEADLINE_EXCEEDED', 'it skips nothing');
    await until('it reads', async () => (await db.get('slow').catch(codeOf)) === '1');
  },
);

scene(
  'without any node a call fails in time, and breakers space the attempts',
  async ({ links, client }) => {
    const db = await client({ timeoutMs: 1_000 });
    for (const link of links) {
      link.targets = [];
      link.connections = 0;
      link.cut();
    }
    assert.match(`${await db.get('a').catch(codeOf)}`, unanswered);
    const connections = links.reduce((sum, link) => sum + link.connections, 0);
    assert.ok(
      connections < 70,
      `${connections} connections; probes of each round would be over 100`,
    );
    // A slow host makes fewer attempts within one call.
    await until('three breakers have opened', async () => {
      if ((await metric(db, 'themis_rpc_breakers_opened_total')) >= 3) return true;
      assert.match(`${await db.get('a').catch(codeOf)}`, unanswered);
      return false;
    });
  },
);

scene('flapping nodes fail no call', async ({ links, client }) => {
  const db = await client();
  const [value, keys] = ['v'.repeat(300), Array.from({ length: 30 }, (_, i) => `flap:${i}`)];
  for (const link of links) link.bytesMax = 2_000;
  for (const key of keys) {
    await db.put(key, value);
    assert.is(await db.get(key), value);
  }
  for (const link of links) {
    link.bytesMax = Number.POSITIVE_INFINITY;
    link.cut();
  }
  assert.is((await db.keys({ gte: 'flap:', lt: 'flap;' }).all()).length, keys.length);
  for (const link of links) link.cut();
  await useAll(db, 'flap');
  const retries = ['read', 'write'].map((kind) =>
    metric(db, `themis_rpc_retries_total{methods="${kind}"}`),
  );
  assert.ok((await Promise.all(retries)).some((count) => count > 0));
});

scene(
  'a put that takes longer than two checks of its connection is written',
  async ({ links, client }) => {
    const db = await client();
    for (const link of links) link.bytesPerSecond = 50_000;
    await db.put('photo', 'v'.repeat(50 * (2 * limits.rpcKeepaliveMs + 100)));
    assert.is(await metric(db, 'themis_rpc_connections_hung_total'), 0);
  },
);

scene('a route that loses long messages is left for a relay', async ({ links, client }) => {
  const db = await client({ timeoutMs: 60_000 });
  await db.health();
  must(links[await leaderPlace()], 'it has a link').burstBytesMax = 8_000;
  await db.put('long', 'v'.repeat(50_000));
  assert.is((await db.get('long'))?.length, 50_000);
});

scene('past saturation puts are refused, and only those are missing', async ({ links, client }) => {
  const db = await client();
  for (const link of links) link.bytesPerSecond = 100_000;
  const outcomes: Promise<string | undefined>[] = [];
  async function putUnderLoad(key: string): Promise<string | undefined> {
    try {
      await db.put(key, 'v'.repeat(800));
      return 'ok';
    } catch (error) {
      const isTraced = (error as Error).stack?.includes('at async putUnderLoad');
      return isTraced ? 'paid for a stack trace' : codeOf(error);
    }
  }
  const beganMs = performance.now();
  await until('a put is refused', async () => {
    // Four times what the link carries.
    while (outcomes.length < (performance.now() - beganMs) / 2) {
      outcomes.push(putUnderLoad(`load:${outcomes.length}`));
    }
    return (await metric(db, 'themis_rpc_overload_refusals_total')) > 0;
  });
  for (const link of links) link.bytesPerSecond = Number.POSITIVE_INFINITY;
  const codes = await Promise.all(outcomes);
  const stored = new Set(await db.keys({ gte: 'load:', lt: 'load;' }).all());
  assert.equal(
    codes,
    codes.map((_, at) => (stored.has(`load:${at}`) ? 'ok' : 'THEMIS_OVERLOADED')),
  );
  // One client is left to its own judgement.
  for (const node of nodes) assert.is(await metric(node, 'themis_rpc_overload_refusals_total'), 0);
  await db.clear({ gte: 'load:', lt: 'load;' });
});

/** Bytes of a value whose readers are told apart by what their links carry. */
const markBytes = 20_000;

scene(
  'each balancer reads past a slow, a flapping and a dead replica',
  async ({ links, client }) => {
    const value = 'v'.repeat(markBytes);
    await (await client()).put('near', value);
    const follower = must(links[((await leaderPlace()) + 1) % 3], 'it has a link');
    const { targets } = follower;
    for (const balancer of balancerNames) {
      const db = await client({ balancer, readPreference: 'nearest', maxStalenessMs: 60_000 });
      const read = async (times: number): Promise<number[]> => {
        const before = links.map(({ received }) => received);
        for (let i = 0; i < times; i++) assert.is(await db.get('near'), value, balancer);
        return links.map(({ received }, at) =>
          Math.floor((received - (before[at] ?? 0)) / markBytes),
        );
      };
      // The hedge delay follows the latencies of these.
      await read(32);
      const shares = await read(30);
      if (balancer === 'round-robin') assert.ok(Math.min(...shares) >= 5, `${shares}`);
      if (balancer === 'sticky') assert.ok(Math.max(...shares) >= 15, `${shares}`);
      follower.stall();
      await read(6);
      follower.resume();
      for (let cuts = 0; cuts < 2; cuts++) {
        follower.cut();
        await read(2);
      }
      follower.targets = [];
      follower.cut();
      await read(6);
      follower.targets = targets;
    }
  },
);

for (const kind of ['forwarded', 'balanced']) {
  scene(`one ${kind} address is enough`, async ({ network, links, client }) => {
    for (const link of links) link.targets = [];
    const addresses = nodes.map(({ address }) => address);
    const follower = [must(addresses[((await leaderPlace()) + 1) % 3], 'there are three')];
    const entrance = await network.forward(kind === 'balanced' ? addresses : follower);
    const db = await client({}, entrance.address);
    await useAll(db, kind);
    entrance.cut();
    await until('it reads again', async () => (await db.get(kind)) === '2');
    await until('it is healthy', async () => (await db.health()).verdict === 'healthy');
  });
}

scene(
  'another cluster at the addresses of the nodes gets no call',
  async ({ network, links, client }) => {
    const [address = ''] = await freeAddresses(1);
    await network.outside(() => start(address, [address]));
    const [other, direct] = [await client({}, address), await client({ timeoutMs: 1_500 })];
    const tunnel = await network.forward([must(nodes[0], 'there are three').address]);
    for (const link of links) {
      link.targets = [address];
      link.cut();
    }
    const tunnelled = await client({}, tunnel.address);
    await tunnelled.put('order', 'tea');
    // On a slow host, a call may time out before it has met the other cluster.
    await until('both calls name the other cluster', async () => {
      const calls = [direct.put('order', 'cake'), direct.get('order')];
      const codes = await Promise.all(calls.map((call) => call.then(() => 'ok', codeOf)));
      for (const code of codes) if (code !== foreign) assert.match(`${code}`, unanswered);
      return codes.every((code) => code === foreign);
    });
    assert.equal([await tunnelled.get('order'), await other.get('order')], ['tea', undefined]);
  },
);

scene('a client that only polls health() learns of a new node', async ({ network, client }) => {
  const db = await client();
  const [address = ''] = await freeAddresses(1);
  const link = await network.intercept(address);
  const peers = nodes.map((node) => node.address);
  const joined = await network.outside(() => start(address, peers));
  await until('it asks the new node', async () => (await db.health()) && link.connections > 0);
  await network.outside(() => joined.stop());
});

scene(
  'reads and writes leave a silent leader as soon as there is another',
  async ({ network, links, client }) => {
    const db = await client();
    await db.put('silent', '1');
    const place = await leaderPlace();
    const sessionless = await client();
    for (const one of [db, sessionless]) await one.get('silent');
    links[place]?.stall();
    const calls = Promise.all([db.get('silent'), db.put('next', '2'), sessionless.put('too', '3')]);
    await network.outside(() => nodes[place]?.drain());
    assert.equal(await calls, ['1', undefined, undefined]);
    for (const one of [db, sessionless]) {
      assert.is(await metric(one, 'themis_rpc_connections_hung_total'), 0, 'the session waits');
    }
    assert.ok((await metric(db, 'themis_rpc_hedges_total{result="won"}')) > 0);
    await network.outside(() => nodes[place]?.stop());
    links[place]?.resume();
    await useAll(db, 'dead');
  },
);

scene('a client connects while shards have no majority', async ({ network, client }) => {
  const [stays, ...others] = nodes.toSorted(
    (a, b) => Number(b.phase === 'ready') - Number(a.phase === 'ready'),
  );
  await network.outside(() => Promise.all(others.map((node) => node.stop())));
  const db = await client({ timeoutMs: 200 }, must(stays, 'one runs').address);
  assert.match(`${await db.get('a').catch(codeOf)}`, unanswered);
  assert.is.not((await db.health()).verdict, 'healthy');
});

test.run();
