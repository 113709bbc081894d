/** Programs without our client take leases and write under them, at any node. */
// real-time: gRPC clients call nodes over sockets
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../src/index.ts';
import { LeaseServiceDefinition as service } from '../../../src/network/rpc/generated/themis/v1/lease.ts';
import { clusterOf, MetadataClient, RpcClient } from '../../../src/network/rpc/index.ts';
import { nodeTimers } from '../../../src/runtime/io/index.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { until } from '../../promises/trial.ts';
import { onSockets } from '../../worlds/nodes.ts';

const { methods } = service;
const inTime = { timeoutMs: 60_000 };
const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
const wanted = { name: 'job', ttlMs: 60_000, waitMs: 0, holder: 'python', requestId: '' };

const puts = (value: string) =>
  keys.map((key) => {
    const put = { key: Buffer.from(key), value: Buffer.from(value), ttlMs: 0 };
    return { operation: { $case: 'put' as const, value: put } };
  });

test('a lease is the same over gRPC and `connect`, also after its shard is split', async () => {
  await onSockets(2, async (addresses) => {
    const client = new RpcClient({ certificates: null, timers: nodeTimers() });
    const [one, other] = addresses.map((address) => client.channel(address));
    if (one === undefined || other === undefined) throw new RangeError('two nodes');
    const db = await connect(addresses, { insecure: true });
    try {
      const request = { ...wanted, requestId: 'first' };
      const shorter = { ...request, ttlMs: 30_000 };
      const { lease } = await one.call(service, methods.acquire, shorter, inTime);
      assert.equal((await other.call(service, methods.acquire, request, inTime)).lease, lease);
      assert.is((await db.leases.get('job'))?.ttlMs, request.ttlMs);
      const second = () => other.call(service, methods.acquire, wanted, inTime);
      assert.is(await codeOfFailure(second), 'THEMIS_LEASE_HELD');
      const write = (value: string, idempotencyKey?: string) => {
        const fencedWrite = { lease, conditions: [], operations: puts(value), idempotencyKey };
        return other.call(service, methods.write, fencedWrite, inTime);
      };
      const renew = () => other.call(service, methods.renew, { lease }, inTime);
      await write('before', 'once');
      const next = db.lease('job');
      for (const shard of [1, 2]) {
        const split = (at: typeof one) => new MetadataClient(at).change({ kind: 'split', shard });
        const isBegun = () =>
          Promise.any([one, other].map(split)).then(
            () => true,
            () => false,
          );
        await until('the split has begun', isBegun);
      }
      await until('both are split', async () => {
        const known = await Promise.all([one, other].map((channel) => clusterOf(channel)));
        return known.every(
          ({ shards }) => shards.filter(({ slots }) => slots.length > 0).length === 4,
        );
      });
      await renew();
      await write('after');
      const { leases } = await one.call(service, methods.list, {}, inTime);
      assert.equal(
        leases.map(({ name, token, holder, waiting }) => [name, token, holder, waiting]),
        [['job', lease?.token, 'python', 1]],
      );
      await one.call(service, methods.release, { lease }, inTime);
      assert.ok((await next).token > (lease?.token ?? Number.NaN));
      assert.is(await codeOfFailure(renew), 'THEMIS_FENCED');
      assert.is(await codeOfFailure(() => write('late')), 'THEMIS_FENCED');
      await write('before', 'once');
      assert.equal(new Set(await db.getMany(keys)), new Set(['after']));
      const unfenced = { lease: undefined, conditions: [], operations: puts('none') };
      const bare = () => one.call(service, methods.write, unfenced, inTime);
      assert.is(await codeOfFailure(bare), 'THEMIS_MESSAGE_INVALID');
    } finally {
      await db.close();
      client.close();
    }
  });
});

test.run();
