/** The answers of the system to a lock; test/store/core/folder/folder-lock covers the locks. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { constants } from 'node:os';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { lockFile } from '../../../../src/runtime/io/files/file-lock.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { testIf, testUnix } from '../../../runner/skip.ts';

const testAddonLock = testIf(process.platform !== 'darwin', 'another system than macOS');

testAddonLock('only a lock of another holder means that the file is in use', () => {
  const folder = temporaryFolder();
  const answer = (name: keyof typeof constants.errno) =>
    lockFile(join(folder, 'LOCK'), () => -constants.errno[name]);
  assert.is(answer('EAGAIN').kind, 'in-use');
  assert.is(answer('EINVAL').kind, 'unsupported', 'a kernel without this call');
  assert.equal(answer('ENOLCK'), { kind: 'refused', code: 'ENOLCK' });
  assert.is(lockFile(join(folder, 'LOCK'), null).kind, 'unsupported', 'no addon');
});

/** Locks as on a macOS whose open(2) fails with this error. */
function lockOnMacos(name: keyof typeof constants.errno, code: string) {
  const [{ openSync }, { platform }] = [fs, process];
  Object.defineProperty(process, 'platform', { value: 'darwin' });
  fs.openSync = () => {
    throw Object.assign(new Error(name), { code, errno: -constants.errno[name] });
  };
  syncBuiltinESMExports();
  try {
    return lockFile('LOCK', null);
  } finally {
    Object.defineProperty(process, 'platform', { value: platform });
    fs.openSync = openSync;
    syncBuiltinESMExports();
  }
}

testUnix('on macOS, a file system without locks is reported as on Linux', () => {
  for (const name of ['ENOTSUP', 'EOPNOTSUPP', 'ENOLCK'] as const) {
    assert.equal(lockOnMacos(name, 'UNKNOWN'), { kind: 'refused', code: 'ENOLCK' }, name);
  }
  assert.is(lockOnMacos('EAGAIN', 'EAGAIN').kind, 'in-use');
  assert.throws(() => lockOnMacos('EACCES', 'EACCES'), /EACCES/);
});

test.run();
