// real-time: stores on real files and on a small disk, and processes that are killed
/** A close brings a store to rest, and loses nothing wherever it ends. See also drive-cuts.ts. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, rmSync, statfsSync, statSync, watch, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../src/index.ts';
import { KiB, MiB } from '../../src/runtime/base/index.ts';
import { limits, validateOptions } from '../../src/runtime/config/index.ts';
import { nodeTimers, seededRandom, unlessRefused } from '../../src/runtime/io/index.ts';
import type { Backend } from '../../src/store/core/backend/backend.ts';
import { createNodeBackend } from '../../src/store/core/backend/backend-node.ts';
import { openStoreOn } from '../../src/store/core/plain/open-store.ts';
import { FaultyFileSystem } from '../doubles/index.ts';
import { testAddon } from '../fixtures/addon.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { until } from '../promises/trial.ts';
import { keyAt, load, readers, valueAt } from './large-state.ts';
import {
  bytesOf,
  contentsOf,
  location,
  type Machine,
  newMachine,
  openOn,
  powerCut,
  statePath,
} from './memory-machine.ts';
import { withSmallDisk } from './small-disk.ts';

const records = 3_000;
const newFolder = () => join(temporaryFolder(), 'store');
const filesIn = (folder: string, name: string, ending: string) =>
  readdirSync(join(folder, name), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith(ending))
    .map((file) => statSync(join(folder, name, file)));

async function checkRecords(folder: string): Promise<void> {
  await using db = await open(folder);
  await readers['iterator']?.(db, records);
}

/** A store with `records` whose close has no deadline, until the test calls `passDeadline`. */
async function loaded(folder: string, change = (backend: Backend) => backend) {
  const real = nodeTimers();
  let deadline = (): void => undefined;
  const after: typeof real.after = (ms, callback) => {
    if (ms !== limits.closeRestMs) return real.after(ms, callback);
    deadline = callback;
    return { cancel: () => undefined };
  };
  const options = validateOptions(folder, {});
  const { kernel, coder, computeThreads, deviceThreads } = options;
  const node = createNodeBackend({ kernel, coder, computeThreads, deviceThreads, cacheBytes: MiB });
  const store = await openStoreOn(change({ ...node, timers: { ...real, after } }), options);
  for (let first = 0; first < records; first += 500) {
    const numbers = Array.from({ length: 500 }, (_, at) => first + at);
    await store.write(
      numbers.map((one) => ({
        type: 'put',
        key: bytesOf(keyAt(one)),
        value: bytesOf(valueAt(one)),
      })),
    );
  }
  return { store, passDeadline: () => deadline() };
}

testAddon('a closed store has one short segment, and its snapshot rebuilds it', async () => {
  const folder = newFolder();
  const { store } = await loaded(folder);
  store.history.retain();
  await store.close();
  const sizes = (name: string, ending: string) =>
    filesIn(folder, name, ending).map((one) => one.size);
  assert.equal(sizes('log', '.wal'), [256 * KiB]);
  assert.equal(sizes('log', '.old'), []);
  assert.ok(sizes('log', '').every((size) => size <= MiB));
  assert.ok(filesIn(folder, 'snapshots', '.ldb').every(({ nlink }) => nlink === 2));
  rmSync(join(folder, 'state'), { recursive: true });
  await checkRecords(folder);
});

test('a close leaves the log of a watched store to its readers', async () => {
  const folder = newFolder();
  const { store } = await loaded(folder);
  await store.history.markWatched();
  await store.close();
  await using db = await open(folder);
  assert.is((await db.watch({ since: 0 }).next()).value?.changes[0]?.key, keyAt(0));
});

testAddon('a close aborts a snapshot that outlasts its deadline', async () => {
  const folder = newFolder();
  const { store, passDeadline } = await loaded(folder, (backend) => ({
    ...backend,
    compute: async (task, argument, report) => {
      if (task === 'write-snapshot') {
        const { stop } = argument as { readonly stop: Int32Array };
        passDeadline();
        await until('the close aborts the snapshot', () => Atomics.load(stop, 0) === 1);
      }
      return backend.compute(task, argument, report);
    },
  }));
  await store.close();
  assert.equal(readdirSync(join(folder, 'snapshots')), []);
  await checkRecords(folder);
});

