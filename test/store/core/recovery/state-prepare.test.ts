/**
 * How the state is brought up: used as it is, rebuilt from the best snapshot there is, or refused.
 */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { bufferOf, codeOf } from '../../../../src/runtime/base/index.ts';
import { snapshotPath } from '../../../../src/storage/wal/index.ts';
import { stateDirectory } from '../../../../src/store/core/folder/state-copy.ts';
import {
  prepareState,
  type StatePrepare,
} from '../../../../src/store/core/recovery/state-prepare.ts';
import { FaultyFileSystem, type MemoryFileSystem, MemoryStores } from '../../../doubles/index.ts';
import { testProbes } from '../../../simulation/probe-table.ts';
import {
  dir,
  emptyFolder,
  entriesOf,
  identity,
  writeSnapshot,
} from '../../../storage/wal/snapshot-fixture.ts';
import { tableKernel as kernel } from '../../../storage/wal/table-kernel.ts';

const statePath = stateDirectory(dir);

/** A folder with snapshots of these indexes; that of index i has i entries. */
function folderWith(...indexes: number[]): MemoryFileSystem {
  const fs = emptyFolder();
  for (const index of indexes) writeSnapshot(fs, index, entriesOf(index));
  return fs;
}

function prepareOf(overrides: Partial<StatePrepare>, ...indexes: number[]): StatePrepare {
  const snapshots = indexes.map(
    (index) => ({ kind: 'copy', path: snapshotPath(dir, index), index, bytes: 0 }) as const,
  );
  const rest = { damage: null, logStart: 0, snapshots };
  return { directory: dir, statePath, identity, ...rest, ...overrides };
}

/** Flips a bit in the entries of a snapshot, behind its two headers. */
function damage(fs: MemoryFileSystem, index: number): void {
  const path = snapshotPath(dir, index);
  const handle = fs.open(path, { access: 'read-write' });
  const at = 2 * 4096 + 40;
  const byte = new Uint8Array(1);
  handle.read(byte, 0, 1, at);
  byte[0] = (byte[0] as number) ^ 0x10;
  handle.write(byte, 0, 1, at);
  handle.close();
}

/** User keys that the state holds. */
async function keysOf(stores: MemoryStores): Promise<string[]> {
  const store = await stores.open(statePath);
  const iterator = store.iterate({ lt: Uint8Array.of(0xfe) });
  const keys = (await iterator.nextv(1000)).map(([key]) => bufferOf(key).toString());
  await iterator.close();
  await store.close();
  return keys;
}

test('without a sound snapshot the log alone rebuilds the state, if it has all of it', async () => {
  const stores = new MemoryStores();
  const fs = folderWith(10, 20);
  damage(fs, 10);
  damage(fs, 20);
  const around = { fileSystem: fs, stores, kernel };
  const { meta, setAside } = await prepareState(prepareOf({}, 20, 10), around);
  assert.equal([meta.appliedIndex, setAside.length], [0, 2]);
  assert.equal(await keysOf(stores), []);
});

test('a log that begins later than what is left is refused, every time', async () => {
  const stores = new MemoryStores();
  const fs = folderWith(20);
  damage(fs, 20);
  const around = { fileSystem: fs, stores, kernel };
  for (let attempt = 0; attempt < 2; attempt++) {
    const error = await prepareState(prepareOf({ logStart: 15 }), around).catch(codeOf);
    assert.is(error, 'THEMIS_SNAPSHOT_CORRUPT');
  }
});

test('a snapshot that ends before the log begins is no source: there would be a gap', async () => {
  const fs = folderWith(10, 20);
  damage(fs, 20);
  const around = { fileSystem: fs, stores: new MemoryStores(), kernel };
  const start = prepareOf({ logStart: 15 }, 20, 10);
  assert.is(await prepareState(start, around).catch(codeOf), 'THEMIS_SNAPSHOT_CORRUPT');
});

test('a state that ends before the log begins is rebuilt from a snapshot', async () => {
  const stores = new MemoryStores();
  const around = { fileSystem: folderWith(10, 20), stores, kernel };
  await prepareState(prepareOf({}, 10), around);
  const { meta, rebuilt } = await prepareState(prepareOf({ logStart: 15 }, 20), around);
  assert.is(meta.appliedIndex, 20);
  assert.match(rebuilt?.why ?? '', 'it ends at 10');
});

test('an error that is not about the snapshot ends the preparation as it is', async () => {
  const stores = new MemoryStores();
  const faulty = new FaultyFileSystem(folderWith(10));
  faulty.inject({ operation: 'open', path: 'snapshot', error: 'EMFILE' });
  const error = await prepareState(prepareOf({}, 10), {
    fileSystem: faulty,
    stores,
    kernel,
  }).catch(codeOf);
  assert.not.equal(error, 'THEMIS_SNAPSHOT_CORRUPT');
  assert.ok(faulty.stat(snapshotPath(dir, 10)) !== null, 'the snapshot stays where it is');
});

testProbes(test, import.meta.url);
test.run();
