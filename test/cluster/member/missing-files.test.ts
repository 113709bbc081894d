/** A start without some of a node's files leaves the folder so that they can be put back. */
// long: each case founds a cluster and starts it several times
// real-time: it removes, truncates and links real files
import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { RunningNode } from '../../../src/cluster/member/index.ts';
import { open, restore } from '../../../src/index.ts';
import { codeOf, KiB, messageOf, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { nodeClock } from '../../../src/runtime/io/index.ts';
import { clientOf } from '../../api/server/client-of.ts';
import { changeFile } from '../../fixtures/table-damage.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

const engine = { computeThreads: 1, segmentBytes: 64 * KiB };
const options = { shards: 1, engine };
const keys = Array.from({ length: 20 }, (_, at) => `key-${at}`);
const value = 'v'.repeat(10 * KiB);

// Nodes that only wait, with links in memory, do not keep the process alive.
const alive = setInterval(() => undefined, 1000);
test.after(() => clearInterval(alive));

/** Moves entries of a folder away; the result puts them back, beside whatever is there by then. */
function takeAway(folder: string, pick: (names: string[]) => string[]): () => void {
  const aside = fs.mkdtempSync(join(folder, '../../aside-'));
  const names = pick(fs.readdirSync(folder).sort());
  for (const name of names) fs.renameSync(join(folder, name), join(aside, name));
  return () => {
    for (const name of names) fs.renameSync(join(aside, name), join(folder, name));
    fs.rmdirSync(aside);
  };
}

/** Cuts the newest log file short; the result puts the whole one back. */
function cutShort(folder: string, bytes: number): () => void {
  const path = join(folder, 'log', ...newest(fs.readdirSync(`${folder}/log`).sort()));
  const whole = fs.readFileSync(path);
  fs.truncateSync(path, bytes);
  return () => fs.writeFileSync(path, whole);
}

const all = (names: string[]) => names;
const newest = (names: string[]) => names.filter((name) => name.endsWith('.wal')).slice(-1);
const oldest = (names: string[]) => names.filter((name) => name.endsWith('.wal')).slice(0, 1);
const middle = (names: string[]) => names.filter((name) => name.endsWith('.wal')).slice(1, -1);
const second = (names: string[]) => middle(names).slice(0, 1);
const losses = [all, newest, oldest, middle];

function link(world: NodeWorld, path: string): string {
  const target = join(fs.mkdtempSync(join(world.root, 'drive-')), basename(path));
  fs.renameSync(path, target);
  fs.symlinkSync(target, path);
  return target;
}

function whyWaiting(node: RunningNode): string {
  return must(
    node.checks().find(({ name }) => name === 'serving'),
    'a check',
  ).why;
}

/** Runs `body` with stopped nodes that hold the keys. */
function withNodes(count: number, body: (world: NodeWorld) => Promise<void>) {
  return async () => {
    const world = new NodeWorld(count);
    try {
      await world.startAll(numbersOf(world), options);
      const client = await clientOf(world);
      for (const key of keys) await client.put(Buffer.from(key), Buffer.from(value));
      await client.close();
      await stopAll(world);
      await body(world);
    } finally {
      await world.close();
    }
  };
}

function numbersOf({ peers }: NodeWorld): number[] {
  return peers.map((_, at) => at + 1);
}

async function stopAll(world: NodeWorld): Promise<void> {
  await Promise.all(numbersOf(world).map((node) => world.stop(node)));
}

async function expectWhole(world: NodeWorld): Promise<void> {
  const nodes = await world.startAll(numbersOf(world), options);
  for (const node of nodes) assert.is(node.status().incarnation, 1);
  const client = await clientOf(world);
  for (const key of keys) assert.is(String(await client.get(Buffer.from(key))), value);
  await client.close();
  await stopAll(world);
}

async function refusalOfLone(world: NodeWorld): Promise<string> {
  const refusal = await world.startAll([1], options).then(() => 'it serves', messageOf);
  await world.stop(1);
  return refusal;
}

test(
  'a lone node without files of its log is refused, and serves when they are back',
  withNodes(1, async (world) => {
    for (const pick of losses) {
      const putBack = takeAway(`${world.folder(1)}/log`, pick);
      const refusal = await refusalOfLone(world);
      assert.match(refusal, /(no log files|\.wal (is|are) missing).*\. This node has no peer/);
      if (pick === all) assert.equal(fs.readdirSync(`${world.folder(1)}/log`), []);
      putBack();
      await expectWhole(world);
    }
  }),
);

for (const count of [1, 3]) {
  test(
    `${count} nodes whose newest log files are cut short serve when the whole ones are back`,
    withNodes(count, async (world) => {
      for (const bytes of [8 * KiB, 13_000, 60 * KiB]) {
        const putBacks = numbersOf(world).map((node) => cutShort(world.folder(node), bytes));
        if (count === 1) assert.match(await refusalOfLone(world), 'Put the missing files back');
        else {
          const nodes = await Promise.all([1, 2, 3].map((node) => world.start(node, options)));
          await world.until(() => nodes.every((node) => /is incomplete/.test(whyWaiting(node))));
          await stopAll(world);
        }
        for (const putBack of putBacks) putBack();
        await expectWhole(world);
      }
    }),
  );
}

/** Overwrites the keys of a lone node until its log has lost their first puts. */
async function outgrowLog(world: NodeWorld): Promise<void> {
  const sequences = () =>
    fs.readdirSync(`${world.folder(1)}/log`).map((name) => parseInt(name, 10));
  await world.startAll([1], { ...options, engine: { ...engine, snapshotLogBytes: 64 * KiB } });
  const client = await clientOf(world);
  while (sequences().some((sequence) => sequence <= 2)) {
    for (const key of keys) await client.put(Buffer.from(key), Buffer.from(value));
  }
  await client.close();
  await stopAll(world);
}

test(
  'a lone node without its states rebuilds them from a whole log, and is refused without one',
  withNodes(1, async (world) => {
    takeAway(`${world.folder(1)}/shards`, all);
    await expectWhole(world);
    await outgrowLog(world);
    const putBack = takeAway(`${world.folder(1)}/shards`, all);
    assert.match(
      await refusalOfLone(world),
      /group-1 is missing.*Put the missing files back.*empty folder, and restore a backup/,
    );
    putBack();
    await expectWhole(world);
  }),
);

const gone = (shard: string) => fs.rmSync(shard, { recursive: true });

function zeroed(shard: string): void {
  for (const name of fs.readdirSync(shard, { recursive: true }).map(String)) {
    const path = join(shard, name);
    const hasData = /\.(ldb|parity|snapshot)$/.test(name) && fs.statSync(path).isFile();
    if (hasData) changeFile(path, (bytes) => bytes.fill(0));
  }
}

/** Damages a shard, and deletes the history that would rebuild it. The result undoes the damage. */
function loseShard(node: string, group: number, harm: (shard: string) => void): () => void {
  const shard = `${node}/shards/group-${group}`;
  const kept = fs.mkdtempSync(join(node, '../../kept-'));
  fs.cpSync(shard, kept, { recursive: true });
  for (const name of fs.readdirSync(`${node}/log`)) {
    if (name.endsWith('.old')) fs.rmSync(`${node}/log/${name}`);
  }
  harm(shard);
  return () => {
    fs.rmSync(shard, { recursive: true, force: true });
    fs.renameSync(kept, shard);
  };
}

for (const [group, lacks] of ['its metadata shard', 'a data shard'].entries()) {
  test(`each step that a store of one node without ${lacks} advises works`, async () => {
    const root = temporaryFolder();
    const [location, backup] = [join(root, 'store'), join(root, 'backup')];
    const store = { replicas: 1, shards: 1, ...engine } as const;
    const expectKeys = async (folder: string) => {
      const db = await open(folder, store);
      assert.equal(
        await db
          .keys()
          .all()
          .finally(() => db.close()),
        keys.toSorted(),
      );
    };
    const db = await open(location, store);
    for (const key of keys) await db.put(key, value);
    await db.backup(backup);
    await db.compactRange({ history: 'drop' });
    await db.close();
    for (const harm of [gone, zeroed]) {
      const putBack = loseShard(`${location}/node-1`, group, harm);
      const refusal = await open(location, store).then(String, messageOf);
      assert.match(refusal, `does not open without ${lacks}`);
      assert.match(refusal, /files back.*restore a backup or the archive into a new folder/);
      assert.not.match(refusal, /accept-loss|unsafe-recover/);
      putBack();
      await expectKeys(location);
    }
    await restore(backup, join(root, 'new'), { store });
    await expectKeys(join(root, 'new'));
  });
}

for (const pick of losses) {
  test(
    `a majority without ${pick.name} files of its logs says why it waits, and serves when they are back`,
    withNodes(3, async (world) => {
      const putBacks = [1, 2].map((node) => takeAway(`${world.folder(node)}/log`, pick));
      const real = nodeClock();
      let aheadMs = 0;
      const clock = {
        wallMs: () => real.wallMs(),
        monotonicMs: () => real.monotonicMs() + aheadMs,
      };
      const hurt = [await world.start(1, options), await world.start(2, options)];
      const intact = await world.start(3, options, clock);
      const advice = /(no log files|\.wal (is|are) missing).*themis cluster recover/;
      // After a late election the newest file proves where each journal ends. The intact node
      // then fills the gap, and nobody waits.
      const isRepaired = () =>
        pick === middle &&
        hurt.every((node) => node.status().groups.every(({ leader }) => leader !== null));
      const until = (holds: () => boolean) => world.until(() => holds() || isRepaired());
      await until(() => hurt.every((node) => advice.test(whyWaiting(node))));
      await until(() => whyWaiting(intact) === 'its shards have no leaders yet');
      aheadMs = limits.leaderWaitMs;
      await until(() => /node 1 takes no part.*cluster recover/.test(whyWaiting(intact)));
      await stopAll(world);
      for (const putBack of putBacks) putBack();
      await expectWhole(world);
    }),
  );
}

test(
  'one node learns from the others and keeps its name, also when its files return',
  withNodes(3, async (world) => {
    for (const pick of [middle, newest]) {
      const putBack = takeAway(`${world.folder(1)}/log`, pick);
      await expectWhole(world);
      putBack();
      await expectWhole(world);
    }
  }),
);

test(
  'nodes that all lack the same entries take part, and serve when the files are back',
  withNodes(3, async (world) => {
    // Every journal then ends in the newest file.
    await expectWhole(world);
    const putBacks = [1, 2, 3].map((node) => takeAway(`${world.folder(node)}/log`, second));
    const nodes = await Promise.all([1, 2, 3].map((node) => world.start(node, options)));
    await world.until(() => nodes.every((node) => /no leaders/.test(whyWaiting(node))));
    await world.until(() => nodes.some((node) => node.status().groups[0]?.role === 'leader'));
    await stopAll(world);
    for (const putBack of putBacks) putBack();
    await expectWhole(world);
  }),
);

test(
  'a rejoin that a link refuses costs the node neither its name nor its link',
  withNodes(3, async (world) => {
    link(world, `${world.folder(1)}/shards`);
    const putBack = takeAway(`${world.folder(1)}/log`, all);
    await world.startAll([2, 3], options);
    assert.match(await refusalOfLone(world), /has no log files.*shards is on another drive, or a/);
    await stopAll(world);
    putBack();
    await expectWhole(world);
  }),
);

test(
  'a link that leads nowhere is named',
  withNodes(1, async (world) => {
    for (const name of ['log', 'shards']) {
      const target = link(world, `${world.folder(1)}/${name}`);
      fs.renameSync(target, `${target}.away`);
      assert.match(await refusalOfLone(world), `/${name} is a link that leads nowhere`);
      fs.renameSync(`${target}.away`, target);
    }
    await expectWhole(world);
  }),
);

test('a store with replicas is as it was when the files of its logs are back', async () => {
  const world = new NodeWorld(1);
  const location = world.folder(1);
  const opened = () => open(location, { replicas: 3, shards: 1, ...engine });
  const expectSound = async () => {
    const db = await opened();
    const { findings } = await db.health();
    const found = await db.keys().all();
    await db.close();
    assert.not.match(findings.join(), /Damage|without its data|takes no part/);
    assert.is(found.length, keys.length);
  };
  try {
    const db = await opened();
    for (const key of keys) await db.put(key, value);
    await db.close();
    for (const pick of [all, newest]) {
      // As after a crash: nothing proves that the states have every entry.
      for (const node of [1, 2, 3]) fs.rmSync(`${location}/node-${node}/ends`);
      const putBacks = [1, 2, 3].map((node) => takeAway(`${location}/node-${node}/log`, pick));
      assert.match(String(await opened().catch(codeOf)), /^THEMIS_(UNAVAILABLE|LOG_UNKNOWN)$/);
      for (const putBack of putBacks) putBack();
      await expectSound();
    }
    const folders = [1, 2, 3].map((node) => `${location}/node-${node}`);
    for (const bytes of [0, 8 * KiB, 13_000]) {
      for (const folder of folders) fs.rmSync(`${folder}/ends`);
      const putBacks = folders.map((folder) => cutShort(folder, bytes));
      assert.is(await opened().catch(codeOf), 'THEMIS_LOG_UNKNOWN');
      for (const putBack of putBacks) putBack();
      await expectSound();
    }
    link(world, `${location}/node-1/shards`);
    const putBack = takeAway(`${location}/node-1/log`, all);
    await (await opened()).close();
    putBack();
    await expectSound();
    assert.match(await refusalOfLone(world), 'is a store with replicas');
    const putBacks = folders.map((folder) => cutShort(folder, 8 * KiB));
    await (await opened()).close();
    for (const putBack of putBacks) putBack();
    const last = await opened();
    assert.is((await last.keys().all()).length, keys.length);
    await last.close();
  } finally {
    await world.close();
  }
});

test.run();
