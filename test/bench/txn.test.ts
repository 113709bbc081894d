/** Transactions are measured, and their sum is checked, in stores with one shard and with two. */
import fs from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { runTxnSuite } from '../../bench/txn/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

test('transactions run in processes of their own', async () => {
  const folder = temporaryFolder();
  const layouts = [1, 2].map((shards) => {
    return { shards, replicas: 1, hasNodes: false, protocols: ['two-phase' as const] };
  });
  const { rows } = await runTxnSuite({
    folder,
    layouts,
    workloads: ['bank-hot'],
    peers: [],
    rounds: 1,
    warmupMs: 10,
    durationMs: 50,
    inFlight: [8],
    seed: 1,
    progress: () => undefined,
  }).finally(() => fs.rmSync(folder, { recursive: true, force: true }));
  assert.equal(
    rows.map((row) => [row.workload, row.contestant]),
    [
      ['bank-hot', 'themis 1x1'],
      ['bank-hot', 'themis 2x1'],
    ],
  );
  for (const { result } of rows) assert.ok(result.operations > 0);
});

test.run();
