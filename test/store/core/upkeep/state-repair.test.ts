/** Damage that health() reports has a marker, whoever has found it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ThemisError } from '../../../../src/runtime/base/index.ts';
import { tablesDamaged } from '../../../../src/storage/tables/index.ts';
import { FileConditions } from '../../../../src/store/core/upkeep/file-conditions.ts';
import { StateRepair } from '../../../../src/store/core/upkeep/state-repair.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

const damage = tablesDamaged('A table is damaged.', ['000007.ldb']);
const noSource = new ThemisError('THEMIS_SNAPSHOT_CORRUPT', 'No snapshot is sound.');

for (const finder of ['read', 'compaction']) {
  test(`damage that a ${finder} has found is marked for the next open`, async () => {
    const clock = new ManualClock();
    const conditions = new FileConditions();
    const marks: unknown[] = [];
    const repair = new StateRepair({
      clock,
      timers: memoryTimers(clock),
      conditions,
      mark: async (marked) => marks.push(marked?.tables),
      rebuild: () => undefined,
      whenRebuilt: async () => undefined,
      verify: async () => ({ tables: ['000007.ldb'], ranges: [] }),
    });
    if (finder === 'read') repair.readFailed(damage);
    repair.rebuildFailed(damage, noSource);
    await repair.close();
    assert.equal([conditions.plan.verdict, marks], ['failed', [[7]]]);
  });
}

test('a marker that is written while another rebuild ends does not outlast it', async () => {
  const clock = new ManualClock();
  const [marking, written] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const calls: unknown[] = [];
  const repair = new StateRepair({
    clock,
    timers: memoryTimers(clock),
    conditions: new FileConditions(),
    mark: async (marked) => {
      marking.resolve();
      await written.promise;
      calls.push(marked?.tables ?? null);
    },
    rebuild: () => void calls.push('rebuild'),
    whenRebuilt: async () => undefined,
    verify: async () => null,
  });
  repair.readFailed(damage);
  await marking.promise;
  repair.stateRebuilt();
  written.resolve();
  await repair.close();
  assert.equal(calls, [[7], null]);
});

test.run();
