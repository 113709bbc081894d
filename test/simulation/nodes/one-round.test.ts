/** Commits at a node that leads all their shards: their cost, their limits, and crashes. */
import { test as anyTest } from 'uvu';
import * as assert from 'uvu/assert';
import type { Collection, Themis } from '../../../src/index.ts';
import { openCollection } from '../../../src/modules/collection/index.ts';
import { CallCheck } from '../../../src/network/session/access/session-guard.ts';
import { LeaderTurns } from '../../../src/protocols/transaction/participant/leader-turns.ts';
import { Participant } from '../../../src/protocols/transaction/participant/participant.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { LogWriter } from '../../../src/storage/wal/log-writer.ts';
import { countCalls, keysOfTwoShards, onNodes, spyOn, transfer } from './call-counts.ts';
import { DirectedCluster } from './directed-cluster.ts';
import type { SimSite } from './scale-simulation.ts';

/** An argument selects the tests whose names have it. */
const test: (name: string, run: () => Promise<void>) => void = (name, run) => {
  if (name.includes(process.argv[2] ?? '')) anyTest(name, run);
};

type Transaction = Parameters<Parameters<Themis['transaction']>[0]>[0];

test('a transfer over two shards takes 3 syncs and 4 packets, and a scan no packet', async () => {
  const { transfer, scan, connect } = await onNodes(3, 4, countCalls);
  assert.ok(transfer.syncs <= 3 && transfer.packets <= 4, JSON.stringify(transfer));
  // One call to the leader of all shards, and one to their witness.
  assert.equal(scan, { calls: 2, packets: 0, syncs: 0 });
  // Each address is asked for its cluster, and a node may ask whether a restore is unfinished.
  assert.ok(connect.calls <= 3 + 2, JSON.stringify(connect));
});

test('a scan of nine nodes asks its witnesses within its calls to the leaders', async () => {
  const { calls, packets } = (await onNodes(9, 9, countCalls)).scan;
  assert.ok(calls <= 9 && packets === 0, `${calls} calls, ${packets} packets`);
});

test('a page of an index takes one call to its leader, and one to its witness', async () => {
  await onNodes(3, 4, ({ db, store, client, machines, land, answer }) => {
    // Both followers win each race, so that all shards can choose the same witness.
    const leader = machines[Number(store.leaders[0]?.current?.node) - 1];
    land.delay(String(leader?.address), client.name, 5);
    const definition = { key: ['id'], indexes: { byOwner: ['owner'] } };
    const opened = answer(() => openCollection(db, 'items', definition));
    const items = opened as Collection<object, [number], typeof definition.indexes>;
    answer(() => items.putMany(Array.from({ length: 40 }, (_, id) => ({ id, owner: 'ada' }))));
    const page = () => answer(() => items.by('byOwner').page({ limit: 20 }));
    for (let pages = 0; pages < 20; pages++) page();
    let calls = 0;
    const end = spyOn(CallCheck.prototype, 'check', () => calls++);
    try {
      assert.is(page().records.length, 20);
      assert.is(calls, 2);
    } finally {
      end();
    }
  });
});

test('the put of a record takes one round trip, and its update two', () =>
  DirectedCluster.with(1, (cluster) => {
    const opened = cluster.wait(openCollection(cluster.db, 'items', { key: ['id'] }));
    const items = opened as Collection<{ id: number }, [number], Record<string, never>>;
    const lateMs = 100;
    const roundTripsOf = (call: () => Promise<unknown>): number => {
      const startMs = cluster.nowMs;
      cluster.wait(call());
      return Math.floor((cluster.nowMs - startMs) / lateMs);
    };
    // The first put adds the key's type to the definition, and the second reads that definition.
    for (const id of [1, 2]) cluster.wait(items.put({ id }));
    for (const { address } of cluster.machines) cluster.land.delay('client', address, lateMs);
    const put = roundTripsOf(() => items.put({ id: 1 }));
    const update = roundTripsOf(() => items.update([1], (item) => item));
    assert.equal({ put, update }, { put: 1, update: 2 });
  }));

test('the save of a record takes one round of the log: a sync at each node', async () => {
  await onNodes(3, 4, ({ db, answer }) => {
    const definition = { key: ['id'], indexes: { byOwner: ['owner'] } };
    const opened = answer(() => openCollection(db, 'items', definition));
    const items = opened as Collection<object, [number], typeof definition.indexes>;
    const saves = 50;
    const saveAll = (owner: string): void => {
      for (let id = 0; id < saves; id++) answer(() => items.put({ id, owner }));
    };
    saveAll('ada');
    let syncs = 0;
    const end = spyOn(LogWriter.prototype, 'commit', () => syncs++);
    try {
      saveAll('grace');
    } finally {
      end();
    }
    assert.ok(syncs / saves < 3.5, `${syncs / saves} syncs a save`);
  });
});

