/** Power cuts at the calls of a workload on the whole store; `npm run sweep` tries every one. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { sweepPowerCuts, sweepWindowsPowerCuts } from './engine-sweeps.ts';
import { onDevices } from './memory-machine.ts';

test('a power cut at a call loses nothing acknowledged and tears no batch', async () => {
  // An even step would cut only before calls, and never between a write and its acknowledgement.
  const size = { seed: 1, operations: 16, randomStates: 1, step: 3 };
  const { states, outcomes } = await sweepPowerCuts(size);
  assert.ok(states > 120, `${states} states`);
  // All kinds of ends are met, or the sweep proves less than it says.
  const names = Object.keys(outcomes).join('; ');
  for (const part of ['acknowledged', 'some more', 'torn']) assert.match(names, part);
});

test('the same where every batch is written and then synced', async () => {
  const store = { syncMode: 'fdatasync' } as const;
  const { states } = await sweepPowerCuts({
    seed: 2,
    operations: 10,
    randomStates: 1,
    step: 3,
    store,
  });
  assert.ok(states > 50, `${states} states`);
});

test('a batch nearly as long as a segment is there wholly or not at all', async () => {
  const size = { seed: 3, operations: 4, randomStates: 1, step: 5, longPercent: 70 };
  const { states } = await sweepPowerCuts(size);
  assert.ok(states > 50, `${states} states`);
});

test('a power cut while values go to devices loses nothing acknowledged', async () => {
  // One write at a time: a small one may overtake a large one that was called before it.
  const size = { seed: 4, operations: 10, randomStates: 1, step: 5, atOnce: 1, store: onDevices };
  const { states, outcomes } = await sweepPowerCuts(size);
  assert.ok(states > 110, `${states} states`);
  assert.match(Object.keys(outcomes).join('; '), 'acknowledged');
});

test('the same under the rules of Windows, while a scanner holds files', async () => {
  const size = { seed: 5, operations: 6, randomStates: 1, step: 71, atOnce: 1, store: onDevices };
  const { states, outcomes } = await sweepWindowsPowerCuts(size);
  assert.ok(states > 25 && (outcomes['refused calls'] ?? 0) > 0, JSON.stringify(outcomes));
});

test.run();
