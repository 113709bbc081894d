/** Shards that nodes split while clients go on. */
// real-time: nodes gossip, detect failures and elect leaders by the real clock
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, must } from '../../src/base/index.js';
import type { ClientStore } from '../../src/client/client-store.js';
import { Deferred } from '../../src/cluster/deferred.js';
import { feedsOf } from '../../src/engine/open-watch.js';
import { Watch } from '../../src/engine/watch.js';
import { NodeEngine } from '../../src/node/index.js';
import { versionsOf } from '../../src/shard/watch-position.js';
import { clientOf } from '../server/client-of.js';
import { NodeWorld } from './node-world.js';

const bytes = (text: string) => Buffer.from(text);

function shardsOf(world: NodeWorld): number {
  const [node] = world.running.values();
  return must(node, 'one runs').status().shards.length - 1;
}

async function countsIn(
  client: ClientStore,
  snapshot?: number,
  range = { gte: bytes('count'), lt: bytes('counu') },
): Promise<Map<string, number>> {
  const cursor = client.iterate(range, snapshot);
  const found = new Map<string, number>();
  for (;;) {
    const entries = await cursor.nextv(100);
    if (entries.length === 0) break;
    for (const [key, value] of entries) found.set(String(key), Number(String(value)));
  }
  await cursor.close();
  return found;
}

test('no write is lost and none doubled while every shard is split', async () => {
  const world = new NodeWorld(3);
  try {
    await world.startAll([1, 2, 3]);
    const client = await clientOf(world);
    const keys = Array.from({ length: 40 }, (_, at) => `count${at}`);
    const wanted = new Map(keys.map((key) => [key, 0]));
    let isOver = false;
    const counted = keys.map(async (key) => {
      while (!isOver) {
        await client.transactions.run(
          {
            run: async (attempt) => {
              const before = Number(String((await attempt.get(bytes(key))) ?? 0));
              attempt.write([{ type: 'put', key: bytes(key), value: bytes(`${before + 1}`) }]);
            },
            commit: (attempt) => attempt.commit(attempt.operations),
          },
          { timeoutMs: 30_000, attemptsMax: 1_000 },
        );
        wanted.set(key, must(wanted.get(key), 'a counter') + 1);
        await client.put(bytes(`last ${key}`), bytes(`${wanted.get(key)}`));
      }
    });
    // Each has a key of its own, so that no later write hides that it was lost.
    let added = 0;
    const adding = Array.from({ length: 32 }, async () => {
      while (!isOver) await client.put(bytes(`added ${added++}`), bytes('1'));
    });
    for (const shard of [1, 2]) {
      // Refused until the slots of the one before have moved.
      for (let isBegun = false; !isBegun; ) {
        isBegun = await world.change({ kind: 'split', shard }).then(
          () => true,
          (error: unknown) => {
            assert.is(codeOf(error), 'THEMIS_CONFIG_INVALID');
            return false;
          },
        );
      }
      await world.until(() => shardsOf(world) === 2 + shard);
    }
    isOver = true;
    await Promise.all([...counted, ...adding]);
    const all = await countsIn(client, undefined, { gte: bytes('added'), lt: bytes('addee') });
    assert.is(all.size, added);
    assert.equal(await countsIn(client), new Map([...wanted].sort()));
    await client.close();
  } finally {
    await world.close();
  }
});

test('a snapshot outlives a split; a watch ends, and its position leads nowhere', async () => {
  const world = new NodeWorld(1);
  try {
    await world.startAll([1], { shards: 1 });
    const client = await clientOf(world);
    const keys = Array.from({ length: 2_000 }, (_, at) => `count${at}`);
    const watched = async () => {
      const versions = client.watchedShards({}).map(async (one) => {
        return [one.shard, (await one.versionAt()) ?? 0] as const;
      });
      const since = new Map(await Promise.all(versions));
      return new Watch<string, string>({
        feeds: () => feedsOf(client.watchedShards({})),
        range: {},
        since,
        decodeKey: String,
        decodeValue: String,
        attach: () => () => undefined,
      });
    };
    const watch = await watched();
    const first = watch.next();
    await client.write(keys.map((key) => ({ type: 'put', key: bytes(key), value: bytes('0') })));
    const position = (await first).value?.position ?? '';
    const snapshot = client.acquireSnapshot();
    const next = watch.next().then(() => 'none', codeOf);
    await world.change({ kind: 'split', shard: 1 });
    assert.is(await next, 'THEMIS_REVISION_COMPACTED');
    await Promise.all(keys.map((key) => client.put(bytes(key), bytes('1'))));
    assert.equal(new Set((await countsIn(client)).values()), new Set([1]));
    const before = await countsIn(client, snapshot);
    assert.equal([before.size, ...new Set(before.values())], [keys.length, 0]);
    client.releaseSnapshot(snapshot);
    const shards = client.watchedShards({}).map(({ shard }) => shard);
    assert.is(shards.length, 2);
    assert.throws(() => versionsOf(position, shards), /was split since/);
    const again = await watched();
    const newest = again.next();
    await client.put(bytes('k'), bytes('2'));
    assert.equal((await newest).value?.changes, [{ type: 'put', key: 'k', value: '2' }]);
    await again.close();
    await client.close();
  } finally {
    await world.close();
  }
});

test('a node takes part in a new shard only after it has started the others', async () => {
  const world = new NodeWorld(3);
  const resumed = new Deferred<void>();
  try {
    await world.startAll([1, 2, 3]);
    await world.stop(3);
    world.owner = {
      rejoins: () => undefined,
      started: () => undefined,
      openEngine: async (deps) => {
        const engine = await NodeEngine.open(deps);
        const last = must(engine.node.hosts.at(-1), 'it has groups');
        const start = last.start.bind(last);
        last.start = (...given) => resumed.promise.then(() => start(...given));
        return engine;
      },
    };
    const late = await world.start(3);
    await world.until(
      () => late.status().groups.filter(({ leader }) => leader !== null).length === 2,
    );
    await world.change({ kind: 'split', shard: 1 });
    await world.until(() => late.status().shards.length === 4);
    assert.is(late.phase, 'starting');
    resumed.resolve();
    await world.until(() => late.phase === 'stopped' || late.status().groups[3]?.leader != null);
    assert.is(late.phase, 'ready');
  } finally {
    resumed.resolve();
    await world.close();
  }
});

test.run();
