/** Reads of more bytes than a node may hold, and junk where a sublevel keeps its sagas. */
// real-time: nodes on sockets, with TLS
import { mock } from 'node:test';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { valuesInSlices } from '../../../src/cluster/replica/service/key-reads.ts';
import { ResourceLedger } from '../../../src/network/resilience/client-shares.ts';
import { ShardingServiceDefinition as sharding } from '../../../src/network/rpc/generated/themis/v1/sharding.ts';
import { TransactionServiceDefinition as transactions } from '../../../src/network/rpc/generated/themis/v1/transaction.ts';
import { methods } from '../../../src/network/session/index.ts';
import { codeOf, MiB } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { sagaKeysStart } from '../../../src/storage/state/index.ts';
import { ReadBatch } from '../../../src/storage/state/read/read-batch.ts';
import { TwoApplications } from './two-applications.ts';

const cluster = new TwoApplications();
const inTime = { timeoutMs: 60_000 };
const outcomeOf = (call: Promise<unknown>) => call.then(() => 'served', codeOf);

test.before(async () => void (await cluster.start()));
test.after(() => cluster.stop());

test('a node answers 16 MiB of a shard at once, and a client reads more in parts', async () => {
  const root = await cluster.connect('admin');
  const db = root.sublevel<string, Buffer>('blog', { valueEncoding: 'buffer' });
  const stored = [500_000, 2 * MiB].map((bytes, at) => Buffer.alloc(bytes, at + 1));
  for (const [at, value] of stored.entries()) await db.put(`{a}${at}`, value);
  const shard = cluster.shardOf('!blog!{a}0');
  const [caller, grpc] = [await cluster.atLeader('blog', shard), await cluster.channel('blog')];
  for (const [at, value] of stored.entries()) {
    const fitting = Math.floor(limits.valueBytesMax / value.length);
    const keysOf = (count: number) => Array(count).fill(Buffer.from(`!blog!{a}${at}`));
    for (const read of [
      (keys: Buffer[]) => caller.call(methods.getMany, shard, { kind: 'newest' }, keys, false),
      (keys: Buffer[]) => grpc.call(transactions, transactions.methods.read, { keys }, inTime),
    ]) {
      assert.is(await outcomeOf(read(keysOf(fitting))), 'served');
      assert.is(await outcomeOf(read(keysOf(fitting + 1))), 'THEMIS_VALUE_TOO_LARGE');
    }
  }

  const keys = Array.from({ length: 60 }, (_, at) => `{a}${at % 3}`);
  const isRight = (values: (Buffer | undefined)[]) =>
    values.length === keys.length &&
    values.every((value, at) => (at % 3 === 2 ? !value : stored[at % 3]?.equals(value as Buffer)));
  assert.ok(isRight(await db.getMany(keys)));
  assert.ok(isRight(await db.transaction((tx) => tx.getMany(keys), inTime)));
});

test('a read in slices, beside other clients, also ends at 16 MiB', async () => {
  const value = Buffer.alloc(100_000);
  const store = {
    reader: { expiredBy: () => undefined },
    acquireSnapshotAt: () => undefined,
    releaseSnapshot: () => undefined,
    getMany: async (keys: Buffer[]) => keys.map(() => value),
  };
  const read = (count: number) =>
    valuesInSlices(store as never, Array(count).fill(value), false, 1, () => null);
  assert.is(await outcomeOf(read(160)), 'served');
  assert.is(await outcomeOf(read(170)), 'THEMIS_VALUE_TOO_LARGE');
});

test('gRPC reads of several keys reserve for long values until one is answered', async () => {
  const grpc = await cluster.channel('shop');
  const keys = [...'abcd'].map((key) => Buffer.from(`!shop!${key}`));
  const added = mock.method(ResourceLedger.prototype, 'add');
  const reserved = async () => {
    added.mock.resetCalls();
    await grpc.call(transactions, transactions.methods.read, { keys }, inTime);
    return Math.max(...added.mock.calls.map(({ arguments: [, bytes] }) => bytes));
  };
  const amounts = [await reserved(), await reserved()];
  mock.restoreAll();
  assert.equal(amounts, [16 * MiB, limits.answerGuessBytes]);
});

test('a node reads the values of many keys from its tables a part at a time', async () => {
  const root = await cluster.connect('admin');
  const db = root.sublevel<string, Buffer>('blog', { valueEncoding: 'buffer' });
  await db.put('{b}', Buffer.alloc(MiB - 1));
  await db.compactRange();
  const keys = Array(4 * limits.readPartKeys).fill('{b}');
  const { get } = ReadBatch.prototype;
  let [reading, readingMax] = [0, 0];
  mock.method(ReadBatch.prototype, 'get', function (this: ReadBatch, key: Uint8Array) {
    readingMax = Math.max(readingMax, ++reading);
    return get.call(this, key).finally(() => reading--);
  });
  const found = await db.hasMany(keys).finally(() => mock.restoreAll());
  assert.equal(found, Array(keys.length).fill(true));
  assert.ok(readingMax > 1 && readingMax < 2 * limits.readPartKeys, `${readingMax} at once`);
});

test('no call of gRPC writes junk under the key of a saga in a sublevel', async () => {
  const grpc = await cluster.channel('blog');
  const key = Buffer.concat([Buffer.from('!blog!'), sagaKeysStart, Buffer.from('open/{a}')]);
  const put = { key, value: Buffer.from('junk'), ttlMs: 0 };
  const operations = [{ operation: { $case: 'put', value: put } } as const];
  const { methods: of } = sharding;
  for (const call of [
    () => grpc.call(sharding, of.put, put, inTime),
    () => grpc.call(sharding, of.batch, { operations }, inTime),
    () => grpc.call(sharding, of.commit, { operations }, inTime),
    () => grpc.call(sharding, of.increment, { key, ttlMs: 0 }, inTime),
  ]) {
    assert.is(await outcomeOf(call()), 'THEMIS_PERMISSION_DENIED', `${call}`);
  }
  await grpc.call(sharding, of.delete, { key }, inTime);
});

test.run();
