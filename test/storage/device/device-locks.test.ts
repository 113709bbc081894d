/** Locks of devices: which folders are locked, what a refusal says, and that none is kept. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must, ThemisError } from '../../../src/runtime/base/index.ts';
import { DeviceLocks, type LockFolder } from '../../../src/storage/device/device-locks.ts';
import { directory, FolderLocks } from './device-fixture.ts';

const locksOver = (lockFolder: LockFolder) => new DeviceLocks({ lockFolder, directory });

test('what lies inside the data folder needs no lock of its own', async () => {
  const { taken, lock } = new FolderLocks();
  const locks = locksOver(lock);
  assert.is(await locks.take(0, '/data/device-0'), null);
  assert.is(await locks.take(1, '/data-copy/device-0'), null);
  assert.equal([...taken], ['/data-copy/device-0']);
  await locks.close();
  assert.is(taken.size, 0);
});

test('a refusal says which device, who has it, and what to do', async () => {
  const { lock } = new FolderLocks();
  const [first, second] = [locksOver(lock), locksOver(lock)];
  assert.is(await first.take(0, '/dev/a'), null);
  const refusal = must(await second.take(0, '/dev/a'), 'it is refused');
  assert.is(refusal.code, 'LEVEL_LOCKED');
  assert.match(refusal.message, 'The device /dev/a is in use, by another process or by another');
  assert.match(refusal.message, 'Close it there first');
  await first.release(0);
  assert.is(await second.take(0, '/dev/a'), null);
  await first.release(0);
  assert.is((await first.probe('/dev/a'))?.code, 'LEVEL_LOCKED', 'a second release is of nothing');
});

test('a probe keeps nothing', async () => {
  const { taken, lock } = new FolderLocks();
  assert.is(await locksOver(lock).probe('/dev/a'), null);
  assert.is(taken.size, 0);
});

test('what was taken early is a device from then on, or is given back at the end', async () => {
  const { taken, lock } = new FolderLocks();
  const locks = locksOver(lock);
  await locks.takeEarly(['/dev/a', '/dev/b']);
  locks.adopt(7, '/dev/a');
  locks.adopt(8, '/dev/none');
  await locks.release(7);
  assert.equal([...taken], ['/dev/b']);
  await locks.close();
  assert.is(taken.size, 0);
});

test('when one of them is taken elsewhere, closing gives the others back', async () => {
  const { taken, lock } = new FolderLocks();
  await lock('/dev/b');
  const locks = locksOver(lock);
  let code: string | undefined;
  try {
    await locks.takeEarly(['/dev/a', '/dev/b', '/dev/c']);
  } catch (error) {
    code = error instanceof ThemisError ? error.code : String(error);
  }
  assert.is(code, 'LEVEL_LOCKED');
  await locks.close();
  assert.equal([...taken], ['/dev/b']);
});

test('a folder that cannot be locked is used without; another error is thrown', async () => {
  const failing = (error: Error): DeviceLocks => locksOver(() => Promise.reject(error));
  const unlockable = failing(new ThemisError('THEMIS_IO', 'a file system without locks'));
  assert.is(await unlockable.take(0, '/dev/a'), null);
  await unlockable.close();
  try {
    await failing(new RangeError('a defect')).take(0, '/dev/a');
    assert.unreachable();
  } catch (error) {
    assert.instance(error, RangeError);
  }
});

test('closing waits for a take that is under way, and refuses later ones', async () => {
  const { taken, lock } = new FolderLocks();
  let go: () => void = () => assert.unreachable();
  const held = new Promise<void>((resolve) => {
    go = resolve;
  });
  const locks = locksOver(async (path) => {
    await held;
    return lock(path);
  });
  const take = locks.take(0, '/dev/a');
  const close = locks.close();
  assert.is((await locks.take(1, '/dev/b'))?.code, 'THEMIS_CLOSED');
  go();
  await close;
  assert.is(await take, null);
  assert.is(taken.size, 0);
});

test.run();
