/** themis slo and themis capacity on the folder of a store. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/api/database/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { runCli } from './spawn-cli.ts';

const folder = temporaryFolder();
const run = (...words: string[]) => runCli([...words, '--dir', 'data'], { cwd: folder });

test('reports of a store in use, and of one that is closed', async () => {
  const slo = { writeP50Ms: 60_000 };
  const db = await open(join(folder, 'data'), { segmentBytes: 8 << 20, slo });
  await db.put('a', '1');
  const [shown, capacity] = [await run('slo'), await run('capacity', '--data', '1GiB')];
  await db.close();
  assert.match(shown.out, /^All objectives are met\.\n.*1 call, 0 failed/s);
  assert.match(capacity.out, /needs +1 node: 0 for the calls, 1 for the data/);
  const strict = ['--slo', 'writeP99Ms=0.001'];
  const missed = await run('slo', ...strict);
  assert.equal([shown.exit, missed.exit], [0, 3]);
  assert.match(missed.out, 'SLO VIOLATION: latency_p99:write');
  assert.is((await run('slo', ...strict, '--report', 'weekly', '--out', 'reports')).exit, 0);
  const [json = '', text = ''] = readdirSync(join(folder, 'reports')).sort();
  assert.match(`${json} ${text}`, /^(slo_report_\d{8}_\d{6})\.json \1\.txt$/);
  const report = JSON.parse(readFileSync(join(folder, 'reports', json), 'utf8'));
  assert.equal([report.window_duration_seconds, report.calls], [604_800, 1]);
});

test.run();
