/** The suite `soak`: its checks, its verdicts, and a short run on a store that `size` kept. */
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { runBench } from '../../bench/main.ts';
import { judgeIntervals, type SoakInterval, WatchCheck } from '../../bench/soak/index.ts';
import { must } from '../../src/runtime/base/index.ts';
import { hasCode } from '../fixtures/failures.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

test('a watch that skips or repeats a put, or deletes a record, fails the run', () => {
  const put = (version: number) => {
    return { type: 'put', key: '1', value: { id: 1, version, random: '', text: '' } };
  };
  for (const wrong of [put(50), put(52), { type: 'del', key: '1' }]) {
    const check = new WatchCheck({ firstVersion: 50, perSecond: 10 });
    check.receive(put(50));
    check.receive({ type: 'del', key: '1:50' });
    assert.throws(() => check.receive(wrong), hasCode('THEMIS_ASSERTION'));
  }
});

test('steady growth and bad health are warnings, and a single spike is none', () => {
  const intervals = Array.from({ length: 9 }, (_, minute): SoakInterval => {
    return {
      ...{ minute, puts: 1, gets: 1, expired: 0, watchLagMs: 1, getP99Ms: 1, findings: [] },
      rssMiB: 100 + 5 * minute,
      diskMB: 100 - minute,
      putP99Ms: minute === 8 ? 500 : 5,
      health: minute === 4 ? 'degraded' : 'healthy',
    };
  });
  const warnings = judgeIntervals(intervals).filter(({ grade }) => grade === 'WARN');
  assert.equal(
    warnings.map(({ check }) => check),
    ['memory is level', 'healthy'],
  );
});

test('a soak continues on a kept store, and logs each interval', async () => {
  const dir = temporaryFolder();
  const store = { dir, keep: true, gigabytes: 0.0002 };
  await runBench({ ...store, suite: 'size', peers: ['none'] });
  const lines: string[] = [];
  const progress = (line: string): void => void lines.push(line);
  const report = await runBench({ ...store, suite: 'soak', minutes: 0.01, rate: 500, progress });
  assert.not.match(lines.join(), 'loads');
  assert.match(report.notes.join(), 'all 300 puts in order');
  const log = fs.readdirSync(dir).find((name) => name.endsWith('.jsonl'));
  const text = fs.readFileSync(path.join(dir, must(log, 'a log')), 'utf8');
  assert.is(text.trimEnd().split('\n').length, 6);
});

test.run();
