/** Descriptors that are kept serve the calls of their owner when the process has none left. */
import { devNull } from 'node:os';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type FileHandle,
  hasDescriptors,
  SystemError,
  withDescriptors,
} from '../../../../src/runtime/io/index.ts';
import { MemoryFileSystem } from '../../../doubles/index.ts';
import { hasCode } from '../../../fixtures/failures.ts';

const path = '/dev/file';

/** A process that may have so many files open. */
function withLimit(limit: number) {
  const fileSystem = new MemoryFileSystem();
  fileSystem.makeDirectory('/dev');
  for (const name of [devNull, path]) {
    fileSystem.open(name, { access: 'read-write', create: true }).close();
  }
  const open = fileSystem.open.bind(fileSystem);
  let used = 0;
  fileSystem.open = (name, options) => {
    if (used === limit) throw new SystemError('EMFILE', 'open', name);
    const handle = open(name, options);
    const close = handle.close.bind(handle);
    used++;
    handle.close = () => {
      used--;
      close();
    };
    return handle;
  };
  const takeAll = () => {
    const taken: FileHandle[] = [];
    while (used < limit) taken.push(fileSystem.open(path, { access: 'read' }));
    return taken;
  };
  return { fileSystem, takeAll };
}

test('calls go on while others have all descriptors', () => {
  const { fileSystem, takeAll } = withLimit(10);
  const kept = withDescriptors(fileSystem, 2);
  kept.list('/dev');
  takeAll();
  assert.throws(() => fileSystem.open(path, { access: 'read' }), is('EMFILE'));
  for (let round = 0; round < 5; round++) {
    const first = kept.open(path, { access: 'read' });
    const second = kept.open(path, { access: 'read' });
    assert.throws(() => kept.open(path, { access: 'read' }), is('EMFILE'));
    first.close();
    second.close();
  }
});

test('a look at the descriptors that are left takes none', () => {
  const { fileSystem, takeAll } = withLimit(10);
  assert.ok(hasDescriptors(fileSystem, 10));
  assert.not(hasDescriptors(fileSystem, 11));
  assert.is(takeAll().length, 10);
  assert.not(hasDescriptors(fileSystem, 1));
});

test('without a null device nothing is kept, and calls work', () => {
  const fileSystem = new MemoryFileSystem();
  assert.ok(hasDescriptors(fileSystem, 4));
  assert.equal(withDescriptors(fileSystem, 2).list('/'), []);
});

function is(code: string) {
  return hasCode(code);
}

test.run();
