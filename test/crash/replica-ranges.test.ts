/** The repair table's rows for peers, over real files: each harm to a table, at each set of nodes. */
// long: it damages and repairs a store for each row
// real-time: replicas with real threads audit and repair LevelDB's files
import assert from 'node:assert/strict';
import {
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import { open, type Themis, type ThemisOptions } from '../../src/index.ts';
import { codeOf, compareKeys, KiB, MiB, must } from '../../src/runtime/base/index.ts';
import { nodeFileSystem } from '../../src/runtime/io/index.ts';
import { loadKernel } from '../../src/runtime/kernel/index.ts';
import { metaKey, openLevelStore, pagesOf } from '../../src/storage/state/index.ts';
import { blobRange, expiryRange } from '../../src/storage/state/records/state-key.ts';
import { linkedPaths, linkedTables, tableName } from '../../src/storage/tables/index.ts';
import { hasAddon } from '../fixtures/addon.ts';
import { changeFile, tableBytesOf } from '../fixtures/table-damage.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { useTinyTables } from '../fixtures/tiny-tables.ts';
import { copyOf, keyAt, load, valueAt } from './large-state.ts';

useTinyTables({ writeBufferBytes: MiB, fileBytes: 512 * KiB });
const files = { fileSystem: nodeFileSystem(), kernel: loadKernel().kernel };
const options = { segmentBytes: 2 * MiB, snapshotLogBytes: MiB } as const;
const records = 4_000;
const dayMs = 86_400_000;

type Contents = Map<string, string | undefined>;

/** Its snapshot has sorted tables, and one above them whose few keys span them all. */
async function loadedStore(replicas: 1 | 3) {
  const folder = join(temporaryFolder(), 'store');
  const db = await open(folder, { ...options, replicas });
  const contents: Contents = new Map();
  for (let number = 0; number < records; number++) contents.set(keyAt(number), valueAt(number));
  const write = (number: number, value?: string, ttlMs?: number) => {
    contents.set(keyAt(number), value);
    return value === undefined ? db.del(keyAt(number)) : db.put(keyAt(number), value, { ttlMs });
  };
  // Twice, since sorted input alone keeps its long tables.
  await load(db, 0, records);
  await load(db, 0, records);
  await write(1_001, valueAt(1).repeat(600));
  await whenHealthy(db);
  await db.compactRange('', '~');
  await db.takeSnapshot();
  for (let number = 0; number < records; number += 100) {
    await write(number, valueAt(number + 1), dayMs);
    await write(number + 50);
  }
  await write(2_001, valueAt(2).repeat(600));
  await whenHealthy(db);
  await db.takeSnapshot();
  await write(1_002, 'only the log has it');
  await db.close();
  return { folder, contents };
}

/** LevelDB compacts when it chooses, and the trials need a state that has the snapshot's tables. */
async function soundStore(replicas: 1 | 3) {
  for (let tries = 1; ; tries++) {
    const store = await loadedStore(replicas);
    const isLinked = [1, 2, 3].slice(0, replicas).every((node) => {
      const shard = shardIn(store.folder, node);
      const [snapshot = ''] = linkedPaths(files.fileSystem, shard);
      const tables = linkedTables(snapshot, files);
      return tables.every((table) => existsSync(join(shard, 'state', tableName(table))));
    });
    if (isLinked) return store;
    assert.ok(tries < 10, 'no compaction follows the last snapshot');
  }
}

function shardIn(folder: string, node: number): string {
  return join(folder, `node-${node}/shards/group-1`);
}

const sound = hasAddon ? { 1: await soundStore(1), 3: await soundStore(3) } : null;

async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  for (let tries = 0; !(await holds()); tries++) {
    assert.ok(tries < 3_000, what);
    await setTimeout(20);
  }
}

function whenHealthy(db: Themis): Promise<void> {
  return until('it is healthy', async () => {
    const { verdict, audit, groups } = await db.health();
    return verdict === 'healthy' && !audit?.isRunning && groups.every(({ behind }) => behind === 0);
  });
}

/** The number of a record for the sorted table that has it, or the table above those. */
type Target = number | 'upper';

/** Stays within the table, so a value near its border costs less than a third. */
function overwriteThird(file: Buffer, value?: string): void {
  const end = tableBytesOf(file);
  const sixth = Math.floor(end / 6);
  const middle = value === undefined ? 2 * sixth : file.indexOf(value);
  assert.ok(middle >= 0, 'the table has the value');
  file.fill(0x55, Math.max(0, middle - sixth), Math.min(end, middle + sixth));
}

