/** Files of volumes: made, loaded, freed; what a crash leaves; when an index is not trusted. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { seededRandom, writeSmallFile } from '../../../src/runtime/io/index.ts';
import { encodeVolumeHeader } from '../../../src/storage/device/volume.ts';
import { encodeVolumeIndex } from '../../../src/storage/device/volume-index.ts';
import {
  crashPointOperations,
  FaultyFileSystem,
  type FileCall,
  type MemoryFileSystem,
} from '../../doubles/index.ts';
import { codeThrown } from '../../fixtures/failures.ts';
import { clusterId, kernel } from './device-fixture.ts';
import {
  deviceId,
  endOf,
  filesOn,
  fill,
  indexPath,
  listOf,
  makeDevice,
  volumeBytes,
  volumePath,
} from './volume-fixture.ts';

const sizes = [100, 70_000, 4_096];

function filled(): { fs: MemoryFileSystem; fragments: ReturnType<typeof fill>; end: number } {
  const fs = makeDevice();
  filesOn(fs).create(1, volumeBytes);
  const fragments = fill(fs, 1, sizes);
  return { fs, fragments, end: endOf(fragments) };
}

function indexed(isSealed: boolean): ReturnType<typeof filled> {
  const made = filled();
  const { fs, fragments, end } = made;
  filesOn(fs).writeIndex({ volume: 1, end, isSealed, rows: listOf(fragments) });
  return made;
}

test('volumes are listed; what is half made, and what earlier versions kept, is removed', () => {
  const fs = makeDevice();
  const files = filesOn(fs);
  for (const number of [3, 1, 2]) files.create(number, volumeBytes);
  files.free(2);
  for (const name of ['x.partial', 'README', 'spare-00000002.volume']) {
    fs.open(`/d/volumes/${name}`, { access: 'read-write', create: true }).close();
  }
  assert.equal(files.list(), { volumes: [1, 3], isBare: false });
  assert.equal(fs.list('/d/volumes'), ['00000001.volume', '00000003.volume', 'README']);
});

test('a volume is loaded by its index, and by a scan without one', () => {
  const { fs, fragments, end } = indexed(false);
  const rows = listOf(fragments);
  const loaded = { number: 1, fileBytes: volumeBytes, end, rows };
  assert.equal(filesOn(fs).load(1), { ...loaded, isSealed: false, source: 'index' });
  filesOn(fs).reopen(1, volumeBytes);
  assert.is(fs.stat(indexPath(1)), null);
  assert.equal(filesOn(fs).load(1), {
    ...loaded,
    isSealed: true,
    source: 'scan',
    repair: {
      kind: 'crash',
      path: '/d/volumes/00000001.index',
      what: 'it was rebuilt by a scan of its volume',
    },
  });
});

test('one bit flipped in any sector of an index leads to a scan', () => {
  const { fs, fragments } = indexed(true);
  for (let at = 3; at < fs.bytesOf(indexPath(1)).length; at += 512) {
    const state = fs.clone();
    state.flipBit(indexPath(1), at > 4_096 ? 4_100 : at, 2);
    const loaded = filesOn(state).load(1);
    assert.is(loaded.source, 'scan');
    assert.equal(loaded.rows, listOf(fragments));
  }
});

test('an index that is stale, of another volume or device is not trusted', () => {
  const { fs, fragments, end } = indexed(false);
  const later = fill(fs, 1, [50], { position: end, blob: 9 });
  const loaded = filesOn(fs).load(1);
  assert.is(loaded.source, 'scan', 'a fragment lies where the index ends');
  assert.equal(loaded.rows, listOf([...fragments, ...later]));

  const other = indexed(true).fs;
  filesOn(other).create(2, volumeBytes);
  other.rename(indexPath(1), indexPath(2));
  assert.is(filesOn(other).load(2).source, 'scan', 'of another volume');

  const shorter = indexed(true);
  const handle = shorter.fs.open(volumePath(1), { access: 'read-write' });
  handle.truncate(shorter.end - 4_096);
  assert.is(filesOn(shorter.fs).load(1).source, 'scan', 'the file is shorter');
});

for (const [name, from, to, isSealed, isComplete, source] of [
  ['that is empty', 0, 0, false, true, 'scan'],
  ['that is empty and sealed', 0, 0, true, true, 'scan'],
  ['of 0.5.0 that is empty', 0, 0, false, false, 'scan'],
  ['of 0.5.0 with only the last write', 2, 3, false, false, 'scan'],
  ['of 0.5.0 without a deleted last fragment', 0, 2, false, false, 'index'],
  ['of 0.5.0 that is sealed, without a deleted first fragment', 1, 3, true, false, 'index'],
  ['without a deleted first fragment', 1, 3, false, true, 'index'],
] as const) {
  test(`a used volume with an index ${name} is loaded by ${source}`, () => {
    const { fs, fragments, end } = indexed(isSealed);
    const rows = listOf(fragments.slice(from, to));
    const index = { clusterId, deviceId, volume: 1, end, isSealed, isComplete, rows };
    fs.unlink(indexPath(1));
    writeSmallFile(fs, indexPath(1), encodeVolumeIndex(kernel, index));
    const loaded = filesOn(fs).load(1);
    assert.is(loaded.source, source);
    assert.equal(loaded.rows, source === 'scan' ? listOf(fragments) : rows);
  });
}

test('a damaged header of the volume costs no fragment; a foreign one is refused', () => {
  const { fs, fragments } = filled();
  fs.flipBit(volumePath(1), 20, 0);
  assert.equal(filesOn(fs).load(1).rows, listOf(fragments));
  const foreign = { clusterId: new Uint8Array(16), deviceId, number: 1, volumeBytes };
  fs.overwrite(volumePath(1), encodeVolumeHeader(kernel, foreign), 0);
  assert.is(
    codeThrown(() => filesOn(fs).load(1)),
    'THEMIS_FOLDER_FOREIGN',
  );
});

test('a file that is unlinked gives its space back although it is open', () => {
  const { fs } = filled();
  const reader = fs.open(volumePath(1), { access: 'read' });
  const { freeBytes } = fs.space('/d');
  filesOn(fs).free(1);
  assert.ok(fs.space('/d').freeBytes >= freeBytes + volumeBytes);
  reader.close();
});

test('a crash in a life of a file never lets old fragments pass for new ones', () => {
  const fs = makeDevice();
  const random = seededRandom(1).stream('crash');
  let states = 0;
  const check = (state: MemoryFileSystem): void => {
    const files = filesOn(state);
    for (const number of files.list().volumes) {
      const { rows, fileBytes } = files.load(number);
      assert.ok([0, volumeBytes].includes(fileBytes), 'whole, or being freed');
      if (number === 2) assert.is(rows.length, 0);
    }
    states++;
  };
  const onCall = ({ operation }: FileCall): void => {
    if (!crashPointOperations.includes(operation)) return;
    for (const choice of ['keep-all', 'drop-unsynced', { random }, { random }] as const) {
      check(fs.crash(choice));
    }
  };
  const faulty = new FaultyFileSystem(fs, { onCall });
  filesOn(faulty).create(1, volumeBytes);
  fill(faulty, 1, sizes);
  filesOn(faulty).free(1);
  filesOn(faulty).create(2, volumeBytes);
  assert.ok(states > 50);
  assert.equal(filesOn(fs.crash('drop-unsynced')).list(), { volumes: [2], isBare: false });
});

test.run();
