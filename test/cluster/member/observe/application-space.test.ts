/** When a node measures its applications, and which of them crowd its disk. */
import { setImmediate as turn } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ApplicationSpace } from '../../../../src/cluster/member/observe/application-space.ts';
import { Applications } from '../../../../src/network/resilience/index.ts';
import { GiB, KiB, MiB } from '../../../../src/runtime/base/index.ts';
import { crowds } from '../../../../src/store/health/index.ts';

test('a sublevel crowds a disk while room is left, and only if it holds much of it', () => {
  const rows = [
    // bytes, of all keys, room left, crowds
    [300 * MiB, 300 * MiB, 150 * MiB, true],
    [300 * MiB, 300 * MiB, 200 * MiB, false],
    [80 * GiB, 80 * GiB, 10 * GiB, true],
    [80 * GiB, 80 * GiB, 11 * GiB, false],
    [19 * KiB, 19 * KiB, 0, false],
    [1 * GiB, 80 * GiB, 0, false],
    [8 * GiB, 80 * GiB, 1 * GiB, true],
  ] as const;
  for (const [bytes, total, left, wanted] of rows) {
    assert.is(crowds(bytes, total, left), wanted, `${bytes} of ${total}, ${left} left`);
  }
});

test('slow measurements do not hide a sublevel that fills the disk', async () => {
  const applications = new Applications();
  applications.add('media');
  const disk = { spaceLeft: 400 * MiB };
  let [nowMs, stateBytes] = [0, 0];
  const sizeOf = async () => {
    nowMs += 5_000;
    return { stateBytes, largeBytes: 0 };
  };
  const withMemtable = async () => stateBytes;
  const engine = {
    running: { room: { disk } },
    openGroups: () => [{ group: 1, voters: [1] }],
    node: { hosts: { 1: { replica: { store: { space: { sizeOf, withMemtable } } } } } },
  };
  const environment = { links: { shares: { applications } }, clock: { monotonicMs: () => nowMs } };
  const space = new ApplicationSpace({ engine, readyEngine: engine, environment } as never);
  const measured = async (bytes: number) => {
    [stateBytes, disk.spaceLeft] = [bytes, 400 * MiB - bytes];
    space.poll();
    await turn();
    return space.report()?.[0]?.bytes;
  };
  assert.is(await measured(0), 0);
  assert.is(await measured(MiB), MiB, 'one slow measurement causes no pause');
  assert.is(await measured(2 * MiB), MiB, 'two do');
  assert.is(await measured(300 * MiB), 300 * MiB, 'the loss of room ends the pause');
  assert.is(space.verdictPauseMs, 200);
});

test.run();
