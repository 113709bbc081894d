/** The answers of the system to a lock; test/store/core/backend/folder-lock covers the locks. */
import { constants } from 'node:os';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { lockFile } from '../../../../src/runtime/io/files/file-lock.js';
import { temporaryFolder } from '../../../fixtures/temporary-folder.js';

test('only a lock of another holder means that the file is in use', () => {
  if (process.platform === 'darwin') return;
  const folder = temporaryFolder();
  const answer = (name: keyof typeof constants.errno) =>
    lockFile(join(folder, 'LOCK'), () => -constants.errno[name]);
  assert.is(answer('EAGAIN').kind, 'in-use');
  assert.is(answer('EINVAL').kind, 'unsupported', 'a kernel without this call');
  assert.equal(answer('ENOLCK'), { kind: 'refused', code: 'ENOLCK' });
  assert.is(lockFile(join(folder, 'LOCK'), null).kind, 'unsupported', 'no addon');
});

test.run();
