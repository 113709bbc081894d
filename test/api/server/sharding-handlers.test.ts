/** Any node answers the calls of any gRPC client, whoever leads the shard. */
// real-time: gRPC clients call nodes over sockets
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  HealthCheckResponse_ServingStatus,
  HealthDefinition,
} from '../../../src/network/rpc/generated/grpc/health/v1/health.ts';
import * as sharding from '../../../src/network/rpc/generated/themis/v1/sharding.ts';
import { TransactionServiceDefinition } from '../../../src/network/rpc/generated/themis/v1/transaction.ts';
import { type RpcChannel, RpcClient } from '../../../src/network/rpc/index.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { nodeTimers } from '../../../src/runtime/io/index.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { until } from '../../promises/trial.ts';
import { onSockets } from '../../worlds/nodes.ts';

const service = sharding.ShardingServiceDefinition;
const { methods } = service;
const inTime = { timeoutMs: 60_000 };

test('puts, reads, batches and scans work at every node', async () => {
  await onSockets(2, async (addresses) => {
    const client = new RpcClient({ certificates: null, timers: nodeTimers() });
    const channels = addresses.map((address) => client.channel(address));
    const keys = ['a', 'b', 'c', 'd', 'e'].map((key) => Buffer.from(key));
    for (const [at, channel] of channels.entries()) {
      const value = Buffer.from(`from ${at}`);
      for (const key of keys) {
        await channel.call(service, methods.put, { key, value, ttlMs: 0 }, inTime);
      }
      for (const reader of channels) {
        const [key = Buffer.alloc(0)] = keys;
        const found = await reader.call(service, methods.get, { key, maxStalenessMs: 0 }, inTime);
        assert.is(found.value?.toString(), `from ${at}`);
      }
      // They are in both shards.
      const deleted = ['{x}1', '1', '2', '3', '4', '5', '6', '7'].map((key) => {
        return { operation: { $case: 'delete' as const, value: Buffer.from(key) } };
      });
      const operations = [
        ...deleted,
        {
          operation: {
            $case: 'put' as const,
            value: { key: Buffer.from('{x}2'), value, ttlMs: 0 },
          },
        },
      ];
      await channel.call(service, methods.batch, { operations }, inTime);
      const all = { range: undefined, limit: 4, reverse: true, maxStalenessMs: 0 };
      const scanned: string[] = [];
      for await (const { entries } of channel.list(service, methods.scan, all, inTime)) {
        scanned.push(...entries.map((entry) => entry.key.toString()));
      }
      assert.equal(scanned, ['{x}2', 'e', 'd', 'c']);
      const { node, replicas } = await channel.call(service, methods.status, {}, inTime);
      assert.equal([node, replicas.length], [at + 1, 3]);
      const empty = { key: Buffer.alloc(0), value, ttlMs: 0 };
      const refused = () => channel.call(service, methods.put, empty, inTime);
      assert.is(await codeOfFailure(refused), 'THEMIS_MESSAGE_INVALID');
      const endless = { key: Buffer.from('a'), value, ttlMs: Number.MAX_SAFE_INTEGER };
      const batch = { operations: [{ operation: { $case: 'put' as const, value: endless } }] };
      for (const write of [
        () => channel.call(service, methods.put, endless, inTime),
        () => channel.call(service, methods.batch, batch, inTime),
      ]) {
        assert.is(await codeOfFailure(write), 'THEMIS_CONFIG_INVALID');
      }
    }
    for (const channel of channels) channel.close();
  });
});

test('a scan sends a long entry in a message of its own', async () => {
  await onSockets(1, async ([address = '']) => {
    const channel = new RpcClient({ certificates: null, timers: nodeTimers() }).channel(address);
    for (const [at, length] of [10, 10, 300_000, 10].entries()) {
      const put = { key: Buffer.of(at + 1), value: Buffer.alloc(length), ttlMs: 0 };
      await channel.call(service, methods.put, put, inTime);
    }
    const all = { range: undefined, limit: 0, reverse: false, maxStalenessMs: 0 };
    const counts: number[] = [];
    for await (const { entries } of channel.list(service, methods.scan, all, inTime)) {
      counts.push(entries.length);
    }
    channel.close();
    assert.equal(counts, [2, 1, 1]);
  });
});

const bytes = (text: string): Buffer => Buffer.from(text);
const putOf = (key: string, value: string) => ({ key: bytes(key), value: bytes(value), ttlMs: 0 });

