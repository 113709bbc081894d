/** The adapter for Windows, over the simulated rules of Windows. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../../src/runtime/base/index.ts';
import { windowsFiles } from '../../../../src/runtime/io/files/windows-files.ts';
import { type FileSystem, withFile, writeSmallFile } from '../../../../src/runtime/io/index.ts';
import { MemoryFileSystem, WindowsFileSystem } from '../../../doubles/index.ts';

const bytes = Buffer.from('contents');
const read = { access: 'read' } as const;

function newDisk() {
  const memory = new MemoryFileSystem();
  for (const folder of ['/d', '/empty']) memory.makeDirectory(folder);
  for (const path of ['/d/a', '/b']) writeSmallFile(memory, path, bytes);
  return { memory, windows: new WindowsFileSystem(memory) };
}

type Case = (files: FileSystem, windows: WindowsFileSystem) => void;

/** Each works on POSIX. The code is that of Windows without the adapter. */
const cases: Record<string, readonly [code: string, Case]> = {
  'a sync through a handle that only reads': [
    'EPERM',
    (files) => withFile(files, '/b', read, (file) => file.sync()),
  ],
  'a new file with the name of a deleted one that is open': [
    'EPERM',
    (files) => {
      const reader = files.open('/d/a', read);
      files.unlink('/d/a');
      assert.is(files.stat('/d/a'), null);
      assert.equal(files.list('/d'), []);
      writeSmallFile(files, '/d/a', bytes.subarray(1));
      assert.is(reader.size(), bytes.length);
    },
  ],
  'the removal of a folder with an open file': [
    'ENOTEMPTY',
    (files) => {
      files.open('/d/a', read);
      files.removeTree('/d');
      assert.equal(files.list('/'), ['b', 'empty']);
    },
  ],
  'a rename over an empty folder': ['EPERM', (files) => files.rename('/d', '/empty')],
  'a rename over a file that a scanner reads': [
    'EPERM',
    (files, windows) => {
      windows.keepOpen('/b', 1_000, true);
      files.rename('/d/a', '/b');
    },
  ],
  'a rename of a folder in which a scanner reads': [
    'EPERM',
    (files, windows) => {
      windows.keepOpen('/d/a', 1_000, true);
      files.rename('/d', '/e');
    },
  ],
  'the deletion of a file that a scanner does not share': [
    'EBUSY',
    (files, windows) => {
      windows.keepOpen('/b', 1_000, false);
      files.unlink('/b');
    },
  ],
};

for (const [name, [code, run]] of Object.entries(cases)) {
  test(`${name} needs the adapter`, () => {
    const [raw, { windows }] = [newDisk().windows, newDisk()];
    assert.throws(
      () => run(raw, raw),
      (error: unknown) => codeOf(error) === code,
    );
    run(windows.adapted(), windows);
  });
}

test('a file that stays held fails the call, and keeps its name', () => {
  const { windows, memory } = newDisk();
  windows.keepOpen('/b', 2_000, false);
  assert.throws(() => windows.adapted().unlink('/b'), /EBUSY/);
  assert.equal(memory.paths(), ['/b', '/d/a']);
});

test('a deletion that a kill has cut off ends with the next listing', () => {
  const { windows, memory } = newDisk();
  windows.open('/d/a', read);
  windows.adapted().unlink('/d/a');
  const left = memory.clone();
  assert.is(left.list('/d').length, 1);
  assert.equal(new WindowsFileSystem(left).adapted().list('/d'), []);
  assert.equal(left.paths(), ['/b']);
});

test('unlink hides no folder', () => {
  const files = newDisk().windows.adapted();
  assert.throws(() => files.unlink('/d'), /EISDIR/);
  assert.equal(files.list('/d'), ['a']);
});

test('a file becomes sparse before a truncation extends it', () => {
  const { windows } = newDisk();
  const lengths: unknown[] = [];
  const files = windowsFiles(windows, (path) => lengths.push(windows.stat(path)?.bytes));
  withFile(files, '/b', { access: 'read-write' }, (file) => {
    for (const length of [2, 4_096]) file.truncate(length);
  });
  assert.equal(lengths, [2]);
});

test.run();
