/** The rules of health, exhaustively over their facts: what is missing never passes for well. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { spareLabel, spareLabels } from '../../../src/storage/blob/repair-metrics.ts';
import {
  healthReport,
  type ShardFacts,
  statusCodes,
} from '../../../src/storage/blob/shard-health-report.ts';

const either = [false, true];
const allFacts = [[], [0], [2, 1], [-1], [1, -2]].flatMap((spares) =>
  either.flatMap((isSurveyed) =>
    either.flatMap((isRepairing) =>
      either.flatMap((isDeviceUnhealthy) =>
        either.map((isDeviceRebuilding): ShardFacts => {
          const devices = { isDeviceUnhealthy, isDeviceRebuilding };
          return { scanned: 5, spares, isSurveyed, isRepairing, ...devices };
        }),
      ),
    ),
  ),
);

test('a lost value outranks a repair, and a repair outranks anything that is missing', () => {
  for (const facts of allFacts) {
    const conditions = {
      FAILED: facts.spares.some((spare) => spare < 0),
      REBUILDING: facts.isRepairing || facts.isDeviceRebuilding,
      DEGRADED: !facts.isSurveyed || facts.spares.length > 0 || facts.isDeviceUnhealthy,
      HEALTHY: true,
    };
    const expected = Object.entries(conditions).find(([, holds]) => holds)?.[0];
    assert.is(healthReport(facts).status, expected, JSON.stringify(facts));
  }
});

test('the gauge has the numbers that dashboards know', () => {
  assert.equal(statusCodes, { HEALTHY: 0, DEGRADED: 1, FAILED: 2, REBUILDING: 3 });
});

test('every spare has one of a few labels', () => {
  assert.equal([-7, -1, 0, 1, 2, 3, 4, 200].map(spareLabel), [
    'lost',
    'lost',
    '0',
    '1',
    '2',
    '3',
    'more',
    'more',
  ]);
  for (let spare = -3; spare < 300; spare++) assert.ok(spareLabels.includes(spareLabel(spare)));
});

test.run();