async function get(channel: RpcChannel, key: string, maxStalenessMs = 0): Promise<string> {
  const request = { key: bytes(key), maxStalenessMs };
  return String((await channel.call(service, methods.get, request, inTime)).value);
}

test('increments at several nodes add up, and a repeat returns its first sum', async () => {
  await onSockets(2, async (addresses) => {
    const client = new RpcClient({ certificates: null, timers: nodeTimers() });
    const channels = addresses.map((address) => client.shared(address));
    const channelAt = (at: number) => must(channels[at % 2], 'two nodes');
    const add = async (at: number, given: Partial<sharding.IncrementRequest> = {}) => {
      const request = { key: bytes('n'), ttlMs: 0, ...given };
      return (await channelAt(at).call(service, methods.increment, request, inTime)).value;
    };
    const counted = Array.from({ length: 40 }, (_, at) => at + 1);
    const sums = await Promise.all(counted.map((at) => add(at)));
    assert.equal(
      sums.sort((one, other) => one - other),
      counted,
    );
    const once = { by: -50, idempotencyKey: 'i' };
    assert.equal(await Promise.all([add(0, once), add(1, once)]), [-10, -10]);
    assert.equal([await add(0, { by: 0 }), await add(0), await add(1, once)], [-10, -9, -10]);

    await channelAt(0).call(service, methods.put, putOf('text', 'x'), inTime);
    const refusals = [
      [{ ...once, by: 2 }, 'THEMIS_MESSAGE_INVALID'],
      [{ idempotencyKey: '' }, 'THEMIS_MESSAGE_INVALID'],
      [{ key: bytes('') }, 'THEMIS_MESSAGE_INVALID'],
      [{ ttlMs: 2 ** 52 }, 'THEMIS_CONFIG_INVALID'],
      [{ by: -Number.MAX_SAFE_INTEGER }, 'THEMIS_INTEGER_OVERFLOW'],
      [{ key: bytes('text') }, 'THEMIS_VALUE_NOT_INTEGER'],
      [{ key: bytes('text'), idempotencyKey: 't' }, 'THEMIS_VALUE_NOT_INTEGER'],
    ] as const;
    for (const [given, code] of refusals) assert.is(await codeOfFailure(add(0, given)), code);
    assert.is(await get(channelAt(1), 'n'), '-9');

    for (const idempotencyKey of [undefined, 'brief']) {
      const key = `brief ${idempotencyKey}`;
      await add(1, { key: bytes(key) });
      await add(0, { key: bytes(key), ttlMs: 1, idempotencyKey });
      while ((await get(channelAt(1), key)) !== 'undefined');
    }
    client.close();
  });
});

/** Requests with idempotency keys; each would be noticed if it were written again. */
function repeatable(key: string): ((channel: RpcChannel) => Promise<unknown>)[] {
  const put = (name: string) =>
    ({ operation: { $case: 'put', value: putOf(name, 'once') } }) as const;
  const operations = [`${key}}`, `{}${key}`, `${key}3`].map(put);
  const conditions = [{ key: bytes(`{${key}}new`), version: 0 }];
  const write = { conditions, operations: [put(`{${key}}new`)], idempotencyKey: 'w' };
  const transactions = TransactionServiceDefinition;
  return [
    (at) => at.call(service, methods.put, { ...putOf(key, 'once'), idempotencyKey: 'p' }, inTime),
    (at) =>
      at.call(service, methods.delete, { key: bytes(`${key}1`), idempotencyKey: 'd' }, inTime),
    (at) => at.call(service, methods.batch, { operations, idempotencyKey: 'b' }, inTime),
    (at) => at.call(transactions, transactions.methods.write, write, inTime),
  ];
}

async function entriesAt(channel: RpcChannel): Promise<string[][]> {
  const all = { range: undefined, limit: 0, reverse: false, maxStalenessMs: 0 };
  const found: string[][] = [];
  for await (const { entries } of channel.list(service, methods.scan, all, inTime)) {
    found.push(...entries.map(({ key, value }) => [String(key), String(value)]));
  }
  return found;
}

test('a watch has the large value of each put, or only keys', async () => {
  await onSockets(1, async ([address = '']) => {
    const client = new RpcClient({ certificates: null, timers: nodeTimers() });
    const channel = client.shared(address);
    const watches = [false, true].map((keysOnly) => {
      const request = { range: undefined, since: '', keysOnly };
      return channel.list(service, methods.watch, request, { timeoutMs: 60_000 });
    });
    for (const watch of watches) await watch.next();
    const values = ['1', '2', '3'].map((digit) => digit.repeat(digit === '3' ? 1 : 1_200_000));
    for (const value of values) await channel.call(service, methods.put, putOf('k', value), inTime);
    for (const [at, watch] of watches.entries()) {
      const seen: (string | undefined)[] = [];
      for await (const { changes } of watch) {
        if (seen.push(...changes.map(({ value }) => value?.toString())) === values.length) break;
      }
      assert.ok(values.every((value, put) => seen[put] === (at === 0 ? value : undefined)));
    }
    client.close();
  });
});

