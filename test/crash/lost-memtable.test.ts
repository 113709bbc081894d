/** LevelDB logs no write, so the log replaces each memtable that a crash or a full disk takes. */
// real-time: real file systems fill up under the threads of a store
import { appendFileSync, cpSync, existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../src/index.ts';
import { codeOf, KiB, MiB } from '../../src/runtime/base/index.ts';
import { testAddon } from '../fixtures/addon.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { until } from '../promises/trial.ts';
import { withSmallDisk } from './small-disk.ts';

const keys = Array.from({ length: 200 }, (_, n) => `key ${1000 + n}`);
const entriesOf = (round: string) => keys.map((key) => [key, `${round} ${key}`.padEnd(KiB)]);

/** Resolves when the state has applied the round, which fills less than half of a memtable. */
async function write(db: Themis, round: string): Promise<void> {
  await db.batch(entriesOf(round).map(([key = '', value = '']) => ({ type: 'put', key, value })));
  await db.approximateSize('a', 'z');
}

function fill(path: string): void {
  try {
    for (;;) appendFileSync(path, Buffer.alloc(MiB));
  } catch (error) {
    assert.is(codeOf(error), 'ENOSPC');
  }
}

function levelLogBytes(folder: string): number {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const logs = names.filter((name) => /state.\d+\.log$/.test(name));
  assert.ok(logs.length > 0);
  return logs.reduce((sum, name) => sum + statSync(join(folder, name)).size, 0);
}

function testOnSmallDisk(title: string, run: (folder: string, filler: string) => Promise<void>) {
  testAddon(title, async () => {
    const use = (mount: string) => run(join(mount, 'data'), join(mount, 'filler'));
    if (!(await withSmallDisk('tmpfs', 128, use))) console.log(`skip: ${title}: needs to mount`);
  });
}

testAddon(
  'a close leaves nothing to replay, and an open flushes what it has replayed',
  async () => {
    const [folder, killed, killedAgain] = [temporaryFolder(), temporaryFolder(), temporaryFolder()];
    const db = await open(folder);
    await write(db, 'first');
    assert.is(levelLogBytes(folder), 0);
    cpSync(folder, killed, { recursive: true });
    await db.close();
    for (const place of [folder, killed]) {
      const opened = await open(place);
      assert.is((await opened.info()).recovery.replayedRecords > 0, place === killed, place);
      assert.equal(await opened.iterator().all(), entriesOf('first'));
      if (place === killed) {
        // The state applies it after the flush.
        await write(opened, 'first');
        cpSync(killed, killedAgain, { recursive: true });
        rmSync(join(killedAgain, 'log'), { recursive: true });
      }
      await opened.close();
    }
    const withoutLog = await open(killedAgain, { recovery: 'accept-loss' });
    assert.equal(await withoutLog.iterator().all(), entriesOf('first'));
    await withoutLog.close();
  },
);

testOnSmallDisk(
  'an open without a free byte replays a memtable, and scans it',
  async (...paths) => {
    const [folder, filler] = paths;
    const source = temporaryFolder();
    const db = await open(source);
    await write(db, 'first');
    cpSync(source, folder, { recursive: true });
    await db.close();
    for (const _life of [1, 2]) {
      fill(filler);
      const opened = await open(folder);
      fill(filler);
      assert.equal(await opened.iterator().all(), entriesOf('first'));
      await opened.close();
    }
  },
);

testOnSmallDisk(
  'a state whose flush has failed keeps its writes and snapshots',
  async (...paths) => {
    const [folder, filler] = paths;
    const db = await open(folder);
    await write(db, 'closed');
    const closed = db.snapshot();
    await write(db, 'in a table');
    const older = db.snapshot();
    await db.compactRange('a', 'z');
    await write(db, 'in the memtable');
    const newer = db.snapshot();
    await closed.close();
    await write(db, 'last');
    fill(filler);
    assert.is(await db.compactRange('a', 'z').catch(codeOf), 'THEMIS_DISK_FULL');
    rmSync(filler);
    const mayWrite = () => db.del('none').then(() => existsSync(join(folder, 'state.1')), codeOf);
    await until('the state has moved', async () => (await mayWrite()) === true);
    await until('its first folder is removed', () => !existsSync(join(folder, 'state')));
    assert.equal(await db.iterator().all(), entriesOf('last'));
    assert.equal(await db.iterator({ snapshot: older }).all(), entriesOf('in a table'));
    assert.equal(await db.iterator({ snapshot: newer }).all(), entriesOf('in the memtable'));
    assert.is((await db.info()).stateRebuilds, 0);
    await db.close();
    const again = await open(folder);
    assert.equal(await again.iterator().all(), entriesOf('last'));
    await again.close();
  },
);

testOnSmallDisk('replicas whose flushes have failed keep their writes', async (folder, filler) => {
  const options = { replicas: 3, shards: 1 };
  let db = await open(folder, options);
  await write(db, 'first');
  assert.is(levelLogBytes(folder), 0);
  fill(filler);
  assert.is(await db.compactRange('a', 'z').catch(codeOf), 'THEMIS_DISK_FULL');
  rmSync(filler);
  await until('it takes writes', async () => (await db.put('key 1000', '').catch(codeOf)) == null);
  assert.equal(await db.iterator({ gt: 'key 1000' }).all(), entriesOf('first').slice(1));
  await write(db, 'second');
  fill(filler);
  await db.close();
  rmSync(filler);
  db = await open(folder, options);
  assert.equal(await db.iterator().all(), entriesOf('second'));
  await db.close();
});

test.run();
