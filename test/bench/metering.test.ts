/** The suite `metering`, with short windows. It checks its own totals. */
// real-time: workers and nodes are processes
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { runBench } from '../../bench/main.ts';
import { apiKeys, eventSource, plans } from '../../bench/metering/events.ts';
import { themisUsage } from '../../bench/metering/themis-usage.ts';
import { openMemory } from '../../src/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

test('most events are accepted, and each kind of refusal occurs', async () => {
  const store = await themisUsage(await openMemory());
  await store.setUp(apiKeys, plans);
  const next = eventSource(1, 0, 1);
  const counts = { accepted: 0, duplicate: 0, rate: 0, quota: 0 };
  for (let round = 0; round < 100; round++) {
    const calls = Array.from({ length: 200 }, () => store.record(next()));
    for (const verdict of await Promise.all(calls)) counts[verdict]++;
  }
  assert.is((await store.totals()).events, counts.accepted);
  await store.close();
  const { accepted, ...refused } = counts;
  const isMixed = Object.values(refused).every((count) => count > 100);
  assert.ok(accepted > 16_000 && isMixed, JSON.stringify(counts));
});

test('Themis meters in every form', async () => {
  const tiny = { dir: temporaryFolder(), quick: true, peers: ['none'] };
  const { rows } = await runBench({ suite: 'metering', ...tiny });
  assert.equal(
    rows.map(({ workload, parameters }) => `${workload} ${parameters['workers']}`),
    ['metering/plain 1', 'metering/shared 4', 'metering/nodes 1'],
  );
});

test.run();
