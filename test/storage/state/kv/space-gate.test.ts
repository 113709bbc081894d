/** Writes to the state wait for free space, unless they are small; none once the store closes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, KiB, MiB } from '../../../../src/runtime/base/index.ts';
import { gatedStores, type KeyValueStore } from '../../../../src/storage/state/index.ts';
import {
  ManualClock,
  MemoryFileSystem,
  MemoryStores,
  memoryTimers,
} from '../../../doubles/index.ts';

const key = Uint8Array.of(1);
const large = Buffer.alloc(100 * KiB, 1);

/** A store on a disk of 64 MiB with 1 MiB free, as long as the file `other` is there. */
async function onFullDisk() {
  const fileSystem = new MemoryFileSystem({ capacityBytes: 64 * MiB });
  fileSystem.makeDirectory('/state');
  const other = fileSystem.open('/other', { access: 'read-write', create: true });
  other.truncate(63 * MiB);
  other.close();
  const clock = new ManualClock();
  const closing = { isStopping: false };
  const stalls: boolean[] = [];
  const stalled = (isStalled: boolean) => void stalls.push(isStalled);
  const timers = memoryTimers(clock);
  const gate = { fileSystem, clock, timers, isStopping: () => closing.isStopping, stalled };
  const store = await gatedStores(new MemoryStores(), gate).open('/state');
  const pass = async () => {
    for (let i = 0; i < 10; i++) {
      clock.advance(100);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  return { fileSystem, pass, closing, store, stalls };
}

function put(store: KeyValueStore, value: Uint8Array): Promise<void> {
  const batch = store.batch();
  batch.put(key, value);
  return store.write(batch, { sync: false });
}

test('a write waits until space is free', async () => {
  const { fileSystem, pass, store, stalls } = await onFullDisk();
  const written = put(store, large);
  await pass();
  assert.is(stalls.at(-1), true);
  assert.is(await store.get(key), undefined);
  fileSystem.unlink('/other');
  await pass();
  await written;
  assert.equal(await store.get(key), large);
  assert.is(stalls.at(-1), false);
});

test('a small batch, which may delete, is written while the disk takes it', async () => {
  const { fileSystem, pass, store } = await onFullDisk();
  const other = fileSystem.open('/other', { access: 'read-write' });
  other.truncate(64 * MiB - 8 * KiB);
  const written = put(store, key);
  await pass();
  assert.is(await store.get(key), undefined);
  other.truncate(63 * MiB);
  await pass();
  await written;
  assert.equal(await store.get(key), Buffer.from(key));
  assert.equal(fileSystem.list('/state'), []);
});

test('a store that closes leaves the write to the log', async () => {
  const { pass, closing, store } = await onFullDisk();
  const written = put(store, large).catch(codeOf);
  closing.isStopping = true;
  await pass();
  assert.is(await written, 'THEMIS_DISK_FULL');
});

test.run();
