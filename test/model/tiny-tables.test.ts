/** The sizes that a test injects reach the thread that opens LevelDB, and can be taken back. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../src/index.js';
import { temporaryFolder } from '../fixtures/temporary-folder.js';
import { useRealTables, useTinyTables } from '../fixtures/tiny-tables.js';

/** Writes 6 MB, which fit one memtable of the real size, and counts LevelDB's flushes. */
async function flushes(): Promise<number> {
  const folder = temporaryFolder();
  const db = await open(folder);
  for (let at = 0; at < 100; at++) await db.put(`key ${at}`, 'v'.repeat(60_000));
  await db.close();
  const log = readFileSync(join(folder, 'state', 'LOG'), 'utf8');
  return log.match(/Level-0 table #\d+: started/g)?.length ?? 0;
}

test('a tiny memtable is flushed more often than a real one', async () => {
  useTinyTables();
  const tiny = await flushes();
  useRealTables();
  const real = await flushes();
  assert.ok(tiny > 2 * real, `${tiny} flushes with tiny tables, ${real} with real ones`);
});

test.run();
