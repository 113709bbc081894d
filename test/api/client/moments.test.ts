/** Scans and snapshots of clients over several shards, whose leaders are behind connections. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClientStore } from '../../../src/api/client/client-store.ts';
import type { ClusterStore } from '../../../src/cluster/member/embedded/cluster-store.ts';
import { routedCommits } from '../../../src/cluster/router/routes/routed-commits.ts';
import type { ShardCommits } from '../../../src/protocols/transaction/index.ts';
import { isThemisError, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { keepProcessAlive, seededRandom } from '../../../src/runtime/io/index.ts';
import { BlobReference, pagesOf, type StoreEntry } from '../../../src/storage/state/index.ts';
import { transferLeader } from '../../cluster/member/embedded/transfer-leader.ts';
import { Bank, whenNothingIsLeft } from '../../protocols/transaction/bank.ts';
import { bytes, clusterOptions, newDisk } from '../../worlds/embedded.ts';
import { type ServedCluster, serveCluster } from '../../worlds/served-cluster.ts';

const release = keepProcessAlive();
test.after(release);

const newest = { kind: 'newest' } as const;
const turn = () => new Promise<void>((resolve) => setImmediate(resolve));
const put = (key: Buffer, value: string) => ({ type: 'put', key, value: bytes(value) }) as const;

interface Placed {
  readonly key: Buffer;
  readonly shard: number;
}

const leaderOf = ({ cluster }: ClusterStore, shard: number): number | undefined =>
  cluster.leaderOf(shard)?.driver.self.node;

/** Keys of two shards that different nodes lead, unless that changes again. */
async function apart(store: ClusterStore): Promise<[Placed, Placed]> {
  const { cluster } = store;
  const nodeOf = (shard: number) => leaderOf(store, shard);
  while (nodeOf(1) === nodeOf(2) || nodeOf(2) === undefined) {
    await transferLeader(cluster, 2, ((nodeOf(1) ?? 1) % 3) + 1);
    await turn();
  }
  const placed = async (shard: number): Promise<Placed> => {
    const leader = must(cluster.leaders[shard], 'there is such a shard');
    for (let at = 0; ; at++) {
      const key = bytes(`{k${at}}`);
      await store.put(key, bytes('0'));
      const [value] = await leader.call((service) => service.getMany([key], newest));
      if (value !== undefined) return { key, shard };
      await store.delete(key);
    }
  };
  return [await placed(1), await placed(2)];
}

/** Closes the cluster whatever happens: it would keep the process alive. */
async function inCluster(
  shards: number,
  work: (served: ServedCluster) => Promise<void>,
): Promise<void> {
  const served = await serveCluster(newDisk(), clusterOptions({ shards }));
  try {
    await work(served);
    await whenNothingIsLeft(served.store);
  } finally {
    await served.store.close();
  }
}

/** What a scan of all shards finds under the keys. */
async function scanned(
  client: Pick<ClientStore, 'iterate' | 'whole'>,
  keys: readonly Placed[],
  snapshot?: number,
): Promise<string[]> {
  const cursor = client.iterate({ gte: bytes('{'), lt: bytes('|') }, snapshot);
  const entries: StoreEntry[] = [];
  for await (const page of pagesOf(cursor, 100)) entries.push(...page);
  const values = new Map<string, string>();
  for (const [key, value] of entries) values.set(String(key), await textOf(client, value));
  return keys.map(({ key }) => values.get(String(key)) ?? '');
}

async function textOf(client: Pick<ClientStore, 'whole'>, value: StoreEntry[1]): Promise<string> {
  return String(value instanceof BlobReference ? await client.whole(value) : value);
}

/** A link that can be held up. */
class Gate {
  #waiting: (() => void)[] | null = null;

