/** Transactions and batches over several shards of a cluster in this process. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../src/cluster/member/embedded/cluster-store.ts';
import type { Attempt } from '../../../src/protocols/transaction/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../src/runtime/io/index.ts';
import { transferLeader } from '../../cluster/member/embedded/transfer-leader.ts';
import { nextRandom } from '../../fixtures/virtual-runtime.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../worlds/embedded.ts';
import { Bank, type BankOptions, whenNothingIsLeft } from './bank.ts';

const release = keepProcessAlive();
test.after(release);

const budget = { timeoutMs: 20_000, attemptsMax: 1_000 };
const names = Array.from({ length: 20 }, (_, i) => `k${i}`);
const put = (name: string, value: string) =>
  ({ type: 'put', key: bytes(name), value: bytes(value) }) as const;

function transact<T>(store: ClusterStore, run: (attempt: Attempt) => Promise<T>): Promise<T> {
  const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
  return store.transactions.run({ run, commit }, budget);
}

async function valuesOf(store: ClusterStore): Promise<(string | undefined)[]> {
  return (await store.getMany(names.map(bytes))).map((value) => value?.toString());
}

test('what a transaction writes in several shards is there at once, or not at all', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ shards: 4 }));
  const found = await transact(store, async (attempt) => {
    attempt.write(names.map((name) => put(name, 'a')));
    const cursor = attempt.iterate({ gte: bytes('k1'), lt: bytes('k2') });
    return (await cursor.nextv(100)).map(([key]) => String(key));
  });
  assert.equal(found, names.filter((name) => name.startsWith('k1')).sort());
  assert.equal(
    await valuesOf(store),
    names.map(() => 'a'),
  );
  const failed = transact(store, async (attempt) => {
    attempt.write(names.map((name) => put(name, 'b')));
    throw new RangeError('given up');
  });
  assert.is(await failed.catch((error: Error) => error.message), 'given up');
  await store.write(names.map((name) => put(name, 'c')));
  assert.equal(
    await valuesOf(store),
    names.map(() => 'c'),
  );
  await whenNothingIsLeft(store);
  await store.close();
});

test('a write that comes between makes the callback run again', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ shards: 4 }));
  let attempts = 0;
  await transact(store, async (attempt) => {
    const read = await attempt.getMany(names.map(bytes));
    if (++attempts === 1) await store.put(bytes('k7'), bytes('between'));
    attempt.write([put('k1', `${read[7]}`), put('k2', `${read[7]}`)]);
  });
  assert.equal([attempts, (await valuesOf(store)).slice(1, 3)], [2, ['between', 'between']]);
  const outOfTurns = store.transactions.run(
    {
      run: async (attempt) => {
        await attempt.getMany(names.map(bytes));
        await store.put(bytes('k7'), bytes('again'));
      },
      commit: (attempt) => attempt.commit([put('k1', 'x'), put('k2', 'x')]),
    },
    { ...budget, attemptsMax: 2 },
  );
  assert.is(await outOfTurns.catch(codeOf), 'THEMIS_TRANSACTION_CONFLICT');
  await store.close();
});

test('writes of one key keep their order, batches over shards among them', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ shards: 4 }));
  const written: Promise<void>[] = [];
  for (let round = 0; round < 50; round++) {
    written.push(store.put(bytes('k3'), bytes(`put ${round}`)));
    written.push(store.write(names.map((name) => put(name, `batch ${round}`))));
    written.push(store.put(bytes('k4'), bytes(`put ${round}`)));
    if (round % 10 === 0) await written.at(-1);
  }
  await Promise.all(written);
  const values = await valuesOf(store);
  assert.equal(values.slice(3, 6), ['batch 49', 'put 49', 'batch 49']);
  await store.close();
});

async function changeLeaders(options: BankOptions): Promise<void> {
  const store = await openOnDisk(newDisk(), clusterOptions({ shards: 4 }));
  const bank = new Bank(() => store, 40, options);
  await bank.found();
  let isOver = false;
  const stream = nextRandom().stream('transfers');
  const random = (below: number) => stream.below(below);
  const client = async (): Promise<void> => {
    while (!isOver) await bank.transfer(random);
  };
  const auditor = async (_: unknown, way: number): Promise<void> => {
    while (!isOver) await bank.audit(way);
  };
  const working = [...Array.from({ length: 16 }, client), ...Array.from({ length: 4 }, auditor)];
  const more = async (count: number): Promise<void> => {
    const target = bank.transfers + count;
    while (bank.transfers < target) await new Promise((resolve) => setImmediate(resolve));
  };
  for (let round = 0; round < 4; round++) {
    await more(25);
    const group = 1 + (round % 4);
    const leader = store.cluster.leaderOf(group)?.driver.self.node ?? 1;
    await transferLeader(store.cluster, group, (leader % 3) + 1);
  }
  await more(25);
  isOver = true;
  await Promise.all(working);
  assert.ok(bank.audits > 0);
  await whenNothingIsLeft(store);
  await store.close();
}

test('money is neither made nor lost while leaders change', () => {
  return changeLeaders({ protocol: 'two-phase', parties: 2 });
});

test('the same under percolator', () => {
  return changeLeaders({ protocol: 'percolator', parties: 3 });
});

test.run();
