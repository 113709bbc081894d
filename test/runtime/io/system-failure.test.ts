/** Errors of system calls get the code that says what can be done about them. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type ErrorCode, isThemisError, ThemisError } from '../../../src/runtime/base/index.ts';
import { isTransient, SystemError, systemFailure } from '../../../src/runtime/io/index.ts';
import type { SystemErrorCode } from '../../../src/runtime/io/system-error.ts';

test('no space, no descriptors or memory, and a broken disk are told apart', () => {
  const expected: readonly (readonly [SystemErrorCode, ErrorCode, RegExp])[] = [
    ['ENOSPC', 'THEMIS_DISK_FULL', /free space/],
    ['EDQUOT', 'THEMIS_DISK_FULL', /free space/],
    ['EMFILE', 'THEMIS_RESOURCES_EXHAUSTED', /ulimit -n/],
    ['ENFILE', 'THEMIS_RESOURCES_EXHAUSTED', /ulimit -n/],
    ['ENOMEM', 'THEMIS_RESOURCES_EXHAUSTED', /memory/],
    ['EAGAIN', 'THEMIS_RESOURCES_EXHAUSTED', /try again/],
    ['EINTR', 'THEMIS_RESOURCES_EXHAUSTED', /try again/],
    ['EIO', 'THEMIS_IO', /check the disk/],
    ['EROFS', 'THEMIS_IO', /check the disk/],
    ['ESTALE', 'THEMIS_IO', /check the disk/],
  ];
  for (const [code, typed, advice] of expected) {
    const cause = new SystemError(code, 'write', '/data/superblock');
    const failure = systemFailure('Opening /data', cause);
    assert.ok(isThemisError(failure, typed), code);
    assert.is(failure.cause, cause);
    assert.match(failure.message, /^Opening \/data failed /);
    assert.match(failure.message, advice);
    assert.is(isTransient(failure), typed !== 'THEMIS_IO');
  }
});

test('typed errors and defects stay what they are', () => {
  const typed = new ThemisError('THEMIS_CLOSED', 'It is closed; open it again.');
  const defect = Object.assign(new TypeError('bad'), { code: 'ERR_INVALID_ARG_TYPE' });
  for (const error of [typed, defect, new RangeError('bad')]) {
    assert.is(systemFailure('Opening', error), error);
    assert.not(isTransient(error));
  }
});

test('a denied access is not blamed on the disk', () => {
  const denied = Object.assign(new Error('permission denied'), { code: 'EACCES' });
  assert.match(`${systemFailure('Opening /data', denied)}`, 'check the owner and permissions');
});

test.run();
