/** Shards that nodes split while clients go on. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClientStore } from '../../../src/api/client/client-store.ts';
import { NodeEngine } from '../../../src/cluster/replica/index.ts';
import { ShardTerritory } from '../../../src/cluster/replica/shard/shard-territory.ts';
import { type Attempt, defaultBudget } from '../../../src/protocols/transaction/index.ts';
import { codeOf, Deferred, must, ThemisError } from '../../../src/runtime/base/index.ts';
import { isProbeKey } from '../../../src/storage/state/index.ts';
import type { CommitStream } from '../../../src/store/watch/index.ts';
import { clientOf } from '../../api/server/client-of.ts';
import { virtualClock } from '../../fixtures/virtual-runtime.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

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

function versionsOf(client: ClientStore, keys: readonly Buffer[]): Promise<number[]> {
  const run = (attempt: Attempt) => Promise.all(keys.map((key) => attempt.versionOf(key)));
  return client.transactions.run({ run, commit: (attempt) => attempt.commit([]) }, defaultBudget);
}

test('no write is lost and none doubled while every shard is split', async () => {
  const world = new NodeWorld(3, 'virtual');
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
    // Above every index that the log of a new shard has when it takes over.
    await Promise.all(Array.from({ length: 2_000 }, () => client.put(bytes('filler'), bytes(''))));
    const quiet = keys.map((key) => bytes(`quiet ${key}`));
    await Promise.all(quiet.map((key) => client.put(key, key)));
    const before = await versionsOf(client, quiet);
    for (const shard of [1, 2]) await split(world, shard);
    isOver = true;
    await Promise.all([...counted, ...adding]);
    const after = await versionsOf(client, quiet);
    assert.ok(
      after.every((version, at) => version >= (before[at] as number)),
      'versions rise',
    );
    const all = await countsIn(client, undefined, { gte: bytes('added'), lt: bytes('addee') });
    assert.is(all.size, added);
    assert.equal(await countsIn(client), new Map([...wanted].sort()));
    await client.close();
  } finally {
    await world.close();
  }
});

test('a shard with the smallest log deletes long keys that have moved', async () => {
  const world = new NodeWorld(1, 'virtual');
  try {
    await world.startAll([1], { shards: 1, engine: { computeThreads: 1, segmentBytes: 65_536 } });
    const client = await clientOf(world);
    const keys = Array.from({ length: 60 }, (_, at) => bytes(String(at).padEnd(16_000, 'k')));
    for (const key of keys) await client.put(key, bytes('v'));
    const { clear } = ShardTerritory.prototype;
    const cleared = new Deferred<void>();
    ShardTerritory.prototype.clear = async function (after) {
      const upTo = await clear.call(this, after).catch((error) => cleared.reject(error));
      if (upTo === null) cleared.resolve();
      return upTo ?? null;
    };
    await Promise.all([split(world, 1), cleared.promise]).finally(() => {
      ShardTerritory.prototype.clear = clear;
    });
    assert.is((await client.getMany(keys)).filter(Boolean).length, keys.length);
    await client.close();
  } finally {
    await world.close();
  }
});

test('a clear during splits deletes all or nothing, or has an unknown outcome', async () => {
  const world = new NodeWorld(3, 'virtual');
  try {
    await world.startAll([1, 2, 3]);
    const client = await clientOf(world);
    let isOver = false;
    const clearing = [100, 100, Infinity, Infinity].map(async (limit, at) => {
      const range = { gte: bytes(`${at}/`), lt: bytes(`${at}0`) };
      const keys = Array.from({ length: 12 }, (_, n) => bytes(`${at}/${n}`));
      while (!isOver) {
        await client.write(keys.map((key) => ({ type: 'put', key, value: bytes('1') })));
        const code = await client.clear(range, limit).then(() => null, codeOf);
        if (code === 'THEMIS_OUTCOME_UNKNOWN') continue;
        const left = (await client.getMany(keys)).filter(Boolean).length;
        assert.equal([code, left], code === null ? [null, 0] : ['THEMIS_UNAVAILABLE', keys.length]);
      }
    });
    const splitting = async () => {
      for (const shard of [1, 2, 3]) await split(world, shard);
      isOver = true;
    };
    await Promise.all([splitting(), ...clearing]).finally(() => {
      isOver = true;
    });
    await client.close();
  } finally {
    await world.close();
  }
});

async function split(world: NodeWorld, shard: number): Promise<void> {
  const before = shardsOf(world);
  // Refused until the slots of the one before have moved.
  for (let isBegun = false; !isBegun;) {
    isBegun = await world.change({ kind: 'split', shard }).then(
      () => true,
      (error: unknown) => {
        assert.is(codeOf(error), 'THEMIS_CONFIG_INVALID');
        return false;
      },
    );
  }
  await world.until(() => shardsOf(world) > before);
}

/** Each key must count up from its value in `counts`. Returns the positions on the way. */
async function countUp(watch: CommitStream, counts: Map<string, number>, isEnd: () => boolean) {
  const places: { position: string; counts: Map<string, number> }[] = [];
  while (!isEnd()) {
    const { changes, position } = must(await watch.next(), 'the watch goes on');
    for (const change of changes.filter(({ key }) => !isProbeKey(key))) {
      const [key, value] = [String(change.key), change.type === 'put' && String(change.value)];
      assert.is(value, `${(counts.get(key) ?? -1) + 1}`, `${key} at ${position}`);
      counts.set(key, Number(value));
    }
    places.push({ position, counts: new Map(counts) });
  }
  watch.close();
  return places;
}