/** Each gets the table's links, in the snapshot and in the state, and perhaps a value to hit. */
const harms = {
  'a third is overwritten': ([path = '']: string[], value?: string) =>
    changeFile(path, (file) => overwriteThird(file, value)),
  'it is emptied': ([path = '']: string[]) => truncateSync(path),
  'it is deleted': (paths: string[]) => paths.map((path) => rmSync(path)),
};

class Trial {
  readonly folder: string;
  readonly contents: Contents;
  readonly events: string[] = [];
  /** The message that names the discarded ranges. */
  discarded = '';

  constructor(replicas: 1 | 3) {
    const { folder, contents } = must(sound, 'there is the addon')[replicas];
    this.folder = copyOf(folder);
    this.contents = new Map(contents);
  }

  shard(node: number): string {
    return shardIn(this.folder, node);
  }

  linksOf(node: number, target: Target): string[] {
    const [snapshot = ''] = linkedPaths(files.fileSystem, this.shard(node));
    const key = Buffer.from(keyAt(target === 'upper' ? records / 2 : target));
    const tables = linkedTables(snapshot, files)
      .filter(({ first, last }) => compareKeys(first, key) <= 0 && compareKeys(key, last) <= 0)
      .sort((a, b) => a.level - b.level);
    const table = must(tables.at(target === 'upper' ? 0 : -1), 'a table has the key');
    assert.equal(compareKeys(table.last, metaKey) >= 0, target === 'upper');
    return [snapshot, join(this.shard(node), 'state')].map((path) => join(path, tableName(table)));
  }

  async opened(work: (db: Themis) => Promise<void>, more: ThemisOptions = {}): Promise<void> {
    const onEvent = ({ event, message }: { event: string; message: string }) => {
      this.events.push(event);
      if (event === 'ranges discarded') this.discarded = message;
    };
    const db = await open(this.folder, { ...options, onEvent, ...more });
    await work(db).finally(() => db.close());
  }

