/** Folders that change while the store is open. */
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, Deferred } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import type { FileSystem } from '../../../src/runtime/io/index.ts';
import type { DeviceThreads } from '../../../src/storage/device/index.ts';
import {
  append,
  disk,
  FolderLocks,
  inlineThreads,
  type Opened,
  openSet,
  readBack,
} from './device-fixture.ts';

const nameOf = (counter: number) => ({ blob: 2 ** 32 + counter, stripe: 0, number: 1 });
const bytes = 28_000;

async function running(fs: FileSystem): Promise<Opened> {
  const opened = await openSet(fs);
  await opened.set.startGeneration(0);
  for (const device of [0, 1]) await append(opened.set, device, nameOf(device), bytes);
  return opened;
}

const states = ({ set }: Opened): string[] =>
  set.devices.map(({ number, state }) => `${number} ${state}`);

test('the timer looks after the folders', async () => {
  const fs = disk();
  const opened = await running(fs);
  fs.removeTree('/dev/a');
  opened.clock.advance(limits.deviceWatchMs);
  await opened.set.idle();
  assert.equal(states(opened), ['0 failed', '1 healthy']);
  await opened.set.close();
});

test('a device that vanished and came back is rebuilt, with what it holds', async () => {
  const fs = disk();
  const opened = await running(fs);
  fs.rename('/dev/a', '/away');
  await opened.set.probe();
  assert.equal(states(opened), ['0 failed', '1 healthy']);
  assert.is(await append(opened.set, 0, nameOf(2), bytes), 'THEMIS_DEVICE_FAILED');
  fs.rename('/away', '/dev/a');
  await opened.set.probe();
  assert.equal(states(opened), ['0 rebuilding', '1 healthy']);
  assert.is(readBack(fs, opened.set, nameOf(0), bytes), 'right');
  assert.is(await append(opened.set, 0, nameOf(2), bytes), null);
  opened.set.endRebuild(0);
  assert.equal(states(opened), ['0 healthy', '1 healthy']);
  await opened.set.close();
});

test('an empty folder in its place is a drive that is not mounted, and stays empty', async () => {
  const fs = disk();
  const opened = await running(fs);
  fs.rename('/dev/a', '/drive');
  fs.makeDirectory('/dev/a');
  await opened.set.probe();
  await opened.set.probe();
  assert.equal(states(opened), ['0 failed', '1 healthy']);
  assert.match(opened.set.devices[0]?.why ?? '', 'its folder is empty; mount its drive');
  await opened.set.close();
  const again = await openSet(fs);
  await again.set.startGeneration(0);
  await again.set.probe();
  assert.equal(states(again), ['0 failed', '1 healthy']);
  assert.equal(fs.list('/dev/a'), []);
  fs.removeTree('/dev/a');
  fs.rename('/drive', '/dev/a');
  await again.set.probe();
  assert.equal(states(again), ['0 rebuilding', '1 healthy']);
  assert.is(readBack(fs, again.set, nameOf(0), bytes), 'right');
  await again.set.close();
});

test('an empty folder becomes another device when somebody says so', async () => {
  const fs = disk();
  const opened = await running(fs);
  fs.removeTree('/dev/a');
  await opened.set.probe();
  fs.makeDirectory('/dev/a');
  await opened.set.probe();
  assert.match(opened.set.devices[0]?.why ?? '', 'its folder is empty', 'the newest reason');
  await opened.set.replaceDevice(0, '/dev/a');
  assert.equal(states(opened), ['2 rebuilding', '1 healthy']);
  assert.is(readBack(fs, opened.set, nameOf(0), bytes), 'nowhere');
  assert.is(await append(opened.set, 2, nameOf(0), bytes), null);
  assert.is(await append(opened.set, 0, nameOf(5), bytes), 'THEMIS_DEVICE_FAILED', 'retired');
  await opened.set.close();
  const again = await openSet(fs);
  assert.equal(states(again), ['2 rebuilding', '1 healthy']);
  assert.is(readBack(fs, again.set, nameOf(0), bytes), 'right');
  await again.set.close();
});

test('two devices that changed places while open are both noticed', async () => {
  const fs = disk();
  const opened = await running(fs);
  fs.rename('/dev/a', '/x');
  fs.rename('/dev/b', '/dev/a');
  fs.rename('/x', '/dev/b');
  await opened.set.probe();
  assert.equal(states(opened), ['0 failed', '1 failed']);
  await opened.set.close();
  const again = await openSet(fs);
  assert.equal(states(again), ['1 rebuilding', '0 rebuilding'], 'known by their ids');
  for (const device of [0, 1]) assert.is(readBack(fs, again.set, nameOf(device), bytes), 'right');
  await again.set.close();
});

