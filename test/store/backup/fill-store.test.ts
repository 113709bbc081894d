/** Restores into a cluster of nodes. */
// real-time: it restores real files into nodes on real sockets

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { storeOf } from '../../../src/api/database/index.ts';
import type { NodeProcess } from '../../../src/cluster/member/start/node-process.ts';
import { ShardLeader } from '../../../src/cluster/router/index.ts';
import { connect, open, restore, type Themis } from '../../../src/index.ts';
import { MetadataClient, RpcClient } from '../../../src/network/rpc/index.ts';
import type {
  Attempt,
  TransactionOperation,
  Transactions,
} from '../../../src/protocols/transaction/index.ts';
import { codeOf, MiB, must, ThemisError, Waiters } from '../../../src/runtime/base/index.ts';
import { nodeClock, nodeTimers } from '../../../src/runtime/io/index.ts';
import {
  floorAbove,
  floorOf,
  isReserved,
  logIndexesMax,
  versionFloorKey,
} from '../../../src/storage/state/index.ts';
import { fillStore, Pace, sourceOfStore } from '../../../src/store/backup/index.ts';
import { RestoreClaim } from '../../../src/store/backup/restore-claim.ts';
import { decodeRestore, type PublicStore, restoreKey } from '../../../src/store/contract/index.ts';
import { StreamSource, type WriteOperation } from '../../../src/store/writes/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { onSockets } from '../../worlds/nodes.ts';

const keys = Array.from({ length: 3_000 }, (_, at) => `key${String(at).padStart(4, '0')}`);
const stored = (key: string) => key.repeat(100);
const large = 'large'.repeat(MiB / 4);
const expiresMs = 8e15;
const outcome = (work: Promise<unknown>) => work.then(() => 'done', codeOf);

/** Resolves with the highest version and token of the original, which are from after its backup. */
async function backUpShop(folder: string): Promise<number> {
  const db = await open(join(temporaryFolder(), 'shop'));
  await db.batch(keys.map((key) => ({ type: 'put', key, value: stored(key) })));
  await db.put('large', large, { expiresMs });
  db.registerSaga('order', { steps: [{ name: 'pay', run: () => 'paid' }] });
  await db.saga('order', null, { id: 'first' });
  await db.lease('held', { ttlMs: 600_000, holder: 'cashier' });
  await db.backup(folder);
  const { token } = await db.lease('later');
  await db.close();
  rmSync(db.location, { recursive: true });
  return token;
}

async function versionsIn(db: Themis): Promise<number[]> {
  const entries = await Promise.all(keys.slice(0, 40).map((key) => db.getEntry(key)));
  return entries.map((entry) => must(entry, 'it was restored').version);
}

/** Every kind of write, on enough keys to reach every shard. */
async function refusesWrites(db: Themis): Promise<void> {
  const some = keys.slice(0, 12);
  const writes = [
    ...some.map((key) => () => db.put(key, 'paid')),
    () => db.del('absent'),
    () => db.put('large', large),
    () => db.put('absent', 'paid', { ifAbsent: true }),
    () => db.increment('visits'),
    () => db.batch(some.map((key) => ({ type: 'del', key }))),
    () => db.transaction((tx) => tx.put('absent', 'paid')),
    () => db.clear(),
    () => db.lease('later', { waitMs: 0 }),
  ];
  for (const write of writes) {
    assert.is(await outcome(write()), 'THEMIS_RESTORE_UNFINISHED', String(write));
  }
}

test('a restore undoes no write of a client that was connected before it', async () => {
  const backup = join(temporaryFolder(), 'backup');
  await backUpShop(backup);
  await onSockets(3, async (addresses, nodes) => {
    const db = await connect(addresses, { insecure: true });
    // This write falls between the last check for an empty store and the claim.
    const { take } = RestoreClaim.prototype;
    RestoreClaim.prototype.take = async function (...given) {
      RestoreClaim.prototype.take = take;
      await db.put('key0000', 'paid');
      return this.take(...given);
    };
    assert.is(await outcome(restore(backup, db)), 'THEMIS_STORE_NOT_EMPTY');
    assert.equal(await db.iterator().all(), [['key0000', 'paid']]);
    await db.clear();

    const abort = new AbortController();
    const aborted = restore(backup, db, {
      signal: abort.signal,
      onProgress: ({ phase, written }) => phase === 'copy' && written > 0 && abort.abort(),
    });
    assert.is(await outcome(aborted), 'THEMIS_ABORTED');
    // New leaders find the gates.
    await nodes.find((node) => node.status().groups[1]?.isServing)?.stop();
    await refusesWrites(db);
    await restore(backup, db);
    await Promise.all(keys.slice(0, 12).map((key) => db.put(key, 'paid')));
    await db.close();
  });
});