test('snapshots, watches and their positions outlive splits', async () => {
  const world = new NodeWorld(1, 'virtual');
  try {
    await world.startAll([1], { shards: 1 });
    const [client, stale] = [await clientOf(world), await clientOf(world)];
    const unaware = await clientOf(world);
    const keys = Array.from({ length: 16 }, (_, at) => `count{${at}}`);
    const put = (key: string, count: number) => client.put(bytes(key), bytes(`${count}`));
    const ranges = [{}, ...keys.map((key) => ({ gte: bytes(key), lte: bytes(key) }))];
    const watches = ranges.map((range) => client.watches.open(range));
    const [live, seen] = [client.watches.open({}), new Map<string, number>()];
    let last = Number.POSITIVE_INFINITY;
    const areLast = (counts: Map<string, number>, wanted = keys) => {
      return () => wanted.every((key) => counts.get(key) === last);
    };
    const followed = countUp(live, seen, areLast(seen));
    await Promise.all(keys.map((key) => put(key, 0)));
    const snapshot = client.acquireSnapshot();
    await countsIn(client, snapshot);
    let newest = 0;
    const writers = keys.map(async (key) => {
      for (let count = 1; count <= last; count++) {
        newest = Math.max(newest, count);
        await put(key, count);
      }
    });
    for (const shard of [1, 2, 1]) await split(world, shard);
    last = newest + 2;
    await Promise.all(writers);
    const places = await followed;

    const before = await countsIn(client, snapshot);
    assert.equal([before.size, ...new Set(before.values())], [keys.length, 0]);
    await countUp(client.watches.open({}, { snapshot }), before, areLast(before));
    client.releaseSnapshot(snapshot);
    // These were opened before the splits, and are read only now.
    for (const [at, watch] of watches.entries()) {
      const counts = new Map<string, number>();
      await countUp(watch, counts, areLast(counts, at === 0 ? keys : keys.slice(at - 1, at)));
    }
    // `unaware` and `stale` still have the first slot map.
    for (const one of [client, unaware]) {
      const byVersion = one.watches.open(must(ranges[1], 'a key'), { position: '3' });
      assert.is(await byVersion.next().catch(codeOf), 'THEMIS_REVISION_COMPACTED');
    }
    const fresh = stale.watches.open({});
    await stale.put(bytes('new'), bytes('0'));
    assert.equal(
      (await fresh.next())?.changes.map(({ key }) => String(key)),
      ['new'],
    );
    fresh.close();
    const range = { lt: bytes('new') };
    const shardsIn = (at: number) => places[at]?.position.split(',').length;
    for (const { position, counts } of places.filter(
      (_, at) => shardsIn(at) !== shardsIn(at + 1),
    )) {
      await countUp(stale.watches.open(range, { position }), counts, areLast(counts));
    }
    await Promise.all([client.close(), stale.close(), unaware.close()]);
  } finally {
    await world.close();
  }
});