test('only a small transaction commits in one round', async () => {
  await onNodes(3, 4, (site) => {
    const { db, answer } = site;
    const [a, b] = keysOfTwoShards(site, 'written/');
    const [beside] = keysOfTwoShards(site, 'read/');
    const isStaged = (read: (tx: Transaction) => Promise<unknown>, value = 'v'): boolean => {
      let staged = 0;
      const end = spyOn(Participant.prototype, 'stage', () => staged++);
      const write = (tx: Transaction) => Promise.all([tx.put(a, value), tx.put(b, value)]);
      answer(() => db.transaction((tx) => read(tx).then(() => write(tx))).finally(end));
      return staged > 0;
    };
    const nothing = async () => undefined;
    const range = { gte: '{tag}a', lt: '{tag}b' };
    const writingIn = (tx: Transaction) => tx.put('{tag}a', 'v');
    assert.ok(isStaged(nothing), 'no read');
    assert.ok(
      isStaged((tx) => tx.getMany([a, b])),
      'reads of the written keys',
    );
    assert.ok(
      isStaged((tx) => tx.get(beside)),
      'a key that is only read',
    );
    assert.ok(
      isStaged((tx) =>
        tx
          .keys(range)
          .all()
          .then(() => writingIn(tx)),
      ),
      'a range',
    );
    assert.not(isStaged(nothing, 'v'.repeat(limits.oneRoundBytesMax)), 'long writes');
  });
});

const onlyReads: Record<string, (tx: Transaction, key: string) => Promise<unknown>> = {
  key: (tx, key) => tx.get(key),
  range: (tx, key) => tx.keys({ gte: key, lte: key }).all(),
};

for (const [name, onlyRead] of Object.entries(onlyReads)) {
  test(`a transaction with a turn takes two phases if it only reads a ${name}`, async () => {
    await onNodes(3, 4, (site) => {
      const { db, answer } = site;
      const [read, written] = keysOfTwoShards(site, 'turn/');
      let [hasTurn, staged] = [false, 0];
      const ends = [
        spyOn(LeaderTurns.prototype, 'take', () => {
          hasTurn = true;
        }),
        spyOn(Participant.prototype, 'stage', () => staged++),
      ];
      const conflictUntilTurn = async (tx: Transaction): Promise<void> => {
        await onlyRead(tx, read);
        if (!hasTurn) await site.store.put(Buffer.from(read), Buffer.from('v'));
        await tx.put(written, 'v');
      };
      try {
        answer(() => db.transaction(conflictUntilTurn));
      } finally {
        for (const end of ends) end();
      }
      assert.equal({ hasTurn, staged }, { hasTurn: true, staged: 0 });
    });
  });
}

test('concurrent transfers lose no update', async () => {
  await onNodes(3, 4, (site) => {
    const { db, answer } = site;
    const [a, b] = keysOfTwoShards(site, 'account/');
    answer(() => Promise.all(Array.from({ length: 10 }, () => transfer(db, a, b))));
    assert.equal(
      answer(() => db.getMany([a, b])),
      ['-10', '10'],
    );
  });
});

const crashes: Record<string, (site: SimSite) => SimSite['machines']> = {
  'the leader': ({ machines }) =>
    machines.filter(({ node }) => node?.status().groups[1]?.role === 'leader'),
  'all nodes': ({ machines }) => machines,
};
/** From the call of a transfer until after its last entries; null: right after its answer. */
const crashTimesMs = [null, 1.5, 2.25, 3, 3.75, 9];

for (const [name, victimsOf] of Object.entries(crashes)) {
  test(`a power cut of ${name} leaves all of a transfer or nothing, as answered`, async () => {
    await onNodes(3, 4, (site) => {
      const { db, answer, pass } = site;
      const [a, b] = keysOfTwoShards(site, 'account/');
      const balances = () => answer(() => db.getMany([a, b])).map(Number);
      for (const afterMs of crashTimesMs) {
        // Opens the leaders' sessions, which would delay the next commit.
        answer(() => transfer(db, a, b));
        const [, before = 0] = balances();
        const { outcome } = answer(async () => {
          return { outcome: transfer(db, a, b).then(() => 'committed', codeOf) };
        });
        if (afterMs === null) answer(() => outcome);
        else pass(afterMs);
        const victims = victimsOf(site);
        for (const machine of victims) machine.end('power');
        for (const machine of victims) machine.start();
        const result = answer(() => outcome);
        const [taken = 0, given = 0] = balances();
        assert.is(taken + given, 0, `after ${afterMs} ms`);
        const allowed =
          result === 'committed' ? [1] : result === 'THEMIS_OUTCOME_UNKNOWN' ? [0, 1] : [0];
        assert.ok(allowed.includes(given - before), `${result} after ${afterMs} ms`);
        // The nodes gather the leaders again.
        pass(3 * limits.gossipMs);
      }
    });
  });
}

anyTest.run();
