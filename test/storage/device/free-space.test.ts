/** Free space on a file system that counts late, as btrfs does. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB, MiB } from '../../../src/runtime/base/index.ts';
import type { FileSystem } from '../../../src/runtime/io/index.ts';
import { FreeSpace } from '../../../src/storage/device/free-space.ts';
import { MemoryFileSystem } from '../../doubles/index.ts';

const totalBytes = 100 * MiB;
const reserveBytes = 5 * MiB;

/** Counts what `write` takes when a folder is synced that a file was moved out of. */
class LateFileSystem {
  readonly files: FileSystem;
  commits = 0;
  #freeBytes = totalBytes;
  #countedBytes = totalBytes;

  constructor() {
    const inner = new MemoryFileSystem();
    for (const path of ['/d', '/d/volumes']) inner.makeDirectory(path);
    let movedFrom = '';
    const { rename, syncDirectory } = inner;
    this.files = Object.assign(inner, {
      rename: (from: string, to: string) => {
        rename.call(inner, from, to);
        movedFrom = from.slice(0, from.lastIndexOf('/'));
      },
      syncDirectory: (path: string) => {
        syncDirectory.call(inner, path);
        if (path !== movedFrom) return;
        this.#countedBytes = this.#freeBytes;
        this.commits++;
      },
      space: () => ({
        freeBytes: this.#countedBytes,
        totalBytes,
        copiesOnWrite: true,
        fileSystemId: 'late',
      }),
    });
  }

  get freeBytes(): number {
    return this.#freeBytes;
  }

  write(bytes: number): void {
    this.#freeBytes -= bytes;
  }
}

test('the reserve stays free, whatever was not counted yet', () => {
  const late = new LateFileSystem();
  const space = new FreeSpace(late.files);
  // Five others write as much.
  while (space.takes('/d', 256 * KiB)) late.write(6 * 256 * KiB);
  assert.ok(late.freeBytes > reserveBytes - 6 * 256 * KiB, `${late.freeBytes} are free`);
  assert.ok(late.freeBytes < reserveBytes + 256 * KiB, `${late.freeBytes} are free`);
  assert.equal(late.files.list('/d'), ['volumes']);
  assert.equal(late.files.list('/d/volumes'), []);
});

test('nothing is asked for while there is space', () => {
  const late = new LateFileSystem();
  const space = new FreeSpace(late.files);
  for (let i = 0; i < 20; i++) assert.ok(space.takes('/d', 256 * KiB));
  assert.is(late.commits, 0);
});

test('what was freed is room at once', () => {
  const late = new LateFileSystem();
  const space = new FreeSpace(late.files);
  late.write(totalBytes);
  assert.not(space.takes('/d', 10 * MiB));
  late.write(-totalBytes / 2);
  assert.equal(space.room('/d'), { freeBytes: 0, hasRoom: false });
  assert.equal(space.roomAfterFree('/d'), { freeBytes: totalBytes / 2, hasRoom: true });
});

test.run();
