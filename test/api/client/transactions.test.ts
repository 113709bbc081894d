/** Transactions of clients over several shards, whose leaders are behind connections. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { RoutedStore } from '../../../src/cluster/router/index.ts';
import type { Attempt } from '../../../src/protocols/transaction/index.ts';
import { isThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { keepProcessAlive } from '../../../src/runtime/io/index.ts';
import { nextRandom } from '../../fixtures/virtual-runtime.ts';
import { Bank, type BankOptions, whenNothingIsLeft } from '../../protocols/transaction/bank.ts';
import { bytes, clusterOptions, newDisk } from '../../worlds/embedded.ts';
import { serveCluster } from '../../worlds/served-cluster.ts';

const release = keepProcessAlive();
test.after(release);

const budget = { timeoutMs: 20_000, attemptsMax: 1_000 };
const put = (name: string, value: string) =>
  ({ type: 'put', key: bytes(name), value: bytes(value) }) as const;

const names = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`);

function transact<T>(store: RoutedStore, run: (attempt: Attempt) => Promise<T>): Promise<T> {
  const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
  return store.transactions.run({ run, commit }, budget);
}

test('a client reads and writes several shards as one', async () => {
  const { store, connect } = await serveCluster(newDisk(), clusterOptions({ shards: 4 }));
  const client = await connect();
  const keys = names('k', 20);
  await client.write(keys.map((name) => put(name, '1')));
  let attempts = 0;
  const sum = await transact(client, async (attempt) => {
    const values = await attempt.getMany(keys.map(bytes));
    if (++attempts === 1) await store.put(bytes('k7'), bytes('5'));
    const total = values.reduce((all, value) => all + Number(value), 0);
    attempt.write([put('k0', `${total}`), put('k1', `${total}`)]);
    assert.is(String(await attempt.get(bytes('k1'))), `${total}`);
    return total;
  });
  assert.equal([attempts, sum], [2, 24], 'again for the write that came between');
  assert.is(String(await store.get(bytes('k0'))), '24');
  await client.close();
  await whenNothingIsLeft(store);
  await store.close();
});

test('three-phase commit writes all shards or none', async () => {
  const { store, connect } = await serveCluster(newDisk(), clusterOptions({ shards: 4 }));
  const client = await connect();
  const names = Array.from({ length: 20 }, (_, i) => `k${i}`);
  const write = (value: string, check: () => void): Promise<void> => {
    const run = async (attempt: Attempt): Promise<void> => {
      attempt.write(names.map((name) => put(name, value)));
      check();
    };
    const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
    return client.transactions.run({ run, commit, protocol: 'three-phase' }, budget);
  };
  await write('a', () => undefined);
  const refuse = (): never => {
    throw new RangeError('given up');
  };
  assert.is(await write('b', refuse).catch((error: Error) => error.message), 'given up');
  const values = await store.getMany(names.map(bytes));
  assert.equal([...new Set(values.map(String))], ['a']);
  await client.close();
  await whenNothingIsLeft(store);
  await store.close();
});

test('a range over several shards that others have written is a conflict', async () => {
  const { store, connect } = await serveCluster(newDisk(), clusterOptions({ shards: 4 }));
  const client = await connect();
  await client.write(names('k', 20).map((name) => put(name, 'old')));
  const range = { gte: bytes('k'), lt: bytes('l') };
  const between: (() => Promise<void>)[] = [
    () => store.put(bytes('k55'), bytes('added')),
    () => store.delete(bytes('k3')),
    () => store.put(bytes('m'), bytes('elsewhere')),
  ];
  const counts: number[] = [];
  const count = await transact(client, async (attempt) => {
    attempt.write([put('k1', 'own'), put('k99', 'own')]);
    const cursor = attempt.iterate(range);
    const entries = [...(await cursor.nextv(15)), ...(await cursor.nextv(100))];
    await cursor.close();
    assert.equal(
      entries.filter(([, value]) => String(value) === 'own').map(([key]) => String(key)),
      ['k1', 'k99'],
    );
    counts.push(entries.length);
    await between[counts.length - 1]?.();
    attempt.write([put('count', `${entries.length}`)]);
    return entries.length;
  });
  assert.equal([counts, count], [[21, 22, 21], 21], 'again for a key more, and for one less');
  assert.is(String(await store.get(bytes('count'))), '21');
  // Behind the last entry that was read, others may write.
  let attempts = 0;
  await transact(client, async (attempt) => {
    await attempt.iterate({ ...range, reverse: true }).nextv(1);
    attempts++;
    await store.put(bytes('k0'), bytes('unread'));
    attempt.write([put('a', 'x'), put('b', 'x'), put('c', 'x')]);
  });
  assert.is(attempts, 1);
  await client.close();
  await whenNothingIsLeft(store);
  await store.close();
});

test('a transaction that meets others again and again gets its turn', async () => {
  const { store, connect } = await serveCluster(newDisk(), clusterOptions({ shards: 2 }));
  const client = await connect();
  let attempts = 0;
  await transact(client, async (attempt) => {
    await attempt.get(bytes('k'));
    await attempt.versionOf(bytes('k'));
    if (++attempts <= limits.optimisticAttemptsMax) await store.put(bytes('k'), bytes('other'));
    attempt.write([put('k', 'own')]);
  });
  assert.is(String(await store.get(bytes('k'))), 'own');
  await store.put(bytes('k'), bytes('later'));
  await client.close();
  await store.close();
});

async function loseClient(options: BankOptions): Promise<void> {
  const { store, connect } = await serveCluster(newDisk(), clusterOptions({ shards: 4 }));
  const [steady, fleeting] = [await connect(), await connect()];
  const bank = new Bank(() => steady, 12, options);
  const other = new Bank(() => fleeting, 12, options);
  await bank.found();
  let isOver = false;
  const stream = nextRandom().stream('transfers');
  const random = (below: number) => stream.below(below);
  const working = Array.from({ length: 4 }, async () => {
    while (!isOver) await bank.transfer(random);
  });
  const cut = Array.from({ length: 4 }, async () => {
    try {
      for (;;) await other.transfer(random);
    } catch (error) {
      if (!isThemisError(error)) throw error;
    }
  });
  while (other.transfers < 10) await new Promise((resolve) => setImmediate(resolve));
  await fleeting.close();
  await Promise.all(cut);
  const target = bank.transfers + 10;
  while (bank.transfers < target) await bank.audit(1);
  isOver = true;
  await Promise.all(working);
  await steady.close();
  await whenNothingIsLeft(store);
  await new Bank(() => store, 12).audit(0);
  await store.close();
}

test('money is neither made nor lost when a client vanishes', () => {
  return loseClient({ protocol: 'two-phase', parties: 2 });
});

test('the same under percolator', () => loseClient({ protocol: 'percolator', parties: 3 }));

test('a commit whose connection ends takes effect once, and its caller learns that', async () => {
  const served = await serveCluster(newDisk(), clusterOptions({ shards: 1 }));
  const client = await served.connect();
  try {
    await client.write([put('count', '0')]);
    const rounds = 12;
    for (let turns = 0; turns < rounds; turns++) {
      let drops = 1;
      const drop = (left: number): void => {
        if (left === 0) served.dropConnections();
        else setImmediate(drop, left - 1);
      };
      await transact(client, async (attempt) => {
        attempt.write([put('count', `${Number(await attempt.get(bytes('count'))) + 1}`)]);
        if (turns > 0 && drops-- > 0) setImmediate(drop, turns - 1);
      });
    }
    assert.is(String(await served.store.get(bytes('count'))), `${rounds}`);
  } finally {
    await client.close();
    await served.store.close();
  }
});

test.run();