test('a restore fills a cluster through an interruption and a lost node', async () => {
  const backup = join(temporaryFolder(), 'backup');
  const highest = await backUpShop(backup);
  await onSockets(3, async (addresses, nodes) => {
    const db = await connect(addresses, { insecure: true, restoring: true });
    const watch = db.watch({ gte: 'key0000', lte: 'key0000' });
    const abort = new AbortController();
    const aborted = restore(backup, db, {
      signal: abort.signal,
      onProgress: ({ phase, written }) => phase === 'copy' && written > 500 && abort.abort(),
    });
    assert.is(await outcome(aborted), 'THEMIS_ABORTED');
    const refusals = [connect(addresses, { insecure: true }), db.backup(`${backup}-half`)];
    for (const refused of refusals.map(outcome))
      assert.is(await refused, 'THEMIS_RESTORE_UNFINISHED');
    // Also if the shard with the restore's record does not answer the client.
    const knows = (node: unknown) => (node as NodeProcess).observer.restore !== 'none';
    while (!nodes.every(knows)) await db.health();
    const { get } = ShardLeader.prototype;
    ShardLeader.prototype.get = () => Promise.reject(new ThemisError('THEMIS_UNAVAILABLE', 'No.'));
    const unanswered = await outcome(connect(addresses, { insecure: true }));
    ShardLeader.prototype.get = get;
    assert.is(unanswered, 'THEMIS_RESTORE_UNFINISHED');

    const client = new RpcClient({ certificates: null, timers: nodeTimers() });
    const split = { kind: 'split', shard: 1 } as const;
    await Promise.any(addresses.map((one) => new MetadataClient(client.shared(one)).change(split)));
    while ((await db.info()).groups?.filter(({ leader }) => leader !== null).length !== 4);
    client.close();
    // Both halves have gates.
    for (const key of keys.slice(0, 40)) {
      assert.is(await outcome(db.put(key, 'paid')), 'THEMIS_RESTORE_UNFINISHED');
    }
    const before = (await db.keys().all()).length;
    let stopped: Promise<void> | undefined;
    const { entries, written } = await restore(backup, db, {
      onProgress: ({ phase, written }) => {
        if (phase !== 'copy' || written === 0) return;
        const leaders = nodes.filter((node) => node.status().groups.some((one) => one.isServing));
        stopped ??= leaders[0]?.stop();
      },
    });
    await must(stopped, 'a leader was stopped');
    assert.ok(before > 500 && written < entries && entries === keys.length + 1, `${written}`);

    const app = await connect(addresses, { insecure: true });
    assert.equal(await app.values({ lt: 'l' }).all(), keys.map(stored));
    const entry = await app.getEntry('large');
    assert.equal([entry?.value === large, entry?.expiresMs], [true, expiresMs]);
    assert.is((await app.sagas.get('first'))?.state, 'completed');
    const held = must(await app.leases.get('held'), 'it was restored');
    assert.equal([held.holder, Number(held.token) > highest], ['cashier', true]);
    assert.is(await outcome(app.lease('held', { waitMs: 0 })), 'THEMIS_LEASE_HELD');
    const versions = [...(await versionsIn(app)), (await app.lease('later')).token];
    versions.push(must((await watch.next()).value, 'it saw the restore').version);
    assert.ok(Math.min(...versions) > highest + 64 * logIndexesMax, `${versions}`);
    await Promise.all(
      keys.slice(0, 40).map((key) => app.put(key, 'no half of the split is closed')),
    );
    assert.is(await outcome(restore(backup, db)), 'THEMIS_STORE_NOT_EMPTY');
    const unrelated = await open(`${backup}-blog`);
    await unrelated.backup(`${backup}-of-blog`).finally(() => unrelated.close());
    assert.is(await outcome(app.backup(`${backup}-of-blog`)), 'THEMIS_FOLDER_INVALID');
    assert.is(await outcome(app.backup(backup)), 'done');
    await Promise.all([app.close(), db.close()]);
  });
});

