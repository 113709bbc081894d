/** An open, a get and a step of the audit cost the same in a store with five times the tables. */
// long: it writes 2,400 tables
import { spawnSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { loadLevelCalls } from '../../src/runtime/kernel/index.ts';
import { costsIn, manyTables } from './table-costs.ts';

const canRun = loadLevelCalls(undefined) !== null && spawnSync('strace', ['-V']).status === 0;

test('only the MANIFEST and the listings grow with the number of tables', async () => {
  if (!canRun) return console.log('skip: the costs of many tables: needs the addon and strace');
  // Both are large states, and the second has more tables than LevelDB keeps open.
  const few = costsIn(await manyTables(400), 400);
  const folder = await manyTables(2_000);
  const manifestBytes = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.includes('MANIFEST-'))
    .reduce((sum, name) => sum + statSync(join(folder, name)).size, 0);
  const many = costsIn(folder, 2_000);
  const all = JSON.stringify({ few, many, manifestBytes });
  assert.ok(many.open.tableCalls < 50, all);
  // Themis checks the state's MANIFEST, and LevelDB reads it again.
  assert.ok(many.open.manifestBytes < 2.5 * manifestBytes, all);
  for (const operation of ['get', 'audit step'] as const) {
    assert.ok(few[operation].tableBytes > 0, all);
    assert.ok(many[operation].calls < 1.2 * few[operation].calls, all);
    assert.ok(many[operation].tableBytes < 1.2 * few[operation].tableBytes, all);
    assert.is(many[operation].manifestBytes, 0, all);
    assert.ok(many[operation].listedBytes < 1_000, all);
  }
});

test.run();
