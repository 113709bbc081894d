/** The suite `service`, with tiny stores. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { runBench } from '../../bench/main.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

test('Themis runs every query and job', async () => {
  const tiny = { dir: temporaryFolder(), quick: true, seconds: 0.01, peers: ['none'] };
  const { rows } = await runBench({ suite: 'service', ...tiny });
  assert.is(
    rows.map(({ workload }) => workload.split('/')[1]).join(' '),
    'page latest count save add work add work',
  );
});

test.run();
