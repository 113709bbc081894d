/** Writes of clients beside a transaction that keeps a key locked. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../src/runtime/io/index.ts';
import { bytes, clusterOptions, newDisk } from '../../worlds/embedded.ts';
import { serveCluster } from '../../worlds/served-cluster.ts';

const release = keepProcessAlive();
test.after(release);

const put = (key: string, value: string) => {
  return { type: 'put', key: bytes(key), value: bytes(value) } as const;
};

test('a write of a locked key holds up later writes of its keys, and no others', async () => {
  const { store, connect } = await serveCluster(newDisk(), clusterOptions({ shards: 1 }));
  const [client, other] = [await connect(), await connect()];
  try {
    const { calls } = other.routeTo(must(other.leaders[0], 'there is a shard').group);
    const reads = { tracked: null };
    await calls.prepare('t', { home: null, reads, operations: [put('locked', '')], ticket: null });
    const answered: string[] = [];
    const write = async (name: string, ...operations: ReturnType<typeof put>[]) => {
      await client.write(operations);
      answered.push(name);
    };
    const waiting = [write('first', put('locked', '1')), write('free', put('free', '1'))];
    waiting.push(write('second', put('locked', '2'), put('joined', '2')));
    await waiting[1];
    waiting.push(write('third', put('joined', '3')));
    await write('free again', put('free', '2'));
    await other.put(bytes('elsewhere'), bytes('1'));
    await client.order.writeIf({ operations: [put('free', '')] }, async () => undefined);
    assert.equal(answered, ['free', 'free again']);
    const ordered = client.order.writeIf(
      { operations: [put('joined', '')] },
      async () => void answered.push('after'),
    );
    await calls.finishAll([{ transaction: 't', isCommitted: false }]);
    await Promise.all([...waiting, ordered]);
    assert.equal(answered.slice(2), ['first', 'second', 'third', 'after']);
    const values = await other.getMany(['locked', 'joined', 'free'].map(bytes));
    assert.equal(values.map(String), ['2', '3', '2']);
  } finally {
    await Promise.all([client.close(), other.close()]);
    await store.close();
  }
});

test.run();
