/** Costs of a small store, limited by counts: bytes, files, threads, syncs. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../../src/index.ts';
import { KiB, MiB } from '../../../src/runtime/base/index.ts';
import { validateOptions } from '../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import { createMemoryBackend } from '../../../src/store/core/backend/backend-memory.ts';
import { openStoreOn } from '../../../src/store/core/plain/open-store.ts';
import { location, newMachine, segmentBytes } from '../../crash/memory-machine.ts';
import { FaultyFileSystem, ManualClock, memoryTimers } from '../../doubles/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const folder = temporaryFolder();

async function openNew(name: string): Promise<Themis> {
  const db = await open(join(folder, name));
  await db.put('key', 'value');
  return db;
}

test('a store with one record takes less than 1 MiB of disk, in few files', async () => {
  await (await openNew('one')).close();
  const names = readdirSync(join(folder, 'one'), { recursive: true, encoding: 'utf8' });
  const files = names.map((name) => statSync(join(folder, 'one', name)));
  const bytes = files.reduce((sum, { blocks, size }) => sum + Math.max(blocks * 512, size), 0);
  assert.ok(bytes < MiB, `${bytes} bytes`);
  assert.ok(names.length <= 20, `${names.length} files: ${names.join(' ')}`);
});

test('further open stores share the threads of the first, and take less than 2 MiB', async () => {
  if (!existsSync('/proc/self/task')) {
    console.log('skip: threads and memory of open stores: needs /proc');
    return;
  }
  const threads = () => readdirSync('/proc/self/task').length;
  const memory = () => {
    const [, kilobytes] =
      /^RssAnon:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? [];
    return Number(kilobytes) * KiB;
  };
  const stores = [await openNew('first'), await openNew('second')];
  const before = { threads: threads(), memory: memory() };
  const further = 30;
  for (let i = 0; i < further; i++) stores.push(await openNew(`further ${i}`));
  assert.ok(threads() <= before.threads, `${threads()} threads, ${before.threads} before`);
  const each = (memory() - before.memory) / further;
  assert.ok(each < 2 * MiB, `${each} bytes for each`);
  for (const store of stores) await store.close();
});

test('a new folder and an old one are opened with few syncs', async () => {
  const machine = newMachine();
  const clock = new ManualClock();
  const options = { ...validateOptions(location, { segmentBytes }), ringBytes: 256 * KiB };
  for (const most of [12, 5]) {
    const fileSystem = new FaultyFileSystem(machine.files);
    const timers = memoryTimers(clock);
    const kernel = loadKernel();
    const parts = { fileSystem, stores: machine.stores, clock, timers, kernel };
    const store = await openStoreOn(
      createMemoryBackend({ ...parts, random: seededRandom(7) }),
      options,
    );
    const syncs = fileSystem.calls().filter(({ operation }) => /^sync/.test(operation));
    assert.ok(syncs.length <= most, `${syncs.length} syncs`);
    await store.close();
  }
});

test.run();
