/** Any node answers the calls of any gRPC client, whoever leads the shard. */
// real-time: nodes gossip, detect failures and elect leaders by the real clock
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { nodeTimers } from '../../src/io/index.js';
import * as sharding from '../../src/rpc/generated/themis/v1/sharding.js';
import { RpcClient } from '../../src/rpc/index.js';
import { codeOfFailure } from '../fixtures/failures.js';
import { onSockets } from './socket-nodes.js';

const service = sharding.ShardingServiceDefinition;
const { methods } = service;
const inTime = { timeoutMs: 10_000 };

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
    }
    for (const channel of channels) channel.close();
  });
});

test.run();
