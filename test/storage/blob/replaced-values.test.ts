/** The budget of the large values that are kept for watches. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { limits } from '../../../src/runtime/config/index.ts';
import { ReplacedValues, replacedBytesMax } from '../../../src/storage/blob/index.ts';
import type { DeviceView } from '../../../src/storage/device/index.ts';
import { pass, virtualTimers } from '../../fixtures/virtual-runtime.ts';

test('the earliest puts leave first, and values follow a budget that shrinks', async () => {
  let bytesMax = 30;
  const removed: number[] = [];
  const replaced = new ReplacedValues({
    timers: virtualTimers,
    bytesMax: () => bytesMax,
    remove: (values) => removed.push(...values.map(({ blob }) => blob)),
  });
  replaced.add([5, 2, 7, 5].map((blob) => ({ blob, bytes: 10 })));
  assert.equal(removed, [], 'a repeated value counts once');
  replaced.add([{ blob: 9, bytes: 31 }]);
  assert.equal(removed, [9], 'a value above the budget displaces no other');
  replaced.add([{ blob: 3, bytes: 10 }]);
  assert.equal(removed, [9, 2]);
  bytesMax = 10;
  await pass(2 * limits.deviceWatchMs);
  assert.equal(removed, [9, 2, 3, 5]);
  replaced.close();
  replaced.clear();
  assert.equal(removed, [9, 2, 3, 5], 'the next open finds the rest');
});

test('the budget gives way to a disk that fills', () => {
  const rows: [logSpaceLeft: number, device: Partial<DeviceView>, bytesMax: number][] = [
    [Infinity, {}, 100],
    [Infinity, { freeBytes: 0 }, 100],
    [Infinity, { freeBytes: 40 }, 10],
    [Infinity, { freeBytes: 40, role: 'spare' }, 100],
    [Infinity, { isFull: true }, 0],
    [80, {}, 20],
    [0, {}, 0],
  ];
  for (const [logSpaceLeft, given, bytesMax] of rows) {
    const device = { role: 'active', state: 'healthy', freeBytes: 1_000, ...given } as DeviceView;
    assert.is(replacedBytesMax(100, logSpaceLeft, [device]), bytesMax, JSON.stringify(given));
  }
});

test.run();
