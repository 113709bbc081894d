/** Clients that are cut off from a node which others reach. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Answerer, type Serve } from '../../../src/network/frames/answerer.js';
import { RefusedCalls } from '../../../src/network/frames/index.js';
import { methods } from '../../../src/network/session/calls/table.js';
import { RemoteNode, RemoteShard } from '../../../src/network/session/index.js';
import { RelayedPort } from '../../../src/network/session/relayed-port.js';
import { codeOf, MiB, must, ThemisError } from '../../../src/runtime/base/index.js';
import {
  type FramePort,
  keepProcessAlive,
  memoryFramePorts,
} from '../../../src/runtime/io/index.js';
import { StreamSource } from '../../../src/store/writes/stream-source.js';
import { virtualTimers } from '../../fixtures/virtual-runtime.js';
import { bytes, clusterOptions, newDisk } from '../database/cluster-world.js';
import { serveCluster } from './served-cluster.js';

const release = keepProcessAlive();
test.after(release);

test('another node passes the calls on to a leader that a client cannot reach', async () => {
  const { store, nodes, connect } = await serveCluster(newDisk(), clusterOptions());
  let cutOff = 0;
  const client = await connect(undefined, (node) => node === cutOff);
  await client.put(bytes('a'), bytes('1'));
  cutOff = must(store.cluster.leaderOf(1), 'it leads').node.self.node;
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
  const keys = (await client.iterate({}).nextv(10)).map(([key]) => `${key}`);
  assert.equal(keys, ['b', 'film']);
  assert.is(store.cluster.leaderOf(1)?.node.self.node, cutOff, 'it has led all the time');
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
    const leader = must(store.cluster.leaderOf(1), 'it leads').node.self.node;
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

test('a relay of 0.1.0b is spared the calls that it lacks', async () => {
  const sent: number[] = [];
  const timers = virtualTimers;
  const answer = (port: FramePort, serve: Serve) =>
    new Answerer(port, { timers, serve, ended() {} });
  const [near, far] = memoryFramePorts({ defer: setImmediate });
  const relayed = new RefusedCalls((body) => {
    sent.push(body.u8());
    return null;
  });
  answer(far, (method, body) => {
    body.varint();
    if (method === methods.sendRelayed.number) relayed.split(Buffer.from(body.rest()));
    if (method !== methods.nextRelayed.number) return Promise.resolve();
    return hello.length > 0 ? Promise.resolve(hello.pop()) : new Promise<never>(() => undefined);
  });
  // The node behind the relay has the feature level 1.
  const hello = [Buffer.from('040000000154484d5302020002', 'hex')];
  const options = { timers, keepAlive: keepProcessAlive, lost: () => undefined, number: 1 };
  const between = new RemoteNode({ ...options, connect: () => near });
  const node = new RemoteNode({ ...options, connect: () => new RelayedPort(between.caller(), 2) });
  const shard = new RemoteShard(node, 1);
  const unanswered = [shard.confirm().catch(codeOf)];
  for (let turns = 0; turns < 20; turns++) await new Promise(setImmediate);
  const long = { type: 'put', key: bytes('a'), value: Buffer.alloc(MiB) } as const;
  const part = { shard: 1, reads: { keys: [], ranges: [], tracked: null }, ticket: null };
  const parts = [{ ...part, operations: [long] }];
  const committed = shard.coordinator.commit({ name: '', protocol: 'two-phase', parts });
  assert.is(await committed.catch(codeOf), 'THEMIS_CALL_UNKNOWN');
  unanswered.push(shard.mark().catch(codeOf));
  while (sent.length < 2) await new Promise(setImmediate);
  assert.equal(sent, [methods.confirm.number, methods.mark.number]);
  node.close();
  between.close();
  await Promise.all(unanswered);
});

test.run();