test('a device that was missing at the open, and comes back, is taken in', async () => {
  const fs = disk();
  await (await running(fs)).set.close();
  fs.rename('/dev/a', '/away');
  const opened = await openSet(fs);
  assert.equal(states(opened), ['0 failed', '1 healthy']);
  const { generation } = await opened.set.startGeneration(0);
  fs.rename('/away', '/dev/a');
  await opened.set.probe();
  assert.equal(states(opened), ['0 rebuilding', '1 healthy']);
  assert.is(readBack(fs, opened.set, nameOf(0), bytes), 'right');
  const name = { blob: generation * 2 ** 32, stripe: 0, number: 1 };
  assert.is(await append(opened.set, 0, name, bytes), null);
  await opened.set.close();
});

test('reads that fail degrade a device, many break it, a missing file is looked into', async () => {
  const fs = disk();
  const opened = await running(fs);
  opened.set.reportReadFailure(0, 'EMFILE', 'too many open files');
  opened.set.reportReadFailure(0, 'ENOENT', 'a volume that was freed meanwhile');
  await opened.set.idle();
  assert.equal(states(opened), ['0 healthy', '1 healthy']);
  opened.set.reportReadFailure(0, 'EIO', 'a bad spot');
  assert.equal(states(opened), ['0 degraded', '1 healthy']);
  opened.set.reportHealed(0);
  for (let i = 0; i < limits.deviceReadErrorsMax; i++) opened.set.reportReadFailure(0, 'EIO', 'x');
  assert.equal(states(opened), ['0 failed', '1 healthy']);
  fs.removeTree('/dev/b');
  opened.set.reportReadFailure(1, 'ENOENT', 'no such file');
  await opened.set.idle();
  assert.equal(states(opened), ['0 failed', '1 failed']);
  await opened.set.close();
});

test('a device that hangs refuses its queued writes, and returns when it answers', async () => {
  const fs = disk();
  const inline = inlineThreads(fs);
  let hang: Deferred | null = null;
  const threads: DeviceThreads = {
    async run(task, argument) {
      if (argument.setting.path === '/dev/a') await hang?.promise;
      return inline.run(task, argument);
    },
  };
  const opened = await openSet(fs, { threads });
  await opened.set.startGeneration(0);
  await append(opened.set, 0, nameOf(0), bytes);
  hang = new Deferred();
  const pass = async (ms: number): Promise<void> => {
    for (let at = 0; at < ms; at += limits.deviceWatchMs) {
      opened.clock.advance(limits.deviceWatchMs);
      await setImmediate();
    }
  };
  const running = append(opened.set, 0, nameOf(1), bytes);
  await pass(limits.blobWriteMs);
  const queued = append(opened.set, 0, nameOf(2), bytes);
  assert.equal(states(opened), ['0 healthy', '1 healthy']);
  await pass(2 * limits.deviceWatchMs);
  assert.equal(states(opened), ['0 failed', '1 healthy']);
  assert.is(await queued, 'THEMIS_DEVICE_FAILED');
  hang.resolve();
  await running;
  await opened.set.idle();
  assert.equal(states(opened), ['0 rebuilding', '1 healthy']);
  await append(opened.set, 0, nameOf(3), bytes);
  for (const at of [0, 1, 3]) assert.is(readBack(fs, opened.set, nameOf(at), bytes), 'right');
  await opened.set.close();
});

test('a device that is broken does not come back by itself', async () => {
  const fs = disk();
  const opened = await running(fs);
  opened.set.reportFault(0, Object.assign(new RangeError('x'), { code: 'EIO' }));
  await opened.set.probe();
  assert.equal(states(opened), ['0 failed', '1 healthy']);
  assert.is(readBack(fs, opened.set, nameOf(0), bytes), 'right', 'a last resort for reads');
  await opened.set.close();
});

test('one that comes back while another engine has it is failed until that lets go', async () => {
  const fs = disk();
  const locks = new FolderLocks();
  await (await running(fs)).set.close();
  fs.rename('/dev/a', '/away');
  const opened = await openSet(fs, { lockFolder: locks.lock });
  locks.elsewhere.add('/dev/a');
  fs.rename('/away', '/dev/a');
  await opened.set.probe();
  assert.equal(states(opened), ['0 failed', '1 healthy']);
  assert.match(opened.set.devices[0]?.why ?? '', 'The device /dev/a is in use');
  assert.is(readBack(fs, opened.set, nameOf(0), bytes), 'nowhere', 'nothing of it is known');
  locks.elsewhere.clear();
  await opened.set.probe();
  assert.equal(states(opened), ['0 rebuilding', '1 healthy']);
  assert.is(readBack(fs, opened.set, nameOf(0), bytes), 'right');
  assert.ok(locks.taken.has('/dev/a'), 'it is locked again');
  await opened.set.close();
  assert.is(locks.taken.size, 0);
});

