/** Waits at a replica end without a later write to their shard. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, must } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive, MemoryNetwork, within } from '../../../../src/runtime/io/index.ts';
import { virtualTimers } from '../../../fixtures/virtual-runtime.ts';
import {
  backendOnDisk,
  bytes,
  clusterOptions,
  newDisk,
  openOnBackends,
  openOnDisk,
} from '../../../worlds/embedded.ts';

test.after(keepProcessAlive());

/** Longer than a leader without a quorum keeps its role. */
const waitMs = 10_000;

function outcome(call: Promise<unknown>): Promise<string | undefined> {
  const ended = call.then(() => 'ok', codeOf);
  return within(virtualTimers, waitMs, ended, () => 'waits');
}

/** Drops the packets from and to one node. */
class CutNetwork extends MemoryNetwork {
  cutNode = 0;

  override connect(node: number) {
    const transport = super.connect(node);
    const send = transport.send.bind(transport);
    transport.send = (to, ...packet) => {
      if (this.cutNode !== node && this.cutNode !== to) send(to, ...packet);
    };
    return transport;
  }
}

test('every wait for a version that a deposed leader drops ends', async () => {
  const [disk, network] = [newDisk(), new CutNetwork({ defer: setImmediate })];
  const member = () => backendOnDisk(disk, disk.fileSystem, false);
  const store = await openOnBackends(member, clusterOptions(), network);
  const replica = await store.cluster.whenServed(1);
  network.cutNode = replica.driver.self.node;
  const service = must(store.cluster.servicesOf(1)[network.cutNode - 1], 'the leader has one');
  const shard = service.transactionShard();
  const written = replica.store.committer.put(bytes('k'), bytes('dropped'));
  const paused = await service.pause(1);
  const { version } = paused;
  const scan = (skipsLost: boolean) => {
    const cursor = service.iterate({ skipsLost }, { kind: 'held', version });
    return cursor.nextv(1).finally(() => cursor.close());
  };
  const waits = {
    'a scan of a cut': () => scan(false),
    'a scan of a cut that skips lost ranges': () => scan(true),
    'the scan of a transaction': () => shard.whenCommitted(version),
  };
  const begin = () => {
    return Object.entries(waits).map(async ([name, wait]) => `${name}: ${await outcome(wait())}`);
  };
  const before = begin();
  const newest = service.iterate({}, { kind: 'newest' });
  assert.is(await outcome(written), 'THEMIS_OUTCOME_UNKNOWN');
  const after = begin();
  const refused = Object.keys(waits).map((name) => `${name}: THEMIS_NOT_LEADER`);
  assert.equal(await Promise.all(before), refused);
  assert.equal(await Promise.all(after), refused);
  assert.is(await outcome(newest.close()), 'ok');
  paused.close();
  assert.is(replica.liveSnapshots, 0);
  network.cutNode = 0;
  await store.close();
});

test('a leader that is retired ends its waits before its disk has answered', async () => {
  const [disk, network] = [newDisk(), new CutNetwork({ defer: setImmediate })];
  const member = () => backendOnDisk(disk, disk.fileSystem, false);
  const store = await openOnBackends(member, clusterOptions(), network);
  const { driver, store: shard } = await store.cluster.whenServed(1);
  network.cutNode = driver.self.node;
  const host = must(store.cluster.nodes[network.cutNode - 1]?.hosts[1], 'the leader has one');
  const journalled = Promise.withResolvers<void>();
  driver.whenJournalled = () => journalled.promise;
  const written = shard.committer.put(bytes('k'), bytes('dropped'));
  const retired = host.retire(Number.MAX_SAFE_INTEGER);
  const ended = await outcome(written);
  journalled.resolve();
  await retired;
  await store.close();
  assert.match(`${ended}`, /^THEMIS_(NOT_LEADER|OUTCOME_UNKNOWN)$/);
});

test('a write goes on when an overload by other shards has ended', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ shards: 2 }));
  const keyIn = (shard: number) => {
    const keys = Array.from({ length: 64 }, (_, at) => bytes(`${at}`));
    return must(
      keys.find((key) => store.shardOf(key) === shard),
      'the shard has a key',
    );
  };
  await Promise.all([1, 2].map((shard) => store.put(keyIn(shard), bytes('first'))));
  const replica = await store.cluster.whenServed(1);
  await replica.whenApplied(replica.log.committedIndex);
  Object.defineProperty(replica.driver, 'isOverloaded', { value: true, configurable: true });
  const written = replica.store.committer.put(keyIn(1), bytes('second'));
  Reflect.deleteProperty(replica.driver, 'isOverloaded');
  await store.put(keyIn(2), bytes('second'));
  assert.is(await outcome(written), 'ok');
  await store.close();
});

test.run();