  /** The keys that fail as damaged. Throws at a wrong value, and at any other error. */
  async damagedKeys(db: Themis): Promise<string[]> {
    const damaged: string[] = [];
    const read = ([key, value]: [string, string | undefined]) =>
      db.get(key).then(
        (found) => assert.ok(found === value, `${key} is not ${found?.slice(0, 20)}`),
        (error: unknown) => {
          if (codeOf(error) !== 'THEMIS_RANGE_DAMAGED') throw error;
          assert.match(String(error), /keys from "key-/);
          damaged.push(key);
        },
      );
    const left = [...this.contents];
    while (left.length > 0) await Promise.all(left.splice(0, 200).map(read));
    return damaged.sort();
  }

  /** Records with their versions, and the lists of blobs and expiries. */
  async assertEqualStates(): Promise<void> {
    const states = new Set<string>();
    for (const node of [1, 2, 3]) {
      const store = await openLevelStore(join(this.shard(node), 'state'));
      const parts: Buffer[] = [];
      for (const range of [{ lt: Buffer.from('~') }, blobRange, expiryRange]) {
        for await (const page of pagesOf(store.iterate(range), 100)) parts.push(...page.flat());
      }
      await store.close();
      states.add(Buffer.concat(parts).toString('latin1'));
    }
    assert.equal(states.size, 1, 'the states are equal');
  }
}

function testAddon(title: string, run: () => Promise<void>): void {
  if (!title.includes(process.argv[2] ?? '')) return;
  test(title, async () => (hasAddon ? run() : console.log(`skip: ${title}: needs the addon`)));
}

/** The damaged table of each node. */
const repairable: Record<string, readonly Target[]> = {
  'the upper table of one node': ['upper'],
  'another table at each node': [1_001, 2_001, 3_001],
  'one sound copy of a range': [1_001, 1_001, 3_001],
};

for (const [how, harm] of Object.entries(harms)) {
  for (const [where, targets] of Object.entries(repairable)) {
    testAddon(`replicas repair each other: ${where}, ${how}`, async () => {
      const trial = new Trial(3);
      for (const [at, target] of targets.entries()) harm(trial.linksOf(at + 1, target));
      await trial.opened(async (db) => {
        let writes = 0;
        await until('the ranges arrive beside writes', async () => {
          const key = keyAt(905 + 10 * (writes++ % 20));
          trial.contents.set(key, writes % 3 === 0 ? undefined : `${writes}`);
          await (writes % 3 === 0 ? db.del(key) : db.put(key, `${writes}`));
          return trial.events.filter((one) => one === 'ranges fetched').length >= targets.length;
        });
        await whenHealthy(db);
        assert.deepEqual(await trial.damagedKeys(db), []);
        const [, bytes] = /^themis_state_fetched_bytes_total (\d+)/m.exec(await db.metrics()) ?? [];
        assert.ok(Number(bytes) < targets.length * 600 * KiB, `${bytes} bytes of 8 MB were sent`);
      });
      assert.ok(!trial.events.includes('copy started'));
      await trial.assertEqualStates();
      // Without the addon, an open verifies every byte of the salvaged tables.
      trial.events.length = 0;
      await trial.opened(whenHealthy, { kernel: 'portable' });
      assert.ok(!trial.events.includes('ranges fetched'));
    });
  }

  for (const replicas of [1, 3] as const) {
    testAddon(`a range that none of ${replicas} has fails alone: ${how}`, async () => {
      const trial = new Trial(replicas);
      // Each replica ends its tables at other keys, so equal offsets need not hit equal keys.
      for (let node = 1; node <= replicas; node++) harm(trial.linksOf(node, 3_001), valueAt(3_001));
      await trial.opened(async (db) => {
        await until('the loss is known', async () => trial.events.includes('ranges lost'));
        await until('health fails', async () => /damaged keys/.test((await db.health()).sentence));
        const [key = '', ...others] = await trial.damagedKeys(db);
        assert.ok(others.length > 0 && others.length < 300, `${others.length} keys fail`);
        await assert.rejects(db.keys().all(), { code: 'THEMIS_RANGE_DAMAGED' });
        await db.put(key, 'anew');
        trial.contents.set(key, 'anew');
      });
      await trial.opened(async (db) => {
        const lost = await trial.damagedKeys(db);
        assert.ok(lost.length > 0, 'the doubts outlast a restart');
      });
      await trial.opened(whenHealthy, { recovery: 'accept-loss' });
      await trial.opened(async (db) => {
        // The replica that discards may have lost a key at the border that the leader could read.
        const bounds = trial.discarded.match(/key-\d+/g)?.sort() ?? [];
        const [first = '', last = ''] = [bounds[0], bounds.at(-1)];
        for (const [key, value] of trial.contents) {
          const mayBeGone = first <= key && key <= last && value !== 'anew';
          if (mayBeGone && !(await db.has(key))) trial.contents.set(key, undefined);
        }
        assert.deepEqual(await trial.damagedKeys(db), []);
      });
      if (replicas > 1) await trial.assertEqualStates();
    });
  }
}

testAddon('a snapshot does not take a lost key for an absent one', async () => {
  const trial = new Trial(1);
  harms['it is emptied'](trial.linksOf(1, 3_001));
  await trial.opened(async (db) => {
    const [key = ''] = await trial.damagedKeys(db);
    const snapshot = db.snapshot();
    await db.put(key, 'anew');
    // A scan waits until the put is applied.
    await db.keys({ limit: 1 }).all();
    await assert.rejects(db.get(key, { snapshot }), { code: 'THEMIS_RANGE_DAMAGED' });
    assert.throws(() => db.getSync(key, { snapshot }), { code: 'THEMIS_RANGE_DAMAGED' });
  });
});

for (const readOnly of [false, true]) {
  testAddon(`a lone replica serves without its last table, readOnly: ${readOnly}`, async () => {
    const trial = new Trial(1);
    harms['it is emptied'](trial.linksOf(1, 'upper'));
    const read = async (db: Themis) => {
      const damaged = await trial.damagedKeys(db);
      assert.deepEqual(
        [keyAt(50), keyAt(1_002)].filter((key) => damaged.includes(key)),
        [keyAt(50)],
      );
    };
    await trial.opened(read, { readOnly });
  });
}

testAddon('a table that can be read again gives a lone replica all keys back', async () => {
  const trial = new Trial(1);
  const links = trial.linksOf(1, 3_001);
  const bytes = readFileSync(must(links[0], 'a link'));
  harms['it is emptied'](links);
  await trial.opened(async (db) => {
    assert.ok((await trial.damagedKeys(db)).length > 0);
    await load(db, 1_500, 2_000);
    for (let at = 1_500; at < 2_000; at++) trial.contents.set(keyAt(at), valueAt(at));
  });
  const aside = join(trial.shard(1), 'aside');
  writeFileSync(join(aside, ...readdirSync(aside), basename(must(links[0], 'a link'))), bytes);
  await trial.opened(async (db) => assert.deepEqual(await trial.damagedKeys(db), []));
});

test.run();
