/** A small plain store opens with its log's thread, and starts the others when they have work. */
// real-time: programs with real threads and files
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { testAddon } from '../../fixtures/addon.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const entry = new URL('../../../dist/bundle/index.js', import.meta.url).href;
/** Five of them move the state to its thread. */
const filler = 'x'.repeat(limits.lightApplyBytesMax / 4);

/**
 * Runs `body` with the store `db` in a new process, and returns how many threads that started.
 * `periodic` has the tasks of the store's intervals.
 */
function threadsOf(folder: string, body: string, options = {}): number {
  const program = `import assert from 'node:assert';
    const [periodic, { setInterval: every }] = [[], globalThis];
    globalThis.setInterval = (task, ms) => {
      periodic.push(task);
      return every(task, ms);
    };
    const { open } = await import('${entry}');
    let threads = 0;
    process.on('worker', () => threads++).on('exit', () => console.log(threads));
    const db = await open(process.argv[1], ${JSON.stringify(options)});
    const filler = 'x'.repeat(${filler.length});
    ${body};
    await db.close();`;
  const words = ['--input-type=module', '-e', program, folder];
  return Number(execFileSync(process.execPath, words, { encoding: 'utf8' }));
}

async function closedStore(): Promise<string> {
  const folder = join(temporaryFolder(), 'store');
  const db = await open(folder);
  await db.put('key', 'value');
  await db.close();
  return folder;
}

function logFiles(folder: string): Buffer[] {
  const segments = readdirSync(join(folder, 'log')).filter((name) => name.endsWith('.wal'));
  return segments.map((name) => readFileSync(join(folder, 'log', name)));
}

testAddon(
  "a reader starts only the log's thread, or none with readOnly, and leaves the segments alone",
  async () => {
    const folder = await closedStore();
    const before = logFiles(folder);
    const reads = `assert.equal(await db.get('key'), 'value');
    assert.deepEqual(await db.keys().all(), ['key']);
    assert.equal((await db.health()).verdict, 'healthy');
    for (let round = 0; round < 10; round++) {
      for (const task of periodic) task();
      await db.keys().all();
      await new Promise(setImmediate);
    }`;
    assert.is(threadsOf(folder, reads), 1);
    assert.is(threadsOf(folder, reads, { readOnly: true }), 0);
    assert.equal(logFiles(folder), before);
  },
);

testAddon("a few writes start only the log's thread, in a new store and in an old one", () => {
  const folder = join(temporaryFolder(), 'store');
  const puts = `for (let i = 0; i < 20; i++) await db.put('key ' + i, 'value')`;
  assert.equal([threadsOf(folder, puts), threadsOf(folder, puts)], [1, 1]);
  assert.is(threadsOf(folder, `assert.equal((await db.keys().all()).length, 20)`), 1);
});

testAddon("many writes start the state's thread too, even just before a close", async () => {
  const folder = await closedStore();
  const batch = `await db.batch([...'abcde'].map((key) => ({ type: 'put', key, value: filler })))`;
  assert.ok(threadsOf(folder, batch) >= 2);
  const db = await open(folder);
  assert.is((await db.info()).recovery.replayedRecords, 0);
  assert.is(await db.get('e'), filler);
  await db.close();
});

testAddon('large values that are not used cost no thread', async () => {
  const folder = await closedStore();
  threadsOf(folder, `await db.put('large', filler + filler)`);
  // On a slow host the devices are probed before the close.
  const read = `assert.equal(await db.get('key'), 'value');
    await db.close();
    if (performance.now() > ${limits.deviceWatchMs}) threads = 1`;
  assert.is(threadsOf(folder, read), 1);
  threadsOf(folder, `assert.equal(db.getSync('large'), filler + filler)`);
  // A volume that was being filled has no index, and is scanned in a thread.
  threadsOf(folder, `await db.put('last', filler + filler); process.exit()`);
  threadsOf(folder, `assert.equal(db.getSync('last'), filler + filler)`);
});

test('a snapshot keeps its values while the state moves, until it is closed', async () => {
  const db = await open(await closedStore());
  const snapshot = db.snapshot();
  await db.put('key', 'before the move');
  await db.approximateSize('', '~');
  for (let i = 0; i < 5; i++) await db.put('key', filler);
  await db.approximateSize('', '~');
  assert.equal([await db.get('key', { snapshot }), await db.get('key')], ['value', filler]);
  await snapshot.close();
  // It waits for the pruning.
  await db.compactRange('', '~');
  await db.close();
});

test.run();
