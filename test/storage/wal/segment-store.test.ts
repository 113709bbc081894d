/** The files of the log: spares are zero before use, segments have no holes, the ballast yields. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { GiB, isThemisError, KiB, MiB } from '../../../src/runtime/base/index.ts';
import type { Space } from '../../../src/runtime/io/index.ts';
import { logDirectory, releaseReserve } from '../../../src/storage/wal/reserve.ts';
import { segmentDataOffset } from '../../../src/storage/wal/segment.ts';
import { SegmentStore } from '../../../src/storage/wal/segment-store.ts';
import { spaceLevels } from '../../../src/storage/wal/space-plan.ts';
import { FaultyFileSystem, MemoryFileSystem } from '../../doubles/index.ts';
import { dir, folder, identity, kernel, segmentBytes } from './log-fixture.ts';

function storeOf(fs: MemoryFileSystem, spareSegments = 1, ballastBytes = 0): SegmentStore {
  const options = { fileSystem: fs, directory: dir, kernel, segmentBytes };
  return new SegmentStore({ ...options, spareSegments, ballastBytes });
}

function headerOf(sequence: number) {
  return { identity, sequence, syncedPosition: 0, chain: 0, segmentBytes, batchNumber: 1 };
}

function isZeroBehindHeader(bytes: Uint8Array): boolean {
  return bytes.length === segmentBytes && bytes.subarray(segmentDataOffset).every((b) => b === 0);
}

test('prepare makes the spares wanted and the ballast, then has nothing to do', () => {
  const fs = folder();
  const store = storeOf(fs, 3, 40_000);
  let steps = 1;
  while (store.prepare()) steps++;
  assert.is(store.spares(), 3);
  assert.is(store.ballast, 'kept');
  assert.is(steps, 4);
  assert.not(store.prepare());
  assert.is(fs.stat(`${logDirectory(dir)}/ballast`)?.bytes, 40_000);
  assert.is(store.bytesInUse(), 3 * segmentBytes + 40_960);
  assert.is(storeOf(fs, 3, 40_000).ballast, 'kept');
});

test('a recycled segment is zero again before it is used', () => {
  const fs = folder();
  const store = storeOf(fs);
  store.take(headerOf(1));
  fs.overwrite(store.path(1), new Uint8Array(segmentBytes).fill(7), 0);
  store.retire(1);
  assert.equal(store.sequences(), []);
  assert.is(store.spares(), 0, 'old content is no spare');
  const files = fs.list(logDirectory(dir)).length;
  while (store.prepare());
  assert.is(fs.list(logDirectory(dir)).length, files, 'the file was recycled');
  store.take(headerOf(2));
  assert.ok(isZeroBehindHeader(fs.bytesOf(store.path(2))));
});

test('a taken segment is complete and durable under its name', () => {
  const fs = folder();
  storeOf(fs).take(headerOf(1));
  const state = fs.crash('drop-unsynced');
  assert.equal(storeOf(state).sequences(), [1]);
  assert.ok(isZeroBehindHeader(state.bytesOf(storeOf(state).path(1))));
});

test('a power cut anywhere in preparing, taking and retiring leaves only whole segments', () => {
  const fs = folder();
  let states = 0;
  const check = (): void => {
    for (const choice of ['keep-all', 'drop-unsynced'] as const) {
      const state = fs.crash(choice);
      const store = storeOf(state);
      const sequences = store.sequences();
      for (const [i, sequence] of sequences.entries()) {
        assert.is(sequence, (sequences[0] ?? 0) + i);
        assert.is(state.stat(store.path(sequence))?.bytes, segmentBytes);
      }
      while (store.prepare());
      store.take(headerOf(99));
      assert.ok(isZeroBehindHeader(state.bytesOf(store.path(99))));
      states++;
    }
  };
  const faulty = new FaultyFileSystem(fs, { onCall: check });
  const options = { fileSystem: faulty, directory: dir, kernel, segmentBytes };
  const store = new SegmentStore({ ...options, spareSegments: 1, ballastBytes: 0 });
  for (let sequence = 1; sequence <= 3; sequence++) {
    store.take(headerOf(sequence));
    fs.overwrite(store.path(sequence), new Uint8Array(8192).fill(7), segmentDataOffset);
  }
  store.retire(1);
  store.retire(2);
  while (store.prepare());
  store.take(headerOf(4));
  assert.ok(states > 100);
});

test('a retired segment is durably gone before the next one goes or is filled', () => {
  for (const spareSegments of [0, 1]) {
    const fs = folder();
    const store = storeOf(fs, spareSegments);
    for (const sequence of [1, 2]) store.take(headerOf(sequence));
    store.retire(1);
    assert.equal(storeOf(fs.crash('drop-unsynced')).sequences(), [2]);
  }
});

test('segments beyond the spares wanted are removed', () => {
  const fs = folder();
  const store = storeOf(fs, 1);
  for (const sequence of [1, 2, 3]) store.take(headerOf(sequence));
  for (const sequence of [1, 2]) store.retire(sequence);
  assert.is(store.bytesInUse(), 2 * segmentBytes);
});

test('a full disk gives the ballast back, and preparing goes on where it stopped', () => {
  const fs = folder(3 * segmentBytes);
  const store = storeOf(fs, 1, segmentBytes / 2);
  while (store.prepare());
  assert.is(store.ballast, 'kept');
  store.take(headerOf(1));
  store.take(headerOf(2));
  const full = (): string => {
    try {
      store.take(headerOf(3));
    } catch (error) {
      return isThemisError(error) ? error.code : String(error);
    }
    return 'taken';
  };
  // The third segment has no room beside the ballast; giving it up makes some.
  assert.is(full(), 'THEMIS_DISK_FULL');
  assert.is(store.ballast, 'released');
  assert.is(full(), 'taken');
  assert.equal(store.sequences(), [1, 2, 3]);
});

test('on a full disk the ballast is what is left, and an open gets it back', () => {
  const fs = folder(2 * segmentBytes);
  const store = storeOf(fs, 0, segmentBytes);
  store.take(headerOf(1));
  const other = fs.open(`${dir}/other`, { access: 'read-write', create: true });
  other.truncate(fs.space(dir).freeBytes - 3 * 4096);
  store.keepBallast();
  assert.is(fs.space(dir).freeBytes, 0);
  releaseReserve(fs, dir);
  assert.is(fs.space(dir).freeBytes, 3 * 4096);
});

test('on a disk that others fill, half of the reserve is for segments, half for an open', () => {
  const fs = folder(256 * segmentBytes);
  const reserveBytes = 4 * segmentBytes;
  const options = { fileSystem: fs, directory: dir, kernel, segmentBytes, spareSegments: 0 };
  const store = new SegmentStore({ ...options, ballastBytes: reserveBytes, reserveBytes });
  const other = fs.open(`${dir}/other`, { access: 'read-write', create: true });
  other.truncate(fs.space(dir).freeBytes);
  store.makeRoom();
  assert.is(fs.space(dir).freeBytes, 0);
  for (const sequence of [1, 2]) store.take(headerOf(sequence));
  assert.throws(() => store.take(headerOf(3)));
  releaseReserve(fs, dir);
  assert.is(fs.space(dir).freeBytes, reserveBytes / 2);
});

test('a log stays exhausted when another program takes what it has freed', () => {
  const fs = folder(256 * segmentBytes + 4 * MiB);
  const reserveBytes = 4 * segmentBytes;
  const options = { fileSystem: fs, directory: dir, kernel, segmentBytes, spareSegments: 0 };
  const sizes = { ballastBytes: reserveBytes, reserveBytes, keptShare: 1 / 4 };
  const store = new SegmentStore({ ...options, ...sizes });
  const other = fs.open(`${dir}/other`, { access: 'read-write', create: true });
  const full = fs.space(dir).freeBytes;
  other.truncate(full);
  for (const sequence of [1, 2, 3]) store.take(headerOf(sequence));
  assert.throws(() => store.take(headerOf(4)));
  const states = [full, full - 256 * KiB, full].map((bytes) => {
    other.truncate(bytes);
    return store.reclaimSpace().level === spaceLevels.electionsOnly;
  });
  assert.equal(states, [true, false, true]);
});

test('measuring releases nothing; reclaiming releases the pools that the plan names', () => {
  const fs = folder(64 * MiB);
  const store = storeOf(fs, 1, segmentBytes);
  while (store.prepare());
  fs.open(`${dir}/other`, { access: 'read-write', create: true }).truncate(fs.space(dir).freeBytes);
  const held = () => [store.spares(), store.ballast, store.plan.level > spaceLevels.ok];
  assert.equal(store.measureSpace().release, ['history', 'spares', 'ballast']);
  assert.equal(held(), [1, 'kept', false]);
  store.reclaimSpace();
  assert.equal(held(), [0, 'released', true]);
});

function largeStore(fs: MemoryFileSystem, reserveBytes: number): SegmentStore {
  const options = { fileSystem: fs, directory: dir, kernel, segmentBytes: 4 * MiB };
  return new SegmentStore({ ...options, spareSegments: 0, reserveBytes });
}

test('a long batch takes no more of the reserve than it needs', () => {
  const fs = folder(64 * MiB);
  const store = largeStore(fs, 4 * MiB);
  fs.open(`${dir}/other`, { access: 'read-write', create: true }).truncate(fs.space(dir).freeBytes);
  store.begin(headerOf(1), MiB);
  assert.is(fs.stat(store.path(1))?.bytes, MiB + 256 * KiB);
});

test('space is scarce while the copy of a journal may not fit', () => {
  const fs = folder(64 * MiB);
  const store = largeStore(fs, 0);
  const other = fs.open(`${dir}/other`, { access: 'read-write', create: true });
  const full = fs.space(dir).freeBytes;
  const states = [MiB, 2 * MiB].map((freeBytes) => {
    other.truncate(full - freeBytes);
    return store.reclaimSpace().level >= spaceLevels.scarce;
  });
  assert.equal(states, [true, false]);
});

/** A quota: less can be written than the file system reports as free. */
class LimitedFileSystem extends MemoryFileSystem {
  override space(path: string): Space {
    const { freeBytes, totalBytes, ...rest } = super.space(path);
    return { ...rest, freeBytes: freeBytes + GiB, totalBytes: totalBytes + GiB };
  }
}

