/** A restore into three nodes with four shards, beside batched puts of the same entries. */
import type { ChildProcess } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { inLanes } from '../../src/base/index.js';
import { connect, open, restore, type Themis } from '../../src/index.js';
import { startNodes } from './themis-members.js';

const { values } = parseArgs({ options: { keys: { type: 'string', default: '1000000' } } });
const keys = Number(values.keys);
const batchKeys = 1_000;
const batchesAtOnce = 8;

function putAll(db: Themis): Promise<void> {
  return inLanes(Math.ceil(keys / batchKeys), batchesAtOnce, (batch) => {
    const operations = Array.from({ length: batchKeys }, (_, at) => {
      const key = `key:${String(batch * batchKeys + at).padStart(8, '0')}`;
      return { type: 'put', key, value: key.padEnd(100, key) } as const;
    });
    return db.batch(operations);
  });
}

/** Of this process and the nodes, in seconds. Linux counts in hundredths. */
function processorSeconds(nodes: readonly ChildProcess[]): number {
  const ticks = [process, ...nodes].map(({ pid }) => {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
    return Number(fields[11]) + Number(fields[12]);
  });
  return ticks.reduce((sum, one) => sum + one) / 100;
}

/** Keys a second, in a new cluster. */
async function rateOf(name: string, fill: (db: Themis) => Promise<unknown>): Promise<number> {
  const nodes = await startNodes(path.join(folder, name), 3, { shards: 4 });
  try {
    const db = await connect(nodes.addresses, { insecure: true });
    const [beganMs, before] = [performance.now(), processorSeconds(nodes.processes)];
    await fill(db);
    const rate = Math.round((1000 * keys) / (performance.now() - beganMs));
    const seconds = processorSeconds(nodes.processes) - before;
    await db.close();
    console.log(`${name}: ${rate} keys/s, ${seconds.toFixed(1)} s of processor time`);
    return rate;
  } finally {
    await nodes.close();
    rmSync(path.join(folder, name), { recursive: true, force: true });
  }
}

const folder = mkdtempSync(path.join(tmpdir(), 'themis-restore-'));
try {
  // Any closed store is a source.
  const source = await open(path.join(folder, 'source'));
  await putAll(source);
  await source.close();
  const restored = await rateOf('restore', (db) => restore(source.location, db));
  const batched = await rateOf('batches', putAll);
  console.log(`restore / batches: ${(restored / batched).toFixed(2)}`);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
