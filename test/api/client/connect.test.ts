/** Clients of three nodes that are reached over gRPC on loopback. */
// real-time: clients reach nodes over sockets, and commands are processes
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, connectWithin } from '../../../src/api/client/index.ts';
import { openClientStore, thisMachine } from '../../../src/api/client/open-client-store.ts';
import type { Themis } from '../../../src/api/database/index.ts';
import { startNode } from '../../../src/api/server/index.ts';
import { greeting } from '../../../src/network/rpc/bare/records.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { nodeClock, nodeTimers } from '../../../src/runtime/io/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../promises/trial.ts';
import { runCli } from '../../tools/cli/spawn-cli.ts';
import { NodeWorld } from '../../worlds/nodes.ts';
import { freeAddresses } from '../server/free-ports.ts';

const insecure = { insecure: true } as const;

const themis = (...words: string[]) => runCli(words, { cwd: tmpdir() });

async function onThreeNodes(use: (world: NodeWorld) => Promise<void>): Promise<void> {
  const engine = { segmentBytes: 2 << 20, computeThreads: 1 };
  await using world = await NodeWorld.serving(3, { shards: undefined, engine });
  await use(world);
}

/** Nodes that have just started give each other what they lead; a snapshot taken then may fail. */
async function takeSnapshot(db: Themis<string, unknown>) {
  for (;;) {
    const snapshot = db.snapshot();
    const failure = await db.get('{k}:0', { snapshot }).then(() => undefined, codeOf);
    if (failure !== 'THEMIS_UNAVAILABLE') return snapshot;
    await snapshot.close();
  }
}

test('a client uses a cluster like a store that it has opened', async () => {
  await onThreeNodes(async ({ peers: addresses, nodes: running }) => {
    const [first = ''] = addresses;
    const db = await connect(first, { ...insecure, valueEncoding: 'json' });
    await Promise.all(Array.from({ length: 500 }, (_, i) => db.put(`{k}:${i}`, i)));
    assert.is(await db.get('{k}:42'), 42);
    assert.is((await db.iterator({ gte: '{k}:' }).all()).length, 500);
    const snapshot = await takeSnapshot(db);
    const watch = db.watch({ gte: '{k}:42', lt: '{k}:43' });
    const total = await db.transaction(async (tx) => {
      const value = Number(await tx.get('{k}:42'));
      await tx.put('{k}:42', value + 1);
      return value + 1;
    });
    assert.is(total, 43);
    assert.equal((await watch.next()).value?.changes, [{ type: 'put', key: '{k}:42', value: 43 }]);
    await watch.close();
    const all = db.watch({ gte: '{x}' });
    await db.batch(['{x}', '{y}', '{z}'].map((key) => ({ type: 'put', key, value: 0 })));
    const keys: string[] = [];
    while (keys.length < 3) {
      keys.push(...((await all.next()).value?.changes ?? []).map(({ key }) => key));
    }
    assert.equal(keys.toSorted(), ['{x}', '{y}', '{z}']);
    await all.close();
    assert.is(await db.get('{k}:42', { snapshot }), 42);
    await snapshot.close();
    const run = ({ key }: { readonly key: string }) => key;
    db.registerSaga('order', { steps: [{ name: 'ship', run }] });
    assert.equal(await db.saga('order', {}, { id: 's' }), { ship: 's/ship' });
    await until('it is healthy', async () => (await db.health()).verdict === 'healthy');
    const near = await connect(addresses, { ...insecure, readPreference: 'nearest' });
    // Its first question about the shard is later than the write.
    assert.equal(await near.getMany(['{k}:42', '{k}:absent']), ['43', undefined]);
    await near.close();
    assert.throws(() => db.getSync('{k}:42'), /get\(\)/);
    // The client goes on when the node that it was given ends, and whoever leads.
    await running[0]?.drain();
    await running[0]?.stop();
    await Promise.all(Array.from({ length: 100 }, (_, i) => db.put(`{k}:${i}`, -i)));
    assert.is(await db.get('{k}:99'), -99);
    await db.clear();
    assert.equal(await db.keys().all(), []);
    await db.close();
  });
});

test('an iterator and a snapshot outlast a restart of every node', async () => {
  await onThreeNodes(async (world) => {
    const { peers: addresses, nodes: running } = world;
    const db = await connect<string, unknown>(addresses, insecure);
    const keys = Array.from({ length: 500 }, (_, at) => `key ${1_000 + at}`);
    const putAll = (value: string) => Promise.all(keys.map((key) => db.put(key, value)));
    const entries = keys.map((key) => [key, 'old']);
    await putAll('old');
    const snapshot = await takeSnapshot(db);
    const iterator = db.iterator();
    const read = await iterator.nextv(10);
    for (const [at, node] of running.entries()) {
      await Promise.all([putAll(`new ${at}`), db.put(`key ${at}`, 'added')]);
      await node.drain({ readersMs: 120_000 });
      await node.stop();
      await world.startAll([at + 1]);
    }
    assert.equal([...read, ...(await iterator.all())], entries);
    assert.equal(await db.iterator({ snapshot }).all(), entries);
    await db.close();
  });
});

