/** Programs without our client read versions and write under conditions, over any shards. */
// real-time: gRPC clients call nodes over sockets
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import * as transaction from '../../../src/network/rpc/generated/themis/v1/transaction.ts';
import { RpcClient } from '../../../src/network/rpc/index.ts';
import { nodeTimers } from '../../../src/runtime/io/index.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { onSockets } from '../../worlds/nodes.ts';

const service = transaction.TransactionServiceDefinition;
const { methods } = service;
const inTime = { timeoutMs: 60_000 };
const keys = ['a', 'b', 'c', 'd', 'e', 'f'].map((key) => Buffer.from(key));

const put = (key: Buffer, value: string) => ({
  operation: { $case: 'put' as const, value: { key, value: Buffer.from(value), ttlMs: 0 } },
});

test('writes over several shards hold under the versions that were read', async () => {
  await onSockets(2, async (addresses) => {
    const client = new RpcClient({ certificates: null, timers: nodeTimers() });
    const [channel, other] = addresses.map((address) => client.channel(address));
    if (channel === undefined || other === undefined) throw new RangeError('two nodes');
    const read = async () => (await other.call(service, methods.read, { keys }, inTime)).values;
    const write = (versions: readonly number[], value: string) => {
      const conditions = versions.map((version, at) => ({ key: keys[at] as Buffer, version }));
      const operations = keys.map((key) => put(key, value));
      return channel.call(service, methods.write, { conditions, operations }, inTime);
    };
    const none = await read();
    assert.equal(
      none.map(({ value, version }) => [value, version]),
      keys.map(() => [undefined, 0]),
    );
    await write([0, 0, 0, 0, 0, 0], 'first');
    const first = await read();
    assert.ok(first.every(({ value, version }) => String(value) === 'first' && version > 0));
    assert.is(await codeOfFailure(() => write([0], 'late')), 'THEMIS_VERSION_CONFLICT');
    await write(
      first.map(({ version }) => version),
      'second',
    );
    assert.ok((await read()).every(({ value }) => String(value) === 'second'));
    const unknown = () => channel.call(service, methods.resolve, { id: '1-1-1' }, inTime);
    assert.is(await codeOfFailure(unknown), 'THEMIS_TRANSACTION_ENDED');
    const empty = { operation: undefined };
    const bad = [
      () => channel.call(service, methods.read, { keys: [Buffer.alloc(0)] }, inTime),
      () => channel.call(service, methods.read, { keys: new Array(1_001).fill(keys[0]) }, inTime),
      () => channel.call(service, methods.resolve, { id: '' }, inTime),
      () => channel.call(service, methods.write, { conditions: [], operations: [empty] }, inTime),
    ];
    for (const call of bad) assert.is(await codeOfFailure(call), 'THEMIS_MESSAGE_INVALID');
    while ((await listed(other)) > 0);
    channel.close();
    other.close();
  });
});

/** A commit has its answer before its records are deleted. */
async function listed(channel: ReturnType<RpcClient['channel']>): Promise<number> {
  const { transactions } = await channel.call(
    service,
    methods.listUnfinished,
    { limit: 0, allowEmpty: false },
    inTime,
  );
  return transactions.length;
}

test.run();
