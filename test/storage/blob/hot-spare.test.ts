/** Failed devices and who takes their place: after the grace, a spare, or the own folder again. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import type { RepairDevices, RepairDeviceView } from '../../../src/storage/blob/blob-ports.ts';
import { HotSpares } from '../../../src/storage/blob/hot-spare.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

type View = { -readonly [K in keyof RepairDeviceView]: RepairDeviceView[K] };

interface Plan {
  readonly own?: boolean;
  /** What a replacement fails with. */
  readonly refusal?: Error;
  readonly spares?: number;
}

function played({ own = false, refusal, spares: count = 1 }: Plan = {}) {
  const heard: string[] = [];
  const view = (number: number, role: View['role']): View => {
    const base = { path: `/${number}`, state: 'healthy', why: '' } as const;
    return { number, role, ...base, isWritable: true, liveBytes: role === 'active' ? 1_000 : 0 };
  };
  const all: View[] = [view(0, 'active'), view(1, 'active')];
  for (let i = 0; i < count; i++) all.push(view(2 + i, 'spare'));
  const viewOf = (number: number): View => {
    const found = all.find((one) => one.number === number);
    assert.ok(found !== undefined);
    return found as View;
  };
  const devices: Partial<RepairDevices> = {
    devices: all,
    removeDevice: async (number) => {
      heard.push(`remove ${number}`);
    },
    setRole: (number, role) => {
      viewOf(number).role = role;
      heard.push(`${number} ${role}`);
    },
    beginRebuild: (number) => {
      viewOf(number).state = 'rebuilding';
      heard.push(`rebuild ${number}`);
    },
    remakeDevice: async (number) => {
      heard.push(`remake ${number}`);
      if (refusal !== undefined) throw refusal;
      return view(9, 'active');
    },
  };
  const clock = new ManualClock();
  const need = { is: true };
  const spares = new HotSpares({
    devices: devices as RepairDevices,
    timers: memoryTimers(clock),
    isOwnFolder: () => own,
    isNeeded: () => need.is,
    replaced: ({ number }) => heard.push(`replaced by ${number}`),
    failed: ({ code }) => heard.push(code),
  });
  const become = (number: number, state: View['state']): void => {
    viewOf(number).state = state;
    spares.deviceChanged(viewOf(number));
  };
  return { viewOf, clock, heard, spares, become, need };
}

async function turns(): Promise<void> {
  for (let i = 0; i < 20; i++) await Promise.resolve();
}

const takenOver = ['2 active', '0 replaced', 'rebuild 2', 'replaced by 2'];

test('a spare takes the place of what stays failed, which goes when all is well', async () => {
  const { clock, heard, spares, become } = played();
  become(0, 'failed');
  become(0, 'failed');
  clock.advance(limits.spareGraceMs - 1);
  await turns();
  assert.equal(heard, [], 'it may come back');
  clock.advance(1);
  await turns();
  assert.equal(heard, takenOver, 'nothing of the failed one is let go yet');
  spares.allIsWhole();
  spares.allIsWhole();
  await turns();
  assert.equal(heard, [...takenOver, 'remove 0']);
});

test('a device that comes back in time keeps its place', async () => {
  const { clock, heard, become } = played();
  become(1, 'failed');
  clock.advance(limits.spareGraceMs / 2);
  become(1, 'rebuilding');
  clock.advance(limits.spareGraceMs);
  await turns();
  assert.equal(heard, []);
});

test('a device that comes back after a spare took over stays', async () => {
  const { clock, heard, spares, become } = played();
  become(0, 'failed');
  clock.advance(limits.spareGraceMs);
  await turns();
  become(0, 'rebuilding');
  spares.allIsWhole();
  await turns();
  assert.equal(heard, [...takenOver, '0 active'], 'as an active device');
});

test('no spare is spent while nothing lacks a device, one as soon as something does', async () => {
  const { clock, heard, spares, become, need } = played({ spares: 2 });
  need.is = false;
  become(0, 'failed');
  clock.advance(limits.spareGraceMs);
  spares.review();
  await turns();
  assert.equal(heard, []);
  need.is = true;
  spares.review();
  spares.review();
  await turns();
  assert.equal(heard, takenOver, 'and only one');
});

test('each of several failed devices has a spare of its own, while there are any', async () => {
  const { clock, heard, become } = played();
  become(0, 'failed');
  become(1, 'failed');
  clock.advance(limits.spareGraceMs);
  await turns();
  assert.equal(heard, takenOver);
});

test('without a spare, an own folder is made again, and a foreign one is left alone', async () => {
  for (const own of [true, false]) {
    const { clock, heard, become } = played({ own, spares: 0 });
    become(0, 'failed');
    clock.advance(limits.spareGraceMs);
    await turns();
    assert.equal(heard, own ? ['remake 0', 'replaced by 9'] : []);
  }
});

test('what goes wrong is told, and stopping ends the waiting', async () => {
  const refusal = new ThemisError('THEMIS_FOLDER_INVALID', 'it is not empty');
  const { clock, heard, spares, become } = played({ own: true, refusal, spares: 0 });
  become(0, 'failed');
  clock.advance(limits.spareGraceMs);
  await turns();
  assert.equal(heard, ['remake 0', 'THEMIS_FOLDER_INVALID']);
  become(1, 'failed');
  await spares.stop();
  clock.advance(limits.spareGraceMs);
  await turns();
  assert.equal(heard.length, 2);
});

test('an error that has no type is told like others, and the next change is made', async () => {
  const refusal = new RangeError('a defect');
  const { clock, heard, spares, become } = played({ own: true, refusal, spares: 0 });
  for (const device of [0, 1]) {
    become(device, 'failed');
    clock.advance(limits.spareGraceMs);
    await turns();
  }
  const told = 'THEMIS_TASK_FAILED';
  assert.equal(heard, ['remake 0', told, 'remake 1', told]);
  await spares.stop();
});

test('one that came back and failed again has the whole grace', async () => {
  const { clock, heard, spares, become } = played();
  become(0, 'failed');
  clock.advance(limits.spareGraceMs / 2);
  become(0, 'healthy');
  become(0, 'failed');
  clock.advance(limits.spareGraceMs / 2);
  await turns();
  assert.equal(heard, []);
  clock.advance(limits.spareGraceMs / 2);
  await turns();
  assert.equal(heard, takenOver);
  await spares.stop();
});

test('a device that fails again while another is remade has the whole grace', async () => {
  const { clock, heard, become } = played({ own: true, spares: 0 });
  for (const number of [0, 1]) become(number, 'failed');
  clock.advance(limits.spareGraceMs);
  await Promise.resolve();
  assert.equal(heard, ['remake 0']);
  become(1, 'healthy');
  become(1, 'failed');
  await turns();
  assert.equal(heard, ['remake 0', 'replaced by 9']);
});

test.run();
