// real-time: replicas on real files, with threads and sockets
/** Replicas keep a history only for a reader or a member that lags, and rest like a plain store. */
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { clusterBackendsFor } from '../../../src/api/database/open-replicas.ts';
import { openClusterOn } from '../../../src/cluster/member/index.ts';
import { connect, open } from '../../../src/index.ts';
import { KiB, MiB } from '../../../src/runtime/base/index.ts';
import { limits, validateOptions } from '../../../src/runtime/config/index.ts';
import { nodeFileSystem, type Timers } from '../../../src/runtime/io/index.ts';
import { logBytesOf } from '../../../src/store/core/backend/light-folder.ts';
import { testAddon } from '../../fixtures/addon.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { patient } from '../../promises/access.ts';
import { until } from '../../promises/trial.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

const given = { replicas: 3, shards: 2 };
const nodes = [1, 2, 3];
const keys = Array.from({ length: 128 }, (_, n) => `key ${1000 + n}`);
const value = randomBytes(32 * KiB);

/** Writes 4 MiB. Only `pause` ends a pause in the writes, and a close has no deadline. */
async function loaded(folder: string) {
  const options = validateOptions(folder, given);
  const backends = clusterBackendsFor(options);
  const pauses: (() => void)[] = [];
  const member: typeof backends.member = (events) => {
    const backend = backends.member(events);
    const { timers: real } = backend;
    const timers: Timers = {
      defer: (task) => real.defer(task),
      after: (ms, task) => real.after(ms === limits.closeRestMs ? 600_000 : ms, task),
      every: (ms, task) => {
        if (ms !== limits.pauseMs) return real.every(ms, task);
        pauses.push(task);
        return real.every(600_000, () => undefined);
      },
    };
    return { ...backend, timers };
  };
  const store = await openClusterOn({ ...backends, member }, options);
  const isEven = (group: number) =>
    new Set(store.cluster.hostsOf(group).map(({ appliedIndex }) => appliedIndex)).size === 1;
  const write = async () => {
    await Promise.all(keys.map((key) => store.put(Buffer.from(key), value)));
    await store.space.approximateSize(Buffer.from('a'), Buffer.from('z'));
    await until('no replica lags', () => store.cluster.numbers.every(isEven));
  };
  const pause = () => {
    for (const check of pauses) check();
  };
  await write();
  return { store, pause };
}

/** Whether no node has a segment with the load, in its log or in its history. */
function isAtRest(folder: string): boolean {
  return nodes.every((node) => {
    const names = readdirSync(join(folder, `node-${node}`, 'log'));
    return names.filter((name) => /\.(wal|old)$/.test(name)).length === 1;
  });
}

async function checkRecords(folder: string): Promise<void> {
  await using db = await open<string, Buffer>(folder, { ...given, valueEncoding: 'buffer' });
  const entries = await db.iterator().all();
  assert.is(
    entries.filter(([key, found], n) => key === keys[n] && found.equals(value)).length,
    128,
  );
}

testAddon(
  'a close replaces the logs by snapshots, from which each state can be rebuilt',
  async () => {
    const folder = temporaryFolder();
    await (await loaded(folder)).store.close();
    assert.ok(isAtRest(folder));
    for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
      if (/shards.\d+.state$/.test(name)) rmSync(join(folder, name), { recursive: true });
    }
    await checkRecords(folder);
  },
);

testAddon('a pause in the writes does the same', async () => {
  const folder = temporaryFolder();
  const { store, pause } = await loaded(folder);
  await until('the nodes rest', () => {
    pause();
    return isAtRest(folder);
  });
  await store.close();
  await checkRecords(folder);
});

testAddon('a pause drops the history of a node whose log is short already', async () => {
  const folder = temporaryFolder();
  const { store, pause } = await loaded(folder);
  const hasHistory = (node: number) =>
    readdirSync(join(folder, `node-${node}`, 'log')).some((name) => name.endsWith('.old'));
  for (const node of store.cluster.nodes) await node?.log.sealSegment();
  await until('snapshots have replaced the segments', async () => {
    for (const key of keys.slice(0, 8)) await store.put(Buffer.from(`other ${key}`), Buffer.of(1));
    await store.takeSnapshot();
    const logs = nodes.map((node) => logBytesOf(nodeFileSystem(), join(folder, `node-${node}`)));
    return Math.max(...logs) < MiB;
  });
  assert.ok(nodes.every(hasHistory));
  await until('the history is gone', () => {
    pause();
    return !nodes.some(hasHistory);
  });
  await store.close();
});

testAddon('a node keeps its log while a member is missing', async () => {
  const folder = temporaryFolder();
  const { store } = await loaded(folder);
  const [first, , last] = store.cluster.nodes;
  await last?.stop();
  await until('the member is missed', () => first?.driver?.hears(3) === false);
  await first?.shortenLog();
  assert.ok(logBytesOf(nodeFileSystem(), join(folder, 'node-1')) > 4 * MiB);
  await store.close();
  await checkRecords(folder);
});

testAddon('the mark of a watch keeps the logs, also at a node that rejoins empty', async () => {
  const folder = temporaryFolder();
  let position = '';
  {
    await using db = await open(folder, given);
    await using watch = db.watch({ gte: keys[0], lte: keys[0] });
    await watch.started();
    position = watch.position ?? '';
  }
  rmSync(join(folder, 'node-2'), { recursive: true });
  const { store } = await loaded(folder);
  assert.ok(store.cluster.nodes.every((node) => node?.history.isWatched));
  await store.close();
  await using db = await open(folder, given);
  await using watch = db.watch({ gte: keys[0], lte: keys[0], since: position });
  assert.is((await watch.next()).value?.changes[0]?.key, keys[0]);
});

testAddon('the first watch marks its leader before it starts, and then every node', async () => {
  await using world = await NodeWorld.serving(3, { shards: 1, engine: patient });
  const { peers } = world;
  // The flag is stored inverted.
  const marked = () =>
    peers.filter((_, at) => readFileSync(join(world.folder(at + 1), 'superblock'))[104] === 0)
      .length;
  await using db = await connect(peers, { insecure: true });
  await db.put('key', 'value');
  assert.equal(await db.keys().all(), ['key']);
  assert.is(marked(), 0);
  await using watch = db.watch();
  await watch.started();
  assert.ok(marked() > 0);
  await until('every node has the mark', () => marked() === 3);
});

test.run();