  readonly defer = (task: () => void): void => {
    if (this.#waiting === null) setImmediate(task);
    else this.#waiting.push(task);
  };

  close(): void {
    this.#waiting = [];
  }

  open(): void {
    for (const task of this.#waiting ?? []) setImmediate(task);
    this.#waiting = null;
  }
}

/** Writes both keys while the gate holds up a read of them. */
async function readBeside(
  writer: ClientStore,
  [first, second]: readonly [Placed, Placed],
  gate: Gate,
  read: () => Promise<string[]>,
): Promise<void> {
  for (const transact of [false, true]) {
    await writer.write([put(first.key, '1'), put(second.key, '1')]);
    await writer.getMany([first.key, second.key]);
    assert.equal(await read(), ['1', '1']);
    gate.close();
    const reading = read();
    for (let turns = 0; turns < 20; turns++) await turn();
    let isWritten = false;
    const writing = async (): Promise<void> => {
      if (transact) await writer.write([put(first.key, '2'), put(second.key, '2')]);
      else for (const { key } of [first, second]) await writer.put(key, bytes('2'));
      isWritten = true;
    };
    const written = writing();
    for (let turns = 0; turns < 2_000 && !isWritten; turns++) await turn();
    gate.open();
    const [before, behind] = await reading;
    const isWhole = before === behind || (!transact && before === '2');
    assert.ok(isWhole, `${transact ? 'a batch' : 'two puts'}: ${before} and ${behind}`);
    await written;
  }
}

test('a snapshot shows no write without one that was acknowledged before its call', () =>
  inCluster(2, async ({ store, links, connect }) => {
    const placed = await apart(store);
    const [reader, writer] = [await connect(), await connect()];
    // Whichever node coordinates, it reaches one of the shards late in one of the rounds.
    for (const keys of [placed, placed.toReversed()] as [Placed, Placed][]) {
      const gate = new Gate();
      links.clear();
      links.set(must(leaderOf(store, keys[1].shard), 'it is led'), gate.defer);
      await readBeside(writer, keys, gate, async () => {
        const snapshot = reader.acquireSnapshot();
        return scanned(reader, keys, snapshot).finally(() => reader.releaseSnapshot(snapshot));
      });
    }
    await Promise.all([reader.close(), writer.close()]);
  }));

test('a scan shows no write without one that was acknowledged before its call', () =>
  inCluster(2, async ({ store, connect }) => {
    const keys = await apart(store);
    const [gate, late] = [new Gate(), leaderOf(store, keys[1].shard)];
    const reader = await connect((node) => (node === late ? gate.defer : setImmediate));
    const writer = await connect();
    await readBeside(writer, keys, gate, () => scanned(reader, keys));
    await Promise.all([reader.close(), writer.close()]);
  }));

test('a scan of a range that is not written needs no call between nodes', () =>
  inCluster(2, async ({ store, links, connect }) => {
    const keys = await apart(store);
    const client = await connect();
    const gate = new Gate();
    for (const node of [1, 2, 3]) links.set(node, gate.defer);
    gate.close();
    const range = { gte: bytes('{'), lt: bytes('|') };
    for (const { key } of keys) {
      // The shards have applied neither of these.
      await client.put(key, bytes('1'));
      await client.put(bytes(`a${key}`), bytes('outside'));
    }
    const cursor = client.iterate(range);
    const values = async () => (await cursor.nextv(10)).map(([, value]) => String(value));
    assert.equal(await values(), ['1', '1']);
    await client.put(keys[0].key, bytes('2'));
    cursor.seek(range.gte);
    assert.equal(await values(), ['1', '1'], 'after a seek');
    await cursor.close();
    gate.open();
    await client.close();
  }));

test('a get does not lack a write that an earlier cut has', () =>
  inCluster(2, async ({ store, connect }) => {
    const [{ key, shard }] = await apart(store);
    const client = await connect();
    await client.put(key, bytes('old'));
    const leader = must(store.cluster.leaders[shard], 'there is such a shard');
    const service = await leader.call(async (found) => found);
    // Stands for a slow round of the log.
    const slow = await service.pause(limits.shardPauseMsMax);
    const written = client.put(key, bytes('new'));
    const { log } = must(store.cluster.leaderOf(shard), 'it is led');
    while (log.proposedIndex === slow.version) await turn();
    const paused = await service.pause(limits.shardPauseMsMax);
    const read = client.get(key);
    for (let turns = 0; turns < 200; turns++) await turn();
    for (const pause of [slow, paused]) pause.close();
    assert.is(String(await read), 'new');
    await written;
    await client.close();
  }));

test('no read lacks a proposed write that a read of several shards has seen', () =>
  inCluster(2, async ({ store, connect }) => {
    const placed = await apart(store);
    const [{ key, shard }, other] = placed;
    const [writer, first, second] = [await connect(), await connect(), await connect()];
    const leader = must(store.cluster.leaders[shard], 'there is such a shard');
    const service = await leader.call(async (found) => found);
    const { log } = must(store.cluster.leaderOf(shard), 'it is led');
    const forms = { connect: [first, second], replicas: [store, store] } as const;
    for (const [form, [auditor, reader]] of Object.entries(forms)) {
      const reads = () =>
        Promise.all([
          reader.get(key).then(String),
          reader.getMany([key, key]).then(([value]) => String(value)),
          reader.stat(key).then((stat) => (stat?.bytes === 'newer'.length ? 'newer' : 'old')),
          scanned(reader, placed).then(([value]) => value),
        ]);
      await writer.put(key, bytes('old'));
      // Both find the leaders.
      await Promise.all([reads(), auditor.getMany([key, other.key])]);
      // Stands for a slow round of the log.
      const slow = await service.pause(limits.shardPauseMsMax);
      const written = writer.put(key, bytes('newer'));
      while (log.proposedIndex === slow.version) await turn();
      const audit = auditor.getMany([key, other.key]);
      for (let turns = 0; turns < 200; turns++) await turn();
      const later = reads();
      for (let turns = 0; turns < 200; turns++) await turn();
      slow.close();
      assert.is(String((await audit)[0]), 'newer');
      assert.equal(await later, ['newer', 'newer', 'newer', 'newer'], form);
      await written;
    }
    await Promise.all([writer, first, second].map((client) => client.close()));
  }));

test('the first shard of a transaction logs its decision and its writes as one entry', () =>
  inCluster(2, async ({ store, connect }) => {
    const [home, other] = await apart(store);
    const client = await connect();
    const { log } = must(store.cluster.leaderOf(home.shard), 'it is led');
    const write = (value: string) => client.write([put(home.key, value), put(other.key, value)]);
    // The first one opens sessions.
    await write('1');
    await whenNothingIsLeft(store);
    const before = log.proposedIndex;
    await write('2');
    assert.is(log.proposedIndex, before + 1);
    assert.equal((await client.getMany([home.key, other.key])).map(String), ['2', '2']);
    await client.close();
  }));

test('what is committed is in a scan although a shard has not written it', () =>
  inCluster(2, async ({ store, connect }) => {
    const [home, other] = await apart(store);
    const client = await connect();
    const [homeCommits, otherCommits] = [home, other].map(({ shard }) => {
      const leader = client.leaders.find(({ group }) => group === shard);
      return routedCommits(must(leader, 'a shard has a route'));
    }) as [ShardCommits, ShardCommits];
    // Long enough for fragments, whose manifests the records then have.
    const large = 'b'.repeat(limits.clusterInlineBytesMax + 1);
    const part = ({ key }: Placed) => {
      const reads = { tracked: null };
      return { reads, operations: [put(key, large)], ticket: null };
    };
    const short = (value: unknown) => String(value).replace(large, 'b');
    const scannedShort = async () => (await scanned(client, [home, other])).map(short);
    const commit = async (name: string): Promise<void> => {
      for (const { key } of [home, other]) await client.put(key, bytes('a'));
      await homeCommits.prepare(name, { home: null, ...part(home) });
      await otherCommits.prepare(name, { home: home.shard, ...part(other) });
      assert.equal(await scannedShort(), ['a', 'a'], 'prepared');
      await homeCommits.decide(name, [other.shard]);
      assert.equal(await scannedShort(), ['b', 'b'], 'committed');
      const snapshot = client.acquireSnapshot();
      await homeCommits.finishAll([{ transaction: name, isCommitted: true }]);
      assert.equal(await scannedShort(), ['b', 'b'], 'half written');
      const cursor = client.iterate({ gte: other.key, lte: other.key });
      const texts = (await cursor.nextv(2)).map(([, value]) => textOf(client, value));
      assert.equal((await Promise.all(texts)).map(short), ['b'], 'one shard');
      await cursor.close();
      await otherCommits.finishAll([{ transaction: name, isCommitted: true }]);
      assert.is((await client.stat(other.key))?.large?.stripes, 1);
      for (const { key } of [home, other]) await client.put(key, bytes('c'));
      const found = await client.getMany([home.key, other.key], snapshot);
      assert.equal(found.map(short), ['b', 'b'], 'at the snapshot');
      client.releaseSnapshot(snapshot);
    };
    // On a machine that stands still, a leader may change, or give up what nobody ends.
    for (let attempt = 1; ; attempt++) {
      const failure = await commit(`t${attempt}`).catch((error: unknown) => error);
      if (failure === undefined) break;
      if (!isThemisError(failure) || attempt === 5) throw failure;
    }
    await client.close();
  }));

test('no write overtakes a committed transaction in a sublevel in braces', () =>
  inCluster(2, async ({ store, connect }) => {
    const [home, other] = await apart(store);
    const [client, writer] = [await connect(), await connect()];
    const [homeCommits, otherCommits] = [home, other].map(({ shard }) => {
      const leader = client.leaders.find(({ group }) => group === shard);
      return routedCommits(must(leader, 'a shard has a route'));
    }) as [ShardCommits, ShardCommits];
    const part = (key: Buffer) => {
      const reads = { tracked: null };
      return { reads, operations: [put(key, 'v')], ticket: null };
    };
    const commit = async (name: string, isLeaderMoved: boolean): Promise<void> => {
      const keyOf = (end: string) => bytes(`!${other.key}!${name}${end}`);
      const watch = client.watches.open({ gt: keyOf(''), lt: keyOf('~') }, { isOrdered: true });
      await watch.whenStarted();
      await homeCommits.prepare(name, { home: null, ...part(home.key) });
      await otherCommits.prepare(name, { home: home.shard, ...part(keyOf('first')) });
      await homeCommits.decide(name, [other.shard]);
      const next = ((leaderOf(store, other.shard) ?? 1) % 3) + 1;
      if (isLeaderMoved) await transferLeader(store.cluster, other.shard, next);
      // The second put is of the same shard, and follows the first unless that is locked.
      const later = writer.put(keyOf('later'), bytes('v'));
      await writer.put(other.key, bytes('v'));
      const end = [{ transaction: name, isCommitted: true }];
      await Promise.all([homeCommits.finishAll(end), otherCommits.finishAll(end), later]);
      const commits = [await watch.next(), await watch.next()];
      watch.close();
      const keys = commits.map((one) => String(one?.changes[0]?.key));
      assert.equal(keys, [keyOf('first'), keyOf('later')].map(String));
    };
    for (const isLeaderMoved of [false, true]) {
      // On a machine that stands still, a leader may change, or give up what nobody ends.
      for (let attempt = 1; ; attempt++) {
        const name = `t${attempt}-${isLeaderMoved}`;
        const failure = await commit(name, isLeaderMoved).catch((error: unknown) => error);
        if (failure === undefined) break;
        if (!isThemisError(failure) || attempt === 5) throw failure;
      }
    }
    await Promise.all([client.close(), writer.close()]);
  }));

test('a bank adds up in every scan and snapshot, however long frames take', () =>
  inCluster(4, async ({ connect }) => {
    const random = seededRandom(7).stream('links');
    const late = (task: () => void): void => {
      const next = (turns: number): unknown => setImmediate(turns === 0 ? task : next, turns - 1);
      next(random.below(12));
    };
    const client = await connect(() => late);
    const bank = new Bank(() => client, 12);
    await bank.found();
    let isOver = false;
    const working = Array.from({ length: 4 }, async () => {
      while (!isOver) await bank.transfer((below) => random.below(below));
    });
    // A scan, reads at a snapshot, and a scan at one.
    for (let audit = 0; audit < 10; audit++) for (const way of [0, 2, 3]) await bank.audit(way);
    isOver = true;
    await Promise.all(working);
    await client.close();
  }));

test.run();