test('commands take --endpoints in place of --dir', async () => {
  await onThreeNodes(async ({ peers: addresses }) => {
    const endpoints = ['--endpoints', addresses.join(','), '--insecure'];
    assert.is((await themis('put', 'tea', 'green', ...endpoints)).err, '');
    assert.is((await themis('get', 'tea', ...endpoints)).out.trim(), 'green');
    assert.match((await themis('scan', ...endpoints)).out, /tea/);
    await until('the status is healthy', async () => {
      const status = await themis('status', '--json', ...endpoints);
      return /^Healthy: \d nodes?, /.test(JSON.parse(status.out).health.headline);
    });
    const both = await themis('get', 'tea', '--dir', '.', ...endpoints);
    assert.match(both.err, /exclude each other/);
    assert.match((await themis('get', 'tea', '--endpoints', addresses.join())).err, /--certs/);
  });
});

test('an idle client does not keep its process alive', async () => {
  await onThreeNodes(async ({ peers: addresses }) => {
    const entry = new URL('../../../src/index.ts', import.meta.url);
    const script = `import('${entry}').then(async ({ connect }) => {
      const db = await connect('${addresses.join(',')}', { insecure: true });
      await db.put('a', 'b');
      console.log(await db.get('a'));
    })`;
    const client = spawn(process.execPath, ['-e', script], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const [output] = await once(client.stdout, 'data');
    assert.is(String(output), 'b\n');
    assert.equal(await once(client, 'exit'), [0, null]);
  });
});

test('a client waits for nodes that start when it does', async () => {
  const [listen = ''] = await freeAddresses(1);
  const connected = connect(listen, insecure);
  const node = await startNode({
    directory: temporaryFolder(),
    listen,
    peers: [listen],
    certificates: null,
    engine: { segmentBytes: 2 << 20, computeThreads: 1 },
  });
  const db = await connected;
  await db.put('a', 'b');
  assert.is(await db.get('a'), 'b');
  await db.close();
  await node.stop();
});

test('what cannot be connected to is named', async () => {
  const [nobody = ''] = await freeAddresses(1);
  const rows: [endpoints: string | string[], options: object, code: string][] = [
    [nobody, insecure, 'THEMIS_UNAVAILABLE'],
    [nobody, {}, 'THEMIS_CONFIG_INVALID'],
    [nobody, { ...insecure, certificates: 'certs' }, 'THEMIS_CONFIG_INVALID'],
    [nobody, { certificates: temporaryFolder() }, 'THEMIS_CERTIFICATE_INVALID'],
    ['10.0.0.1:1', insecure, 'THEMIS_CONFIG_INVALID'],
    ['no address', insecure, 'THEMIS_CONFIG_INVALID'],
    [[], insecure, 'THEMIS_CONFIG_INVALID'],
    [nobody, { ...insecure, insecur: true }, 'THEMIS_CONFIG_INVALID'],
    [nobody, { ...insecure, zone: '' }, 'THEMIS_CONFIG_INVALID'],
    [nobody, { ...insecure, readPreference: 'far' }, 'THEMIS_CONFIG_INVALID'],
    [nobody, { ...insecure, maxStalenessMs: 100 }, 'THEMIS_CONFIG_INVALID'],
    [
      nobody,
      { ...insecure, readPreference: 'nearest', maxStalenessMs: 0 },
      'THEMIS_CONFIG_INVALID',
    ],
  ];
  for (const [endpoints, options, code] of rows) {
    const failure = connectWithin(endpoints, options, 0).then(() => 'connected', codeOf);
    assert.is(await failure, code, JSON.stringify([endpoints, options]));
  }
});

test('a client waits for nodes that found their cluster, however impatient it is', async () => {
  // A node without a cluster takes calls and does not answer them.
  const node = createServer().listen(0, '127.0.0.1');
  const sockets: Socket[] = [];
  node.on('connection', (socket) => {
    sockets.push(socket);
    socket
      .on('error', () => undefined)
      .resume()
      .write(greeting);
  });
  await once(node, 'listening');
  const { port } = node.address() as AddressInfo;
  const [clock, timers] = [nodeClock(), nodeTimers()];
  const times = 100;
  const hurried = {
    clock: { ...clock, monotonicMs: () => clock.monotonicMs() * times },
    timers: {
      ...timers,
      // Node.js drops fractions of a millisecond, so a chain of timers would outrun the clock.
      after: (delayMs: number, task: () => void) => timers.after(Math.ceil(delayMs / times), task),
    },
  };
  const machine = { ...thisMachine(), ...hurried };
  const startMs = hurried.clock.monotonicMs();
  try {
    const failure = openClientStore([`127.0.0.1:${port}`], insecure, 0, machine);
    assert.is(await failure.then(() => 'connected', codeOf), 'THEMIS_UNAVAILABLE');
    assert.ok(hurried.clock.monotonicMs() - startMs >= limits.clientOpenMs);
  } finally {
    for (const socket of sockets) socket.destroy();
    node.close();
  }
});

test.run();
