/**
 * One repair on devices, call by call: no copy is deleted before the one that stays is verified.
 */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { unmetered, type WorkMeter } from '../../../src/runtime/background/index.ts';
import { codeOf, must, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { MetricsArena } from '../../../src/runtime/telemetry/index.ts';
import type { RepairDevices, RepairDeviceView } from '../../../src/storage/blob/blob-ports.ts';
import { repairStripes } from '../../../src/storage/blob/blob-repair.ts';
import type { BlobCompute } from '../../../src/storage/blob/blob-tasks.ts';
import { DeviceFragmentHosts } from '../../../src/storage/blob/device-fragment-hosts.ts';
import type { Manifest } from '../../../src/storage/blob/manifest.ts';
import type { FragmentFinding } from '../../../src/storage/blob/read-pieces.ts';
import type {
  ReadBackArgument,
  RebuildArgument,
} from '../../../src/storage/blob/rebuild-stripes.ts';
import { defineRepairMetrics } from '../../../src/storage/blob/repair-metrics.ts';
import type { FragmentLocation, FragmentName } from '../../../src/storage/device/index.ts';

const manifest: Manifest = {
  blob: 7,
  nonce: new Uint8Array(8),
  blockBytes: 65_536,
  data: 2,
  parity: 1,
  length: 100,
  stripeBytes: 4096,
  digests: Uint32Array.of(10, 11, 12),
};

const slabBytes = 2 * limits.blobSlotBytesMax;

interface Plan {
  /** Devices of fragments 0, 1, 2; -1 for nowhere. */
  readonly places: readonly number[];
  /** More devices with a copy of fragment 0. */
  readonly copies?: readonly number[];
  /** Results of a scrub, and fragments that move during it. */
  readonly findings?: readonly FragmentFinding[];
  readonly moving?: readonly number[];
  readonly states?: Readonly<Record<number, RepairDeviceView['state']>>;
  readonly devices?: number;
  readonly damaged?: readonly number[];
  readonly lost?: boolean;
  readonly inconsistent?: boolean;
  /** What is read back is not what was written. */
  readonly readsBadly?: boolean;
  readonly refuses?: number;
  /** Is removed with what it holds when another one is written to. */
  readonly leaves?: number;
}

function played(plan: Plan) {
  const heard: string[] = [];
  const stored = new Map<number, FragmentLocation[]>();
  let offset = 0;
  const place = (device: number): FragmentLocation => {
    offset += 4096;
    return { device, volume: 1, offset, bytes: 8192, digest: 0 };
  };
  plan.places.forEach((device, number) => {
    if (device >= 0) stored.set(number, [place(device)]);
  });
  stored.get(0)?.push(...(plan.copies ?? []).map(place));
  const view = (number: number): RepairDeviceView => {
    const state = plan.states?.[number] ?? 'healthy';
    const isWritable = state !== 'failed';
    const base = { path: `/${number}`, role: 'active', why: '', liveBytes: number } as const;
    return { number, state, isWritable, ...base };
  };
  const devices: Partial<RepairDevices> = {
    devices: Array.from({ length: plan.devices ?? 4 }, (_, number) => view(number)),
    locate: (_blob, _stripe, number) => stored.get(number)?.[0] ?? null,
    places: ({ number }: FragmentName) => [...(stored.get(number) ?? [])],
    readPlace: (one) => ({ path: `/${one.device}`, offset: one.offset, bytes: one.bytes }),
    append: (device, { number }, _memory, _offset, _bytes, done) => {
      heard.push(`append ${number} to ${device}`);
      if (plan.refuses === device) {
        queueMicrotask(() => done(new ThemisError('THEMIS_DEVICE_FULL', 'full')));
        return;
      }
      for (const [other, places] of stored) {
        const stay = places.filter((one) => device === plan.leaves || one.device !== plan.leaves);
        stored.set(other, stay);
      }
      stored.set(number, [...(stored.get(number) ?? []), place(device)]);
      queueMicrotask(() => done(null));
    },
    forgetFragment: ({ number }, spot) => {
      heard.push(`forget ${number} on ${spot.device}`);
      const left = (stored.get(number) ?? []).filter((one) => one.offset !== spot.offset);
      stored.set(number, left);
      return true;
    },
    reportDamage: (device) => heard.push(`damage on ${device}`),
    reportReadFailure: (device, code) => heard.push(`${code} on ${device}`),
  };
  const compute = {
    threads: 1,
    run: async (task: string, argument: RebuildArgument | ReadBackArgument) => {
      if (task === 'scrub-stripes') {
        for (const number of plan.moving ?? []) stored.set(number, [place(number)]);
        return [{ findings: plan.findings, bytes: 1, sound: 0, parityDiffers: false }];
      }
      if ('fragments' in argument) {
        assert.is(slab.take(slabBytes), 0, 'others have the memory');
        slab.free(0);
        const numbers = argument.fragments.map(({ expected }) => expected.number);
        heard.push(`read back ${numbers.join()}`);
        return numbers.map(() =>
          plan.readsBadly ? { kind: 'damaged', why: 'other bytes' } : { kind: 'ok' },
        );
      }
      assert.is(`${task} ${argument.stripes.length}`, 'rebuild-stripes 1');
      heard.push(`rebuild ${argument.stripes[0]?.wanted.join()}`);
      if (plan.lost) return [{ kind: 'lost', findings: [], bytes: 1 }];
      if (plan.inconsistent) return [{ kind: 'inconsistent', number: 2, findings: [], bytes: 1 }];
      return [{ kind: 'rebuilt', findings: [], bytes: 1 }];
    },
  } as BlobCompute;
  const places = new DeviceFragmentHosts({
    devices: devices as RepairDevices,
    compute,
    random: seededRandom(1).stream('slab'),
    clusterId: new Uint8Array(16),
    metrics: defineRepairMetrics(new MetricsArena(), '0'),
  });
  const { slab, damaged } = places;
  for (const number of plan.damaged ?? []) damaged.add({ blob: 7, stripe: 0, number }, number);
  const pace = { turns: 0 };
  const deps = {
    places,
    rebuilt: () => heard.push('rebuilt'),
    step: <T>(work: (meter: WorkMeter) => Promise<T>) => {
      pace.turns += 1;
      return work(unmetered);
    },
  };
  const run = async () => {
    const [value] = await places.locate([{ manifest, encoded: Buffer.of(), key: Buffer.of() }]);
    return repairStripes(deps, must(value, 'it is located'), [0]).then(() => 'ok', codeOf);
  };
  return { run, heard, damaged, stored, places, slab, pace };
}

test('a missing fragment is made on a device that has none of the stripe', async () => {
  const { run, heard } = played({ places: [0, 1, -1] });
  assert.is(await run(), 'ok');
  assert.equal(heard, ['rebuild 2', 'append 2 to 2', 'read back 2', 'rebuilt']);
});

test('a damaged one is replaced where it was, and let go only after a read', async () => {
  const { run, heard, damaged } = played({ places: [0, 1, 2], damaged: [1] });
  assert.is(await run(), 'ok');
  assert.equal(heard, ['rebuild 1', 'append 1 to 1', 'read back 1', 'rebuilt', 'forget 1 on 1']);
  assert.equal(damaged.devices(), new Set());
});

test('the old copy stays when the new one does not read back', async () => {
  const { run, heard, damaged, stored } = played({
    places: [0, 1, 2],
    damaged: [1],
    readsBadly: true,
  });
  assert.is(await run(), 'THEMIS_DEVICE_FAILED');
  assert.is(heard.filter((line) => line.startsWith('forget')).length, 1, 'the new one goes');
  assert.is(stored.get(1)?.[0]?.offset, 8192, 'the old one is where it was');
  assert.equal(damaged.devices(), new Set([1]));
});

test('a new copy does not count when its device is removed, and sound copies stay', async () => {
  const plan = { places: [0, 1, 1], damaged: [0], leaves: 0 };
  const { run, heard } = played(plan);
  assert.is(await run(), 'THEMIS_DEVICE_FAILED');
  assert.equal(
    heard.filter((line) => /^(append|forget)/.test(line)),
    ['append 0 to 0', 'append 2 to 2'],
  );
});

test('a device that is rebuilding comes first, then the emptiest; a failed one never', async () => {
  const rebuilding = played({ places: [0, 1, -1], states: { 3: 'rebuilding' } });
  await rebuilding.run();
  assert.ok(rebuilding.heard.includes('append 2 to 3'));
  const failed = played({ places: [0, 1, 2], states: { 2: 'failed' } });
  assert.is(await failed.run(), 'ok');
  assert.ok(failed.heard.includes('append 2 to 3'));
  assert.ok(failed.heard.includes('forget 2 on 2'), 'what lies on the failed device is let go');
});

test('with no device to write to nothing is read; what can be placed is placed', async () => {
  const none = played({ places: [0, 1, -1], devices: 2 });
  assert.is(await none.run(), 'THEMIS_DEVICES_TOO_FEW');
  assert.equal(none.heard, []);
});

test('a device that refuses is told, and the rest is kept', async () => {
  const { run, heard } = played({ places: [0, 1, -1], devices: 3, refuses: 2 });
  assert.is(await run(), 'THEMIS_DEVICE_FULL');
  assert.not(heard.some((line) => line.startsWith('forget')));
});

test('a stripe that waited for memory lets the foreground go first once it has it', async () => {
  const { run, slab, pace } = played({ places: [0, 1, -1] });
  const others = slab.take(slabBytes);
  const running = run();
  await new Promise((resolve) => setImmediate(resolve));
  assert.is(pace.turns, 0, 'the foreground may be busy when there is memory');
  slab.free(others);
  assert.is(await running, 'ok');
  assert.is(pace.turns, 1);
});

test('what is lost, or comes out wrong, is never written', async () => {
  for (const plan of [{ lost: true }, { inconsistent: true }]) {
    const { run, heard } = played({ places: [0, 1, -1], ...plan });
    assert.is(await run(), 'THEMIS_BLOB_LOST');
    assert.equal(heard, ['rebuild 2']);
  }
});

test('surplus copies are deleted after the one that stays was read', async () => {
  const { run, heard } = played({ places: [0, 1, 2], copies: [3, 4], devices: 5 });
  assert.is(await run(), 'ok');
  assert.equal(heard, ['read back 0', 'forget 0 on 3', 'forget 0 on 4']);
});

test('when the copy that stays does not read, none is deleted and it is damaged', async () => {
  const { run, heard, damaged } = played({ places: [0, 1, 2], copies: [3], readsBadly: true });
  assert.is(await run(), 'THEMIS_DEVICE_FAILED');
  assert.equal(heard, ['read back 0', 'damage on 0']);
  assert.ok(damaged.has({ blob: 7, stripe: 0, number: 0 }));
});

test('findings of a scrub are recorded and reported to their devices', async () => {
  const findings = [
    { number: 0, kind: 'damaged', why: 'rot' },
    { number: 1, kind: 'failed', code: 'EIO', why: 'x' },
    { number: 2, kind: 'absent', why: 'another lies there' },
  ] as const;
  const { places, damaged, heard } = played({ places: [0, 1, 2], findings });
  assert.is((await places.scrub([{ manifest, stripe: 0 }]))[0]?.damaged, 3);
  assert.equal(heard, ['damage on 0', 'EIO on 1', 'damage on 2']);
  assert.equal(damaged.devices(), new Set([0, 1, 2]));
});

test('a fragment that was moved or deleted while it was read is no damage', async () => {
  const findings = [0, 1].map((number) => ({ number, kind: 'absent', why: 'moved' }) as const);
  const { places, damaged, heard } = played({ places: [0, -1, 2], findings, moving: [0] });
  assert.is((await places.scrub([{ manifest, stripe: 0 }]))[0]?.damaged, 0);
  assert.equal(heard, []);
  assert.equal(damaged.devices(), new Set());
});

test.run();
