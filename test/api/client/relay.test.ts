/** Clients that are cut off from a node which others reach. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RemoteNode, RemoteShard } from '../../../src/network/session/index.ts';
import { RelayedPort } from '../../../src/network/session/node-client/relayed-port.ts';
import { codeOf, MiB, must, ThemisError } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive, memoryFramePorts } from '../../../src/runtime/io/index.ts';
import { userRange } from '../../../src/storage/state/index.ts';
import { StreamSource } from '../../../src/store/writes/stream-source.ts';
import { virtualTimers } from '../../fixtures/virtual-runtime.ts';
import { bytes, clusterOptions, newDisk } from '../../worlds/embedded.ts';
import { serveCluster } from '../../worlds/served-cluster.ts';

const release = keepProcessAlive();
test.after(release);

test('another node passes the calls on to a leader that a client cannot reach', async () => {
  const { store, nodes, connect } = await serveCluster(newDisk(), clusterOptions());
  let cutOff = 0;
  const client = await connect(undefined, (node) => node === cutOff);
  await client.put(bytes('a'), bytes('1'));
  cutOff = must(store.cluster.leaderOf(1), 'it leads').driver.self.node;
  nodes[cutOff - 1]?.close();
  await client.put(bytes('b'), bytes('2'));
  assert.is(`${await client.get(bytes('a'))}`, '1');
  const film = Buffer.alloc(20 * MiB, 'frames');
  await client.putStream(bytes('film'), new StreamSource([film]));
  assert.ok(film.equals(must(await client.get(bytes('film')), 'it was written')));
  const snapshot = client.acquireSnapshot();
  await client.delete(bytes('a'));
  assert.is(`${await client.get(bytes('a'), snapshot)}`, '1');
  client.releaseSnapshot(snapshot);
  const keys = (await client.iterate(userRange({})).nextv(10)).map(([key]) => `${key}`);
  assert.equal(keys, ['b', 'film']);
  assert.is(store.cluster.leaderOf(1)?.driver.self.node, cutOff, 'it has led all the time');
  assert.is(await client.takeSnapshot().catch(codeOf), 'THEMIS_UNAVAILABLE');
  cutOff = 0;
  await client.takeSnapshot();
  await client.close();
  await store.close();
});

for (const [whom, distance] of [
  ['another node', 1],
  ['itself', 0],
] as const) {
  test(`a node that relays to ${whom} checks what the client may do`, async () => {
    const { store, nodes } = await serveCluster(newDisk(), clusterOptions());
    const leader = must(store.cluster.leaderOf(1), 'it leads').driver.self.node;
    const asked: string[] = [];
    const guard = {
      caller: 'a test',
      authorize: (call: string): void => {
        asked.push(call);
        if (call === 'mark' || call === 'changeMetadata')
          throw new ThemisError('THEMIS_PERMISSION_DENIED', 'only reads');
      },
      audit: () => undefined,
    };
    const [near, far] = memoryFramePorts({ defer: setImmediate });
    const relay = (leader - 1 + distance) % 3;
    nodes[relay]?.serve(far, guard);
    const options = { timers: virtualTimers, keepAlive: keepProcessAlive, lost: () => undefined };
    const between = new RemoteNode({ ...options, number: relay + 1, connect: () => near });
    const connect = () => new RelayedPort(between.caller(), leader);
    const relayed = new RemoteNode({ ...options, number: leader, connect });
    const [shard, metadata] = [new RemoteShard(relayed, 1), new RemoteShard(relayed, 0)];
    const beside = await Promise.all([
      shard.mark().catch(codeOf),
      shard.confirm().then(() => 'ok'),
    ]);
    assert.equal(beside, ['THEMIS_PERMISSION_DENIED', 'ok']);
    assert.is(await relayed.takeSnapshot().catch(codeOf), 'THEMIS_PERMISSION_DENIED');
    assert.is(await metadata.attachSession(null).catch(codeOf), 'THEMIS_PERMISSION_DENIED');
    assert.ok(asked.includes('changeMetadata'));
    relayed.close();
    between.close();
    await store.close();
  });
}

test.run();
