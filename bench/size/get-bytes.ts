/**
 * The bytes that a random get reads from files, whether the system has them cached or not.
 * Linux only. A folder that exists is not loaded again.
 *
 *   npm run bench:gets -- <folder> <gigabytes>
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { open } from '../../src/index.ts';
import { KiB, MiB } from '../../src/runtime/base/index.ts';
import { checkRecord, type JsonRecord, makeRecord, recordBytes } from './records.ts';

const [folder = '', gigabytes] = process.argv.slice(2);
const records = Math.floor((Number(gigabytes) * 1e9) / recordBytes);
// Incompressible records make the longest blocks.
const set = { records, isSequential: false, isIncompressible: true };
const batchRecords = 1_000;
const rounds = [1_000, 10_000, 10_000, 10_000];

function keyOf(id: number): string {
  return createHash('md5').update(String(id)).digest('hex').slice(0, 16);
}

function counter(name: 'rchar' | 'syscr' | 'read_bytes'): number {
  return Number(new RegExp(`${name}: (\\d+)`).exec(readFileSync('/proc/self/io', 'latin1'))?.[1]);
}

if (!existsSync(folder)) {
  const db = await open<string, JsonRecord>(folder, { valueEncoding: 'json' });
  for (let first = 0; first < records; first += batchRecords) {
    const ids = Array.from(
      { length: Math.min(batchRecords, records - first) },
      (_, i) => first + i,
    );
    await db.batch(
      ids.map((id) => ({ type: 'put', key: keyOf(id), value: makeRecord(set, id, 1) })),
    );
  }
  await db.close();
}

// The cache of values is too small to answer, and the audit pauses after its first step.
const options = { valueEncoding: 'json', cacheBytes: MiB, scrubBytesPerSecond: 64 * KiB } as const;
const db = await open<string, JsonRecord>(folder, options);
// Wait for that step, and for the compactions that the load has left.
for (let read = 0; counter('rchar') - read > MiB; await setTimeout(4_000)) {
  read = counter('rchar');
}
const tables = readdirSync(`${folder}/state`).filter((name) => name.endsWith('.ldb'));
console.log(`${tables.length} tables`);
for (const gets of rounds) {
  const names = ['rchar', 'syscr', 'read_bytes'] as const;
  const before = names.map(counter);
  for (let i = 0; i < gets; i++) {
    const id = Math.floor(Math.random() * records);
    checkRecord(set, await db.get(keyOf(id)), id, 1);
  }
  const [bytes, calls, fromDisk] = names.map((name, at) =>
    ((counter(name) - (before[at] ?? 0)) / gets).toFixed(1),
  );
  console.log(`${gets} gets, each: ${bytes} bytes in ${calls} reads, ${fromDisk} from the disk`);
}
await db.close();