test('a power cut after any change of a close loses nothing, even without the state', async () => {
  const machine = newMachine();
  const random = seededRandom(1).stream('cuts');
  const cuts: Machine[] = [];
  let isClosing = false;
  const disk = new FaultyFileSystem(machine.files, {
    onCall: ({ operation, write }, phase) => {
      const isChange = write !== undefined || ['rename', 'unlink', 'sync'].includes(operation);
      if (!isClosing || phase !== 'after' || !isChange) return;
      cuts.push(powerCut(machine, cuts.length % 2 === 0 ? 'drop-unsynced' : { random }));
    },
  });
  const { store } = await openOn(machine, { segmentBytes: MiB }, disk);
  const valueFor = (count: number) => `${count}${'.'.repeat(40 * KiB)}`;
  for (let count = 0; count < 40; count++)
    await store.put(bytesOf('busy'), bytesOf(valueFor(count)));
  isClosing = true;
  await store.close();
  const named = (folder: string) => machine.files.list(`${location}/${folder}`);
  assert.is(named('log').filter((name) => name.endsWith('.wal')).length, 1);
  assert.is(named('snapshots').length, 2, 'a small state keeps two copies');
  assert.ok(cuts.length > 30, `${cuts.length} cuts`);
  for (const [at, cut] of cuts.entries()) {
    if (at % 3 === 0) cut.stores.remove(statePath);
    const { store: opened } = await openOn(cut, { segmentBytes: MiB });
    assert.equal(await contentsOf(opened), new Map([['busy', valueFor(39)]]));
    assert.equal(opened.status().recovery.damages, []);
    await opened.close();
  }
});

test('a kill at any change of the log or the snapshots in a close loses nothing', async () => {
  const program = fileURLToPath(new URL('../fixtures/closing-child.ts', import.meta.url));
  for (const changes of [1, 4, 7, 10, 14]) {
    const folder = newFolder();
    const child = spawn(process.execPath, [program, folder, `${records}`], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
    const exited = once(child, 'exit');
    await once(child, 'message');
    let seen = 0;
    const count = (event: string) =>
      event === 'rename' && ++seen === changes && child.kill('SIGKILL');
    const watchers = ['log', 'snapshots'].map((name) => watch(join(folder, name), count));
    child.send('close');
    await exited;
    for (const watcher of watchers) watcher.close();
    await checkRecords(folder);
  }
});

function fill(mount: string, leftBytes: number): void {
  const { bavail, bsize } = statfsSync(mount);
  const filler = Buffer.alloc(bavail * bsize - leftBytes);
  unlessRefused(() => writeFileSync(join(mount, 'filler'), filler), 'ENOSPC');
}

for (const freeMebibytes of [0, 4, 24, 48]) {
  test(`a close with ${freeMebibytes} MiB of free space loses nothing`, async () => {
    const isRun = await withSmallDisk('tmpfs', 160, async (mount) => {
      const folder = join(mount, 'store');
      const db = await open(folder);
      await load(db, 0, records);
      // A scan on a full disk fails while the state lags.
      await db.contents();
      fill(mount, freeMebibytes * MiB);
      await db.close();
      await checkRecords(folder);
    });
    if (!isRun) console.log('skip: a close on a full disk: needs to mount a tmpfs');
  });
}

test('a full disk opens after a close that has interrupted a move of the state', async () => {
  const isRun = await withSmallDisk('tmpfs', 160, async (mount) => {
    const folder = join(mount, 'store');
    const db = await open(folder);
    await load(db, 0, records);
    await db.close();
    await db.open();
    await load(db, 0, 100);
    await db.close();
    execFileSync('cp', ['-al', join(folder, 'state'), join(folder, 'state.copying')]);
    fill(mount, 0);
    await checkRecords(folder);
  });
  if (!isRun) console.log('skip: an open on a full disk: needs to mount a tmpfs');
});

test.run();