test('below a quota only deletes are accepted until the ballast can be made', () => {
  const quotaBytes = 40 * MiB;
  const fs = new LimitedFileSystem({ capacityBytes: quotaBytes });
  fs.makeDirectory(dir);
  const store = storeOf(fs, 1, segmentBytes);
  store.take(headerOf(1));
  assert.ok(store.reclaimSpace().leftBytes > quotaBytes, 'nothing shows that there is a quota');
  const other = fs.open(`${dir}/other`, { access: 'read-write', create: true });
  other.truncate(quotaBytes - 2 * segmentBytes);
  const isRefused = (work: () => unknown): boolean => {
    try {
      work();
      return false;
    } catch (error) {
      return isThemisError(error, 'THEMIS_DISK_FULL');
    }
  };
  for (let sequence = 2; !isRefused(() => store.take(headerOf(sequence))); sequence++);
  assert.is(store.reclaimSpace().leftBytes, 0);
  for (let look = 0; look < 20; look++) assert.ok(isRefused(() => store.prepare()));
  other.truncate(0);
  let looks = 0;
  while (isRefused(() => store.prepare())) assert.ok(++looks < 64, 'space is found');
  assert.is(store.ballast, 'kept');
  assert.ok(store.reclaimSpace().leftBytes > 0);
  store.makeRoom();
  assert.is(store.ballast, 'released');
  assert.is(store.reclaimSpace().leftBytes, 0);
});

test.run();