test('idempotency keys and watches outlast a leader, and stale reads a quorum', async () => {
  await onSockets(3, async (addresses, nodes) => {
    const client = new RpcClient({ certificates: null, timers: nodeTimers() });
    const channels = addresses.map((address) => client.shared(address));
    const leaderNow = () => nodes[0]?.status().groups.find(({ group }) => group === 1)?.leader;
    await until('the shard has a leader', () => leaderNow() != null);
    const leader = must(leaderNow(), 'it was just seen');
    const at = (offset: number) => (leader - 1 + offset) % 3;
    const channelAt = (offset: number) => must(channels[at(offset)], 'three nodes');
    const [first, second, third] = [channelAt(0), channelAt(1), channelAt(2)];
    const range = { start: bytes('a'), end: bytes('a2') };
    const watch = (channel: RpcChannel, since: string) => {
      return channel.list(service, methods.watch, { range, since }, { timeoutMs: 60_000 });
    };
    const early = watch(first, '');
    const start = (await early.next()).value;
    assert.equal(start.changes, []);

    const requests = ['a', 'b', 'c', 'd'].flatMap(repeatable);
    // Each is sent to two nodes at once.
    for (const request of requests) await Promise.all([request(first), request(second)]);
    const keys = [...(await entriesAt(first)).map(([key = '']) => key), 'a1'];
    assert.is(keys.length, 4 * 5 + 1, 'the records are hidden');
    let seen = start;
    // On a slow host, progress marks come before the first commit.
    while (seen.changes.length === 0) seen = (await early.next()).value;
    assert.equal(seen.changes, [{ key: bytes('a'), value: bytes('once'), isDeleted: false }]);
    await early.return(undefined);
    for (const key of keys) await first.call(service, methods.put, putOf(key, 'later'), inTime);

    await nodes[at(0)]?.stop();
    for (const request of requests) await request(third);
    assert.equal([...new Set((await entriesAt(third)).map(([, value]) => value))], ['later']);
    assert.is(await get(third, 'a1'), 'later');
    for (const idempotencyKey of ['p', '', 'x'.repeat(129)]) {
      const other = { ...putOf('a', 'other'), idempotencyKey };
      const refused = () => third.call(service, methods.put, other, inTime);
      assert.is(await codeOfFailure(refused), 'THEMIS_MESSAGE_INVALID');
    }

    await third.call(service, methods.delete, { key: bytes('a') }, inTime);
    const changes: string[] = [];
    for await (const commit of watch(second, seen.position)) {
      for (const { key, value, isDeleted } of commit.changes) {
        if (String(key) === 'a') changes.push(isDeleted ? 'deleted' : String(value));
      }
      if (changes.includes('deleted')) break;
    }
    assert.equal(changes, ['later', 'deleted']);

    // The replica may lag at first, and the leader then answers.
    assert.is(await get(third, 'b', 60_000), 'later');
    const groupsAt = (offset: number) => nodes[at(offset)]?.status().groups ?? [];
    const lags = ({ committed }: { committed: number }, group: number): boolean =>
      (groupsAt(2)[group]?.applied ?? 0) < committed;
    while (groupsAt(1).some(lags) || groupsAt(2).some(lags)) await entriesAt(third);
    await nodes[at(1)]?.stop();
    assert.is(await get(third, 'b', 60_000), 'later');
    client.close();
  });
});

test('health says NOT_SERVING at a node that has lost its leaders', async () => {
  await onSockets(2, async ([address = ''], [, other]) => {
    const channel = new RpcClient({ certificates: null, timers: nodeTimers() }).channel(address);
    const { SERVING, NOT_SERVING } = HealthCheckResponse_ServingStatus;
    const { watch } = HealthDefinition.methods;
    const answers = channel.list(HealthDefinition, watch, { service: '' }, { timeoutMs: 60_000 });
    const seen: number[] = [];
    for await (const { status } of answers) {
      if (seen.push(status) === 2) break;
      await other?.stop();
    }
    channel.close();
    assert.equal(seen, [SERVING, NOT_SERVING]);
  });
});

test.run();