/**
 * Fails the first attempt of a split. In the second one it puts values before the copy and before
 * the former owner closes, and holds the end until the new shard has met expired copies.
 */
function hinderSplit(put: (name: string, ttlMs: number) => Promise<unknown>) {
  const { prototype } = ShardTerritory;
  const { end, owns } = prototype;
  const [swept, ended] = [new Deferred<void>(), new Deferred<void>()];
  let closings = 0;
  prototype.owns = function (key) {
    // A deletion, if one follows, is logged before this confirmation of an unchanged generation.
    const confirm = () => void end.call(this, 0, []).then(() => swept.resolve(), swept.reject);
    if (this.generation === 2) queueMicrotask(confirm);
    return owns.call(this, key);
  };
  prototype.end = async function (generation, slots) {
    if (slots.length > 0 && ++closings === 1) throw new ThemisError('THEMIS_DISK_FULL', 'Planted.');
    if (slots.length > 0) await put('late', 500);
    if (generation === 2) await put('early', 1);
    if (generation === 3) await swept.promise.finally(() => ended.resolve());
    return end.call(this, generation, slots);
  };
  return { ended: ended.promise, undo: () => Object.assign(prototype, { end, owns }) };
}

test('a split ends an ordered watch, unless it has a sublevel in braces', async () => {
  const world = new NodeWorld(1, 'virtual');
  try {
    await world.startAll([1], { shards: 1 });
    const [client, reader] = [await clientOf(world), await clientOf(world)];
    // The split moves the slots of some of these sublevels, and leaves others.
    const names = ['a', 'b', 'c', 'd'].map((name) => `!{${name}}`);
    const ordered = (range: object) => reader.watches.open(range, { isOrdered: true });
    const watches = names.map((name) => ordered({ gt: bytes(`${name}!`), lt: bytes(`${name}"`) }));
    const whole = ordered({ gt: bytes('~'), lt: bytes('~~') });
    await Promise.all([whole, ...watches].map((watch) => watch.whenStarted()));
    const ending = whole.next().catch(codeOf);
    const write = (ends: string) => {
      const keys = names.flatMap((name) => [...ends].map((end) => bytes(`${name}!${end}`)));
      return client.write(keys.map((key) => ({ type: 'put', key, value: key })));
    };
    await write('xy');
    await split(world, 1);
    // A write makes the client learn of the next slot map.
    const logs = must(client.watches.logs, 'a client reads logs');
    while (logs.shardsOf({}).length === 1) await client.put(bytes('other'), bytes('v'));
    for (const name of names) await client.put(bytes(`~${name}`), bytes('v'));
    await write('ab');
    assert.is(await ending, 'THEMIS_ACROSS_SHARDS');
    for (const watch of watches) {
      const commits = [await watch.next(), await watch.next()];
      const ends = commits.map((one) => one?.changes.map(({ key }) => String(key).at(-1)).join(''));
      assert.equal(ends, ['xy', 'ab']);
    }
    await Promise.all([client.close(), reader.close()]);
  } finally {
    await world.close();
  }
});