test('a claim holds while its owner renews it, and a paused owner loses it', async () => {
  const db = await open(join(temporaryFolder(), 'db'));
  const store = storeOf(db);
  const found = async () => decodeRestore(await store.get(restoreKey));
  let skippedMs = 0;
  const clock = { wallMs: () => 0, monotonicMs: () => skippedMs };
  const real = nodeTimers();
  let renew = (): void => undefined;
  const every = (_: number, tick: () => void) => {
    renew = tick;
    return { cancel: () => undefined };
  };
  const timers = Object.assign(Object.create(real), { every });
  const describe = () => ({ source: 'backup', startedMs: 0, entries: 0, isRange: false });
  const [a, b] = ['a', 'b'].map(
    (owner) => new RestoreClaim({ store, clock, timers, owner, describe }),
  );
  const [first, second] = [must(a, 'two claims'), must(b, 'two claims')];
  const skip = async (): Promise<void> => {
    skippedMs += 4_000;
  };
  const keep = setInterval(() => undefined, 1_000);
  await first.take(null, skip);
  assert.is(await outcome(second.take(null, skip)), 'THEMIS_RESTORE_RUNNING');
  const renewing = async (): Promise<void> => {
    const { beat } = must(await found(), 'it is claimed');
    renew();
    while ((await found())?.beat === beat);
  };
  assert.is(await outcome(second.take(await found(), renewing)), 'THEMIS_RESTORE_RUNNING');
  await second.take(await found(), skip);
  assert.is(await outcome(first.finish()), 'THEMIS_RESTORE_RUNNING');
  await second.finish();
  assert.is(await found(), null);
  clearInterval(keep);
  await db.close();
});

test('the store refuses the writes of a restore that was paused and replaced', async () => {
  const [original, db] = await Promise.all([
    open(join(temporaryFolder(), 'original')),
    open(join(temporaryFolder(), 'db'), { replicas: 3, shards: 4 }),
  ]);
  await original.batch(keys.slice(0, 40).map((key) => ({ type: 'put', key, value: key })));
  const [store, timers] = [storeOf(db), nodeTimers()];
  const fill = (target: PublicStore, monotonicMs: () => number) => {
    const noRenewals = { every: () => ({ cancel: () => undefined }) };
    const clock = { wallMs: () => 0, monotonicMs };
    const ports = { clock, timers: Object.assign(Object.create(timers), noRenewals) };
    const source = sourceOfStore(storeOf(original), 'original');
    const pace = new Pace({ clock: nodeClock(), timers }, {});
    const filled = fillStore({ ...ports, source, store: target, location: 'db', range: {}, pace });
    return outcome(filled.finally(() => pace.end()));
  };
  // The first restore stands still after its last check, with its batches on their way.
  const [paused, resumed] = [new Waiters(), new Waiters()];
  let isPaused = true;
  const late = async (operations: readonly WriteOperation[], send: () => Promise<void>) => {
    if (isPaused && operations.some(({ key }) => !isReserved(key))) {
      paused.wake();
      await resumed.wait();
    }
    await send();
  };
  const run: Transactions['run'] = (work, budget) => {
    const commit = (attempt: Attempt) => {
      const held = (all: TransactionOperation[]) => late(all, () => attempt.commit(all));
      return work.commit(overriding(attempt, { commit: held }));
    };
    return store.transactions.run({ ...work, commit }, budget);
  };
  const write = (all: WriteOperation[]) => late(all, () => store.write(all));
  const isReached = paused.wait();
  const first = fill(overriding(store, { write, transactions: { run } }), () => 0);
  await isReached;
  let nowMs = 0;
  let second: unknown;
  // Until the first one has stored the fences of all shards, it shows that it runs.
  do second = await fill(store, () => (nowMs += 1_000));
  while (second === 'THEMIS_RESTORE_RUNNING' && nowMs < 100_000);
  assert.is(second, 'done');
  assert.is((await db.keys().all()).length, 40);
  await db.clear();
  isPaused = false;
  resumed.wake();
  assert.is(await first, 'THEMIS_RESTORE_RUNNING');
  assert.equal(await db.keys().all(), []);
  const records = store.iterate({ gte: restoreKey, lt: Buffer.from([...restoreKey, 0xff]) });
  assert.equal(await records.nextv(1).finally(() => records.close()), []);
  await Promise.all([original.close(), db.close()]);
});

