/** Calls to several servers on loopback, some of which stop, hang or come late. */
// real-time: retries and hedges must end within deadlines of five seconds
import { once } from 'node:events';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, ThemisError } from '../../src/base/index.js';
import { balancerNames } from '../../src/discovery/index.js';
import {
  holdProcess,
  nodeBackgroundFiles,
  nodeClock,
  nodeJsonCalls,
  nodeTimers,
  seededRandom,
  systemNames,
} from '../../src/io/index.js';
import { ShardingServiceDefinition } from '../../src/rpc/generated/themis/v1/sharding.js';
import { NodeCalls, type NodeCallsOptions, type ShardingHandlers } from '../../src/rpc/index.js';
import { MetricsArena } from '../../src/telemetry/index.js';
import { type Fixture, startFixture } from './rpc-fixture.js';

const service = ShardingServiceDefinition;

async function withServers(
  handlers: readonly Partial<ShardingHandlers>[],
  use: (servers: readonly Fixture[], options: NodeCallsOptions) => Promise<void>,
): Promise<void> {
  const servers = await Promise.all(handlers.map((each) => startFixture({ handlers: each })));
  const places = servers.map(({ server }) => `127.0.0.1:${server.port}`);
  try {
    await use(servers, optionsFor(places));
  } finally {
    await Promise.all(servers.map((server) => server.close()));
  }
}

function optionsFor(places: readonly string[]): NodeCallsOptions {
  return {
    places,
    balancer: 'power-of-two',
    zone: null,
    certificates: null,
    clock: nodeClock(),
    timers: nodeTimers(),
    random: seededRandom(1),
    files: nodeBackgroundFiles(),
    names: systemNames(),
    calls: nodeJsonCalls(),
    arena: new MetricsArena(),
    hold: holdProcess,
  };
}

/** The number of the node that answered. */
async function ask(calls: NodeCalls, timeoutMs = 5_000): Promise<number> {
  const { node } = await calls.run({
    methods: 'read',
    timeoutMs,
    send: (channel, { deadline, signal }) =>
      channel.call(service, service.methods.status, {}, { timeoutMs: deadline.leftMs, signal }),
  });
  return node;
}

const numbered = [1, 2, 3].map((node) => ({
  status: () => ({ version: '1.0.0', node, replicas: [] }),
}));

test('every balancer reaches the nodes, and none fails when one of them stops', async () => {
  for (const balancer of balancerNames) {
    await withServers(numbered, async (servers, options) => {
      const calls = await NodeCalls.open({ ...options, balancer });
      const first = await ask(calls);
      await servers[first - 1]?.server.stop();
      for (let i = 0; i < 60; i++) assert.is.not(await ask(calls), first, balancer);
      await calls.close(1_000);
      assert.is(await ask(calls).then(String, codeOf), 'THEMIS_CLOSED');
    });
  }
});

test('a read leaves a node that hangs for another one', async () => {
  const hanging = { get: () => new Promise<never>(() => undefined) };
  const well = { get: async () => ({ value: Buffer.from('tea') }) };
  await withServers([hanging, well], async (_, options) => {
    const calls = await NodeCalls.open({ ...options, balancer: 'round-robin' });
    const { value } = await calls.run({
      methods: 'read',
      timeoutMs: 5_000,
      send: (channel, { deadline, signal }) => {
        const request = { key: Buffer.from('order'), maxStalenessMs: 0 };
        const options = { timeoutMs: deadline.leftMs, signal };
        return channel.call(service, service.methods.get, request, options);
      },
    });
    assert.is(String(value), 'tea');
    assert.is(options.arena.read('themis_rpc_hedges_total').series[0]?.value, 1);
    await calls.close(0);
  });
});

test('a read that another node answered first is cancelled where it hangs', async () => {
  let cancel = (): void => undefined;
  const cancelled = new Promise<void>((resolve) => {
    cancel = resolve;
  });
  const scan = async function* (_: object, { signal }: { readonly signal: AbortSignal }) {
    await once(signal, 'abort');
    cancel();
    yield { entries: [] };
  };
  await withServers([{ scan }, {}], async (_, options) => {
    const calls = await NodeCalls.open({ ...options, balancer: 'round-robin' });
    const request = { range: undefined, limit: 0, reverse: false, maxStalenessMs: 0 };
    await calls.run({
      methods: 'read',
      timeoutMs: 600_000,
      send: async (channel, { deadline, signal }) => {
        const late = { timeoutMs: deadline.leftMs, signal };
        for await (const _ of channel.list(service, service.methods.scan, request, late)) return;
      },
    });
    await cancelled;
    await calls.close(0);
  });
});

test('a client finds a cluster again whose nodes have all got other addresses', async () => {
  await withServers([numbered[0] ?? {}, numbered[1] ?? {}], async (servers, options) => {
    const [before, after] = servers.map(({ server }) => server.port);
    let port = before;
    const names = {
      ...options.names,
      services: async () => [{ host: '127.0.0.1', port: port ?? 0 }],
    };
    const calls = await NodeCalls.open({ ...options, names, places: ['srv:_themis._tcp.local'] });
    assert.is(await ask(calls), 1);
    calls.update([{ address: `127.0.0.1:${before}`, zone: null }]);
    port = after;
    await servers[0]?.server.stop();
    let found: unknown = null;
    while (found !== 2) {
      await new Promise((resolve) => setImmediate(resolve));
      found = await ask(calls).catch(codeOf);
    }
    await calls.close(0);
  });
});

test('a write that may have happened is not sent twice', async () => {
  let writes = 0;
  const put = async (): Promise<void> => {
    writes++;
    throw new ThemisError('THEMIS_OUTCOME_UNKNOWN', 'the leader is gone');
  };
  await withServers([{ put }, { put }], async (_, options) => {
    const calls = await NodeCalls.open(options);
    const request = { key: Buffer.from('order'), value: Buffer.from('tea'), ttlMs: 0 };
    const write = calls.run({
      methods: 'write',
      timeoutMs: 5_000,
      send: (channel, { deadline }) =>
        channel.call(service, service.methods.put, request, { timeoutMs: deadline.leftMs }),
    });
    assert.is(await write.then(String, codeOf), 'THEMIS_OUTCOME_UNKNOWN');
    assert.is(writes, 1);
    await calls.close(0);
  });
});

test('nothing but this machine is called without encryption', async () => {
  // Refused before anything is sent: the address is of a network for documentation.
  const calls = await NodeCalls.open(optionsFor(['192.0.2.1:7101']));
  assert.is(await ask(calls).then(String, codeOf), 'THEMIS_CONFIG_INVALID');
  await calls.close(0);
});

test.run();
