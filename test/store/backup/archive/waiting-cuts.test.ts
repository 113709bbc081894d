/** A writer that stops in order during an outage leaves its restore points to the next writer. */
import assert from 'node:assert/strict';
import { test } from 'uvu';
import { MiB, must, ThemisError } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { objectFolder } from '../../../../src/runtime/io/index.ts';
import { versionFloorKey } from '../../../../src/storage/state/index.ts';
import type { CutVersions } from '../../../../src/store/backup/archive/store-cuts.ts';
import { WaitingCuts } from '../../../../src/store/backup/archive/waiting-cuts.ts';
import { ManualClock } from '../../../doubles/index.ts';
import { bytes, inFolder, Stepped, stateAt } from './archived.ts';

for (const form of [{}, { replicas: 1, shards: 2, segmentBytes: MiB }] as const) {
  test(`two restarts within one outage leave no gap: ${JSON.stringify(form)}`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const objects = objectFolder(archive);
      const create = objects.create.bind(objects);
      const openAt = (nowMs?: number) => Stepped.open(at('db'), { archive, objects }, form, nowMs);
      let stepped = await openAt();
      await stepped.step();
      objects.create = () => Promise.reject(new ThemisError('THEMIS_ARCHIVE_UNAVAILABLE', 'Away.'));
      const times: number[] = [];
      for (const isLast of [false, true]) {
        for (let second = 0; second < 8; second++) {
          await stepped.store.put(bytes('n'), bytes(`${times.length}`));
          times.push(await stepped.step());
        }
        await stepped.close();
        if (isLast) objects.create = create;
        stepped = await openAt(stepped.time.nowMs + 1_000);
      }
      await stepped.step();
      await stepped.close();
      assert.ok(!stepped.eventNames.includes('archive gap'));
      for (const [n, atMs] of times.entries()) {
        assert.deepEqual(await stateAt(archive, atMs), { n: `${n}` });
      }
    }));
}

/** Stores `cuts`, lets `change` alter the store's records, and returns what the next writer takes. */
async function passedOn(cuts: CutVersions[], change = (_: Map<string, Uint8Array>): unknown => 0) {
  const records = new Map<string, Uint8Array>();
  const logs = {
    shardsOf: () => [1],
    record: async (_: number, key: Uint8Array) => records.get(`${key}`),
    writeRecord: async (_: number, key: Uint8Array, value: Uint8Array) =>
      records.set(`${key}`, value),
  };
  const writer = () => new WaitingCuts(() => logs as never, new ManualClock());
  await writer().store(cuts);
  change(records);
  const next = writer();
  const taken = await next.take();
  await next.shippedUpTo(must(cuts.at(-1), 'there are cuts').timeMs);
  assert.deepEqual(await writer().take(), [], 'the record is emptied');
  return taken.map(({ timeMs, versions }) => ({ timeMs, versions }));
}

function cutAt(second: number, shards = 2): CutVersions {
  const pairs = Array.from({ length: shards }, (_, at) => [at + 1, 1_000 * second + at] as const);
  const timeMs = 1_000 * second;
  return { timeMs, takenMs: timeMs, quietMs: 0, versions: new Map(pairs), later: [], floor: null };
}

test('the record has the versions from before and after a split, and no user data', async () => {
  const later = [{ type: 'del', key: bytes('secret') }] as const;
  const cuts = [cutAt(1, 1), { ...cutAt(2), later }, cutAt(3)];
  const expected = [cutAt(1, 1), cutAt(3)].map(({ timeMs, versions }) => ({ timeMs, versions }));
  assert.deepEqual(await passedOn(cuts), expected);
});

test('cuts from before a restore or a recovery are not taken', async () => {
  const raiseFloor = (records: Map<string, Uint8Array>) =>
    records.set(`${versionFloorKey}`, bytes('floor'));
  assert.deepEqual(await passedOn([cutAt(1)], raiseFloor), []);
});

test('a long outage is thinned without a gap', async () => {
  const taken = await passedOn(Array.from({ length: 3_600 }, (_, second) => cutAt(second, 8)));
  const steps = taken.slice(1).map(({ timeMs }, at) => timeMs - (taken[at]?.timeMs ?? 0));
  assert.deepEqual([taken[0]?.timeMs, taken.at(-1)?.timeMs], [0, 3_599_000]);
  assert.equal(Math.max(...steps), limits.archiveGapMs);
});

test.run();
