/** Sync modes open files as they promise, and fall back to one that promises the same. */
import { writeFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { OpenOptions } from '../../../src/runtime/io/files/file-system.ts';
import { nodeFileSystem } from '../../../src/runtime/io/index.ts';
import { openSynced, type SyncMode } from '../../../src/storage/wal/sync-mode.ts';
import { FaultyFileSystem, type MemoryFileSystem } from '../../doubles/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { dir, folder } from './log-fixture.ts';

const path = `${dir}/file`;
const modes: readonly SyncMode[] = ['direct', 'dsync', 'fdatasync', 'buffered'];

function withFile(): MemoryFileSystem {
  const fs = folder();
  fs.open(path, { access: 'read-write', create: true }).close();
  return fs;
}

test('each mode opens with the flag that it names', () => {
  const seen: (OpenOptions['sync'] | undefined)[] = [];
  const fs = withFile();
  const watched = Object.assign(Object.create(fs), {
    open: (name: string, options: OpenOptions) => {
      seen.push(options.sync);
      return fs.open(name, options);
    },
  });
  for (const mode of modes) {
    const file = openSynced(watched, path, mode);
    assert.is(file.mode, mode);
    file.handle.close();
  }
  assert.equal(seen, ['direct', 'dsync', undefined, undefined]);
});

test('EINVAL leads to fdatasync, any other error is thrown', () => {
  for (const mode of ['direct', 'dsync'] as const) {
    const faulty = new FaultyFileSystem(withFile());
    faulty.inject({ operation: 'open', error: 'EINVAL' });
    assert.is(openSynced(faulty, path, mode).mode, 'fdatasync');
    faulty.inject({ operation: 'open', error: 'EIO' });
    assert.throws(() => openSynced(faulty, path, mode), /EIO/);
  }
});

test('a file that opens with O_DIRECT and refuses to be written is written another way', () => {
  const fs = withFile();
  const content = new Uint8Array(8192).fill(5);
  const file = fs.open(path, { access: 'read-write' });
  file.write(content, 0, content.length, 0);
  file.close();
  const faulty = new FaultyFileSystem(fs);
  faulty.inject({ operation: 'write', error: 'EINVAL' });
  assert.is(openSynced(faulty, path, 'direct').mode, 'fdatasync');
  const closed = faulty.calls().filter(({ operation }) => operation === 'close');
  assert.is(closed.length, 1, 'the first descriptor is closed');
  assert.is(openSynced(fs, path, 'direct').mode, 'direct');
  assert.equal(fs.bytesOf(path), content);
});

test('on macOS, where O_DSYNC is not durable, the log syncs by fdatasync', () => {
  const file = `${temporaryFolder()}/segment`;
  writeFileSync(file, new Uint8Array(4_096));
  const { platform } = process;
  Object.defineProperty(process, 'platform', { value: 'darwin' });
  try {
    for (const wanted of ['direct', 'dsync'] as const) {
      const { handle, mode } = openSynced(nodeFileSystem(), file, wanted);
      handle.close();
      assert.is(mode, 'fdatasync', wanted);
    }
  } finally {
    Object.defineProperty(process, 'platform', { value: platform });
  }
});

test.run();
