/** A group at a node, as routers call it: only a leader that shows it answers. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ShardHost } from '../../../../src/cluster/replica/host/shard-host.ts';
import { ReplicaService } from '../../../../src/cluster/replica/service/replica-service.ts';
import type { OpenReplica } from '../../../../src/cluster/replica/shard/open-replica.ts';
import { codeOf, isThemisError, must, ThemisError } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

const newest = { kind: 'newest' } as const;

test('a read asks the leader whether it leads still', async () => {
  const replica = {
    isServing: true,
    store: { get: async () => bytes('old') },
    confirm: async () => {
      replica.isServing = false;
      throw new ThemisError('THEMIS_NOT_LEADER', 'deposed');
    },
  };
  const host = {
    isServing: true,
    leader: 3,
    replica: Object.assign(replica, {
      territory: { generation: 0 },
      barriers: { hasLocks: false },
    }) as Pick<OpenReplica, 'isServing' | 'confirm'> as OpenReplica,
  };
  const service = new ReplicaService(host as Partial<ShardHost> as ShardHost, 1);
  const error = await service.getMany([bytes('k')], newest).catch((thrown: unknown) => thrown);
  assert.ok(isThemisError(error, 'THEMIS_NOT_LEADER'));
  assert.is(error.hints.leader, 3);
});

test('only the leader answers; the others name it', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions());
  await store.put(bytes('k'), bytes('v'));
  const { node: leader } = (await store.cluster.whenServed(1)).driver.self;
  for (const service of store.cluster.servicesOf(1)) {
    const leads = service.node === leader;
    const calls = [
      () => service.getMany([bytes('k')], newest),
      () => service.attachSession(null),
      () => service.mark(),
      () => service.changes({}),
      async () => service.iterate({}, newest).close(),
      async () => service.release(await service.hold()),
      async () => service.getSync(bytes('k'), null),
    ];
    for (const call of calls) {
      const error = await call().then(
        () => null,
        (thrown: unknown) => thrown,
      );
      assert.is(codeOf(error), leads ? undefined : 'THEMIS_NOT_LEADER');
      if (isThemisError(error)) assert.is(error.hints.leader, leader);
    }
  }
  await store.close();
});

test('a session goes on at the next leader, which knows what was written', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions());
  const services = store.cluster.servicesOf(1);
  const leading = async () => {
    const { node } = (await store.cluster.whenServed(1)).driver.self;
    return must(services[node - 1], 'it is there');
  };
  const first = await leading();
  const { client } = await first.attachSession(null);
  const write = (sequence: number, value: string) => {
    const operations = [{ type: 'put', key: bytes('k'), value: bytes(value) }] as const;
    return { client, sequence, after: sequence - 1, operations };
  };
  await first.write(write(1, 'one'));
  await first.write(write(2, 'two'));
  await store.takeSnapshot();
  await store.cluster.stopNode(first.node);
  const next = await leading();
  assert.equal(await next.attachSession(client), { client, newest: 2 });
  await next.write(write(1, 'one'));
  assert.is(String(await store.get(bytes('k'))), 'two', 'it was not written again');
  await next.write(write(3, 'three'));
  assert.is(String(await store.get(bytes('k'))), 'three');
  await store.close();
});

test.run();
