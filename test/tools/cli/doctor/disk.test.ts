/** What is said of a disk. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { FileSystem } from '../../../../src/runtime/io/index.ts';
import {
  fileSystemFinding,
  mountedKind,
  spaceFinding,
  syncFinding,
} from '../../../../src/tools/cli/doctor/disk.ts';
import { MemoryFileSystem } from '../../../doubles/index.ts';

const mounts = [
  'overlay / overlay rw 0 0',
  'proc /proc proc rw 0 0',
  '/dev/sda /data ext4 rw 0 0',
  'tmpfs /data/cache tmpfs rw 0 0',
  '/dev/sdb /with\\040space xfs rw 0 0',
  'server:/x /net nfs4 rw 0 0',
  'tmpfs /data tmpfs rw 0 0',
].join('\n');

function machineWithMounts(): FileSystem {
  const files = new MemoryFileSystem();
  files.makeDirectory('/proc');
  files.makeDirectory('/proc/self');
  const table = files.open('/proc/self/mounts', { access: 'read-write', create: true });
  table.write(Buffer.from(mounts), 0, mounts.length, 0);
  table.close();
  return files;
}

test('the innermost and latest mount decides', () => {
  const files = machineWithMounts();
  const cases: [string, string][] = [
    ['/home/x', 'overlay'],
    ['/data/cache/y', 'tmpfs'],
    ['/datax', 'overlay'],
    ['/with space/y', 'xfs'],
    ['/data', 'tmpfs'],
  ];
  for (const [path, kind] of cases) assert.is(mountedKind(files, path), kind, path);
  assert.is(mountedKind(new MemoryFileSystem(), '/x'), null, 'not Linux');
});

test('memory and networks are warned of', () => {
  const files = machineWithMounts();
  assert.is(fileSystemFinding(files, '/home').verdict, 'OK');
  assert.is(fileSystemFinding(files, '/data/cache').verdict, 'WARN');
  assert.is(fileSystemFinding(files, '/net/store').verdict, 'WARN');
});

test('little space is warned of, less is a failure', () => {
  const verdict = (mebibytes: number): string =>
    spaceFinding(new MemoryFileSystem({ capacityBytes: mebibytes * 2 ** 20 }), '/').verdict;
  assert.is(verdict(100), 'FAIL');
  assert.is(verdict(1024), 'WARN');
  assert.is(verdict(4096), 'OK');
});

test('syncs that are slow, or too fast to be true, are warned of', () => {
  const verdict = (p50Ms: number): string =>
    syncFinding({ mode: 'direct', p50Ms, p99Ms: p50Ms }).verdict;
  assert.is(verdict(0.5), 'OK');
  assert.is(verdict(50), 'WARN');
  assert.is(verdict(0.001), 'WARN');
  assert.is(syncFinding({ mode: 'direct', problem: 'EINVAL' }).verdict, 'OK', 'there are others');
  assert.is(syncFinding({ mode: 'fdatasync', problem: 'EROFS' }).verdict, 'FAIL');
});

test.run();