test('a watch that is read after a split shows the versions of the later writes', async () => {
  const world = new NodeWorld(1, 'virtual');
  try {
    await world.startAll([1], { shards: 1 });
    const client = await clientOf(world);
    const keys = Array.from({ length: 16 }, (_, at) => bytes(`key${at}`));
    const watch = client.watches.open({});
    await watch.whenStarted();
    await split(world, 1);
    for (const key of keys) await client.put(key, key);
    const shown = new Map<string, number>();
    for (const _ of keys) {
      const { version, changes } = must(await watch.next(), 'the watch goes on');
      shown.set(String(changes[0]?.key), version);
    }
    assert.equal(
      keys.map((key) => shown.get(String(key))),
      await versionsOf(client, keys),
    );
    await client.close();
  } finally {
    await world.close();
  }
});

test('an idle client counts and scrubs the shards that were split meanwhile', async () => {
  const world = new NodeWorld(1, 'virtual');
  try {
    await world.startAll([1], { shards: 1 });
    const [counting, scrubbing] = [await clientOf(world), await clientOf(world)];
    for (let at = 0; at < 8; at++) await counting.put(bytes(`large${at}`), Buffer.alloc(2 ** 21));
    await scrubbing.get(bytes('absent'));
    await world.change({ kind: 'split', shard: 1 });
    const fresh = await clientOf(world);
    const isMoved = async () => (await countsIn(fresh)) && fresh.leaders.length === 2;
    while (!(await isMoved()));
    const job = await scrubbing.blobs.repair({ kind: 'scrub' }, () => undefined);
    assert.ok(job.documentsScanned >= 8, `${job.documentsScanned} were scanned`);
    await counting.space.totals();
    assert.equal([counting.leaders.length, scrubbing.leaders.length], [2, 2]);
    await Promise.all([counting.close(), scrubbing.close(), fresh.close()]);
  } finally {
    await world.close();
  }
});

test('a watch gets one del of each value that expires during a split', async () => {
  const world = new NodeWorld(1, 'virtual');
  const keysOf = (name: string) => Array.from({ length: 20 }, (_, at) => `brief ${name} ${at}`);
  await world.startAll([1], { shards: 1 });
  const client = await clientOf(world);
  const put = (name: string, ttlMs: number) => {
    const put = {
      type: 'put',
      value: bytes('v'),
      expiresMs: virtualClock.wallMs() + ttlMs,
    } as const;
    return Promise.all(keysOf(name).map((key) => client.write([{ ...put, key: bytes(key) }])));
  };
  const { ended, undo } = hinderSplit(put);
  try {
    const watch = client.watches.open({ gte: bytes('brief'), lt: bytes('brieg') });
    await world.change({ kind: 'split', shard: 1 });
    await ended;
    // Each shard deletes in the order of expiry, so these come last.
    await put('last', 501);
    const seen = new Map<string, string>();
    while (!keysOf('last').every((key) => seen.get(key)?.endsWith('del'))) {
      for (const { key, type } of must(await watch.next(), 'the watch goes on').changes) {
        seen.set(String(key), `${seen.get(String(key)) ?? ''} ${type}`.trim());
      }
    }
    for (const key of ['early', 'late'].flatMap(keysOf)) assert.is(seen.get(key), 'put del', key);
  } finally {
    undo();
    await client.close();
    await world.close();
  }
});

test('a node takes part in a new shard only after it has started the others', async () => {
  const world = new NodeWorld(3, 'virtual');
  const resumed = new Deferred<void>();
  try {
    await world.startAll([1, 2, 3]);
    await world.stop(3);
    let isHeld = false;
    world.owner = {
      rejoins: () => undefined,
      committed: () => null,
      started: () => undefined,
      openEngine: async (deps) => {
        const engine = await NodeEngine.open(deps);
        const last = must(engine.node.hosts.at(-1), 'it has groups');
        const open = last.open.bind(last);
        last.open = (...given) => {
          isHeld = true;
          return resumed.promise.then(() => open(...given));
        };
        return engine;
      },
    };
    const late = await world.start(3);
    await world.until(() => isHeld);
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
