/** The calls that a page by an index takes through a connection. test/promises checks its meaning. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RemoteThemis } from '../../../src/api/database/index.ts';
import { typed } from '../../../src/index.ts';
import { Caller } from '../../../src/network/frames/index.ts';
import { methodOf } from '../../../src/network/session/calls/table.ts';
import { codeOf, KiB } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../src/runtime/io/index.ts';
import type { ShardService } from '../../../src/store/contract/index.ts';
import { virtualClock } from '../../fixtures/virtual-runtime.ts';
import { clusterOptions, newDisk } from '../../worlds/embedded.ts';
import { serveCluster } from '../../worlds/served-cluster.ts';

test.after(keepProcessAlive());

interface Order {
  readonly id: number;
  readonly group: string;
  readonly note: string;
}

const readCalls = new Set(['joinShards', 'scanShards', 'readKey', 'readKeys']);
const called = new Set<string>();
const { begin } = Caller.prototype;
test.before(() => {
  Caller.prototype.begin = function (method, ...others) {
    const name = methodOf(method)?.name ?? '';
    if (readCalls.has(name)) called.add(name);
    return begin.call(this, method, ...others);
  };
});
test.after(() => {
  Caller.prototype.begin = begin;
});

function ordersOf(group: string, note: string): Order[] {
  return Array.from({ length: 60 }, (_, id) => ({ id, group, note }));
}

async function openWorld(shards: number) {
  const served = await serveCluster(newDisk(), clusterOptions({ shards }));
  const db = new RemoteThemis('served', {}, () => served.connect(), virtualClock);
  await db.open();
  const open = () =>
    db.collection('orders', {
      schema: typed<Order>(),
      key: ['id'],
      indexes: { byGroup: ['group'] },
    });
  const orders = await open();
  const { cluster } = served.store;
  const replicas: ShardService[] = cluster.numbers.flatMap((shard) => cluster.servicesOf(shard));
  /** Checks a page in each direction, and returns the names of their calls. */
  const callsOfPages = async (all: readonly Order[]): Promise<string[]> => {
    called.clear();
    for (const reverse of [false, true]) {
      const prefix = [all[0]?.group ?? ''] as const;
      const { records } = await orders.by('byGroup').page({ prefix, limit: 20, reverse });
      assert.equal(records, (reverse ? all.toReversed() : all).slice(0, 20));
    }
    return [...called].sort();
  };
  /** Followers apply a write a little later than its leader. */
  const saveEverywhere = async (all: readonly Order[]): Promise<void> => {
    await orders.putMany(all);
    for (let pages = 0; (await callsOfPages(all)).join() !== 'joinShards'; pages++) {
      assert.ok(pages < 2_000, `pages still take ${[...called]}`);
    }
  };
  const close = async (): Promise<void> => {
    await db.close();
    await served.store.close();
  };
  return { open, orders, replicas, callsOfPages, saveEverywhere, [Symbol.asyncDispose]: close };
}

for (const [shards, group] of [
  [1, 'a'],
  [4, 'a'],
  [4, '{tagged}'],
] as const) {
  test(`a page of the group ${group} over ${shards} shards takes one round`, async () => {
    await using world = await openWorld(shards);
    await world.saveEverywhere(ordersOf(group, 'short'));
    // More than one answer's memory.
    await world.saveEverywhere(ordersOf(group, 'n'.repeat(5 * KiB)));
  });
}

test('a replica that lags costs a second round, and shows no earlier record', async () => {
  await using world = await openWorld(4);
  const earlier = new Map<string, Buffer | undefined>();
  for (const replica of world.replicas) {
    const getStale = replica.getStale?.bind(replica);
    replica.getStale = async (key) => {
      earlier.set(key.join(), earlier.get(key.join()) ?? (await getStale?.(key)));
      return earlier.get(key.join());
    };
  }
  await world.saveEverywhere(ordersOf('a', 'first'));
  const later = ordersOf('a', 'second');
  await world.orders.putMany(later);
  while ((await world.callsOfPages(later)).includes('scanShards'));
  assert.ok(called.has('readKeys'));
});

test('a page of an index that another handle has dropped fails', async () => {
  await using world = await openWorld(4);
  await world.saveEverywhere(ordersOf('a', 'short'));
  await (await world.open()).dropIndex('byGroup');
  const page = world.orders.by('byGroup').page();
  assert.is(await page.catch(codeOf), 'THEMIS_COLLECTION_CHANGED');
});

test.run();
