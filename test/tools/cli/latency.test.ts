/** Latencies in constant memory. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LatencyRecorder } from '../../../src/tools/cli/text/latency.js';

test('percentiles are those of what was recorded, to three digits', () => {
  const recorder = new LatencyRecorder();
  assert.equal(recorder.summary(), { count: 0, p50Ms: 0, p99Ms: 0 });
  for (let ms = 1; ms <= 100; ms++) recorder.record(ms);
  const { count, p50Ms, p99Ms } = recorder.summary();
  assert.is(count, 100);
  assert.ok(Math.abs(p50Ms - 50) < 0.1 && Math.abs(p99Ms - 99) < 0.2, `${p50Ms} ${p99Ms}`);
});

test.run();