test('a device that comes back is locked anew: its folder may be another', async () => {
  const fs = disk();
  const locks = new FolderLocks();
  let taken = 0;
  const opened = await openSet(fs, {
    lockFolder: (path) => {
      if (path === '/dev/a') taken++;
      return locks.lock(path);
    },
  });
  await opened.set.startGeneration(0);
  assert.is(taken, 1);
  fs.rename('/dev/a', '/away');
  await opened.set.probe();
  fs.rename('/away', '/dev/a');
  await opened.set.probe();
  assert.equal(states(opened), ['0 rebuilding', '1 healthy']);
  assert.is(taken, 2);
  await opened.set.close();
  assert.is(locks.taken.size, 0);
});

test('a folder is made anew by the store itself only where there is none', async () => {
  const fs = disk();
  const opened = await running(fs);
  fs.removeTree('/dev/a');
  fs.makeDirectory('/dev/a');
  await opened.set.probe();
  assert.is(await opened.set.remakeDevice(0), null);
  assert.equal(fs.list('/dev/a'), []);
  fs.removeTree('/dev/a');
  assert.is((await opened.set.remakeDevice(0))?.state, 'rebuilding');
  assert.equal(states(opened), ['2 rebuilding', '1 healthy']);
  await opened.set.close();
});

test('an empty folder that another engine has does not become a device', async () => {
  const fs = disk();
  const locks = new FolderLocks();
  const opened = await openSet(fs, { lockFolder: locks.lock });
  await opened.set.startGeneration(0);
  fs.removeTree('/dev/a');
  fs.makeDirectory('/dev/a');
  locks.elsewhere.add('/dev/a');
  const replaced = opened.set.replaceDevice(0, '/dev/a');
  assert.is(await replaced.then(() => 'ok', codeOf), 'LEVEL_LOCKED');
  assert.equal(states(opened), ['0 failed', '1 healthy']);
  assert.equal(fs.list('/dev/a'), []);
  locks.elsewhere.clear();
  await opened.set.replaceDevice(0, '/dev/a');
  assert.equal(states(opened), ['3 rebuilding', '1 healthy']);
  await opened.set.close();
});

test('one look at a time; closing waits for it, and nothing is changed by then', async () => {
  const fs = disk();
  const threads = inlineThreads(fs);
  let go = (): void => undefined;
  let probes = 0;
  let isHeld = false;
  const held: DeviceThreads = {
    run: async (task, argument) => {
      if (task === 'probe') probes += 1;
      if (isHeld && task === 'probe') {
        await new Promise<void>((resolve) => {
          go = resolve;
        });
      }
      return threads.run(task, argument);
    },
  };
  const { set } = await openSet(fs, { threads: held, paths: ['/dev/a'] });
  await set.startGeneration(0);
  fs.removeTree('/dev/a');
  isHeld = true;
  probes = 0;
  const looks = [set.probe(), set.probe()];
  let isClosed = false;
  const close = set.close().then(() => {
    isClosed = true;
  });
  for (let i = 0; i < 100; i++) await Promise.resolve();
  assert.is(probes, 1);
  assert.not(isClosed);
  go();
  await Promise.all([...looks, close]);
  assert.is(set.devices[0]?.state, 'healthy', 'it is closed: nobody is told');
});

test('a look that fails is a fault of its device, and the others are looked at', async () => {
  const fs = disk();
  const locks = new FolderLocks();
  let fails = false;
  const opened = await openSet(fs, {
    lockFolder: (path) => (fails ? Promise.reject(new RangeError('a defect')) : locks.lock(path)),
  });
  await opened.set.startGeneration(0);
  fs.rename('/dev/a', '/away');
  await opened.set.probe();
  fs.rename('/away', '/dev/a');
  fs.rename('/dev/b', '/away');
  fails = true;
  await opened.set.probe();
  assert.equal(
    opened.set.devices.map(({ state, why }) => `${state}: ${why}`),
    ['failed: a defect', 'failed: its folder is missing'],
  );
  await opened.set.close();
});

test.run();