/** A takeover falls between the last byte of a stream and its commit. */
async function checkFences(store: PublicStore): Promise<void> {
  let nowMs = 0;
  const clock = { wallMs: () => 0, monotonicMs: () => (nowMs += 10_000) };
  const noRenewals = { every: () => ({ cancel: () => undefined }) };
  const timers = Object.assign(Object.create(nodeTimers()), noRenewals);
  const describe = () => ({ source: 'backup', startedMs: 0, entries: 0, isRange: true });
  const claimOf = (owner: string) => new RestoreClaim({ store, clock, timers, owner, describe });
  const take = async (claim: RestoreClaim): Promise<void> => {
    await claim.take(decodeRestore(await store.get(restoreKey)), async () => undefined);
  };
  const [first, second, key] = [claimOf('first'), claimOf('second'), Buffer.from('film')];
  const floorAt = (wallMs: number) =>
    floorAbove(undefined, { record: undefined, splits: true }, wallMs);
  const [low, high] = [floorAt(2e12), floorAt(3e12)];
  await take(first);
  await first.writeFloor(low);
  await store.putStream(key, new StreamSource([Buffer.alloc(2 * MiB, 1)], {}, 'first'));
  const paused = async function* (): AsyncGenerator<Buffer> {
    yield Buffer.alloc(2 * MiB, 2);
    await take(second);
    await second.writeFloor(high);
  };
  const late = store.putStream(key, new StreamSource(paused(), {}, 'first'));
  assert.is(await outcome(late), 'THEMIS_RESTORE_RUNNING');
  assert.is(await outcome(first.writeFloor(low)), 'THEMIS_RESTORE_RUNNING');
  assert.ok((await store.get(key))?.equals(Buffer.alloc(2 * MiB, 1)));
  assert.ok((await store.stat(key))?.large);
  const logs = must(store.watches.logs, 'it has logs');
  for (const shard of logs.shardsOf({})) {
    assert.is(floorOf(await logs.record(shard, versionFloorKey)), floorOf(high));
  }
  await second.finish();
}

test('the stream and the version floor of a replaced restore are refused', async () => {
  const held = setInterval(() => undefined, 1_000);
  for (const options of [{}, { replicas: 3, shards: 3 }]) {
    const db = await open(join(temporaryFolder(), 'db'), options);
    await checkFences(storeOf(db)).finally(() => db.close());
  }
  await onSockets(3, async (addresses) => {
    const db = await connect(addresses, { insecure: true });
    await checkFences(storeOf(db)).finally(() => db.close());
  });
  clearInterval(held);
});

function overriding<T extends object>(target: T, members: Record<string, unknown>): T {
  return new Proxy(target, {
    get: (_, name: string) => {
      const member = members[name] ?? Reflect.get(target, name);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
}

test('each copy is above its source though the clock stands, until no versions are left', () => {
  const nowMs = Date.UTC(2030, 0);
  for (const [splits, copiesMin] of [
    [true, 120],
    [false, 7_900],
  ] as const) {
    const target = { record: undefined, splits };
    let [source, copies]: [Uint8Array | undefined, number] = [undefined, 0];
    const chain = (): void => {
      for (; ; copies++) {
        const copy = floorAbove(source, target, copies % 2 === 0 ? nowMs : 0);
        assert.ok(floorOf(copy) >= floorOf(source) + (splits ? 65 : 1) * logIndexesMax);
        source = copy;
      }
    };
    assert.throws(chain, (error: unknown) => codeOf(error) === 'THEMIS_VERSIONS_EXHAUSTED');
    assert.ok(copies >= copiesMin, `${copies}`);
  }
});

test('a copy is above all earlier copies of its family, whichever of them is its source', () => {
  let nowMs = Date.UTC(2030, 0);
  const family: (Uint8Array | undefined)[] = [undefined];
  // Copies of copies, then back to older ones and to the original.
  for (const source of [0, 1, 2, 3, 1, 0, 4, 2, 7, 0]) {
    nowMs += 1_000;
    const copy = floorAbove(family[source], { record: undefined, splits: false }, nowMs);
    const last = family.at(-1);
    if (last !== undefined) assert.is(floorOf(copy) - floorOf(last), 1_000_000);
    family.push(copy);
  }
});

test.run();
