/** What `openMemory` takes from the machine, and what it refuses. */
// own process: it measures the heap
import { spawnSync } from 'node:child_process';
import { setImmediate } from 'node:timers';
import { fileURLToPath } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { openMemory } from '../../../../src/index.ts';
import { inMemoryOnly } from '../../../../src/store/health/index.ts';
import { KiB, MiB, refused, until, wrong } from '../../../promises/trial.ts';

test('it touches no file, starts no thread, loads no addon, and keeps no process alive', () => {
  const child = fileURLToPath(new URL('./child.ts', import.meta.url));
  const ended = spawnSync(process.execPath, [child], { timeout: 120_000, encoding: 'utf8' });
  assert.is(ended.status, 0, ended.stderr);
  assert.equal(JSON.parse(ended.stdout), { used: [], verdict: 'healthy', caveats: [inMemoryOnly] });
});

test('options that need a disk, a thread, the addon or a cluster are refused', async () => {
  const needy = { replicas: 3, readOnly: true, archive: 'a', devices: ['a'], kernel: 'addon' };
  for (const [name, value] of Object.entries({ ...needy, computeThreads: 1, location: 'a' })) {
    const error = await openMemory({ [name]: value }).catch((thrown) => thrown);
    assert.match(
      `${error.code} ${error.message}`,
      `THEMIS_CONFIG_INVALID openMemory takes no ${name}`,
    );
  }
  for (const given of ['./folder', null, { valueEncodin: 'json' }, { cacheBytes: -1 }]) {
    await refused('THEMIS_CONFIG_INVALID', openMemory(wrong<object>(given)));
  }
});

test('databases share nothing', async () => {
  const [db, other] = await Promise.all([openMemory(), openMemory()]);
  await db.put('a', 'v');
  assert.equal([await other.has('a'), db.location === other.location], [false, false]);
  await Promise.all([db.close(), other.close()]);
});

test('a loop of calls lets the event loop turn', async () => {
  const db = await openMemory();
  const calls = {
    put: () => db.put('a', 'v'),
    get: () => db.get('none'),
    getEntry: () => db.getEntry('none'),
    hasMany: () => db.hasMany(['none', 'a']),
    count: () => db.count({ prefix: 'none' }),
    reverse: () => db.keys({ prefix: 'none', reverse: true }).all(),
  };
  for (const [name, call] of Object.entries(calls)) {
    let hasTurned = false;
    setImmediate(() => {
      hasTurned = true;
    });
    for (let at = 0; at < 5_000 && !hasTurned; at++) await call();
    assert.ok(hasTurned, name);
  }
  await db.close();
});

setFlagsFromString('--expose-gc');
const collect: () => void = runInNewContext('gc');

function heldBytes(): number {
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

for (const [where, bytes] of Object.entries({ log: 60 * KiB, devices: MiB })) {
  test(`values that were replaced do not pile up in the ${where}`, async () => {
    const db = await openMemory({
      redundancy: 'NONE',
      snapshotLogBytes: MiB,
      segmentBytes: 2 * MiB,
    });
    const value = 'x'.repeat(bytes);
    await db.put('a', value);
    const mostBytes = heldBytes() + 32 * MiB;
    for (let sum = 0; sum < 64 * MiB; sum += bytes) await db.put('a', value);
    await until('the memory is freed', () => heldBytes() < mostBytes);
    await db.close();
  });
}

test('by default the log is cut long before that of a store in a folder', async () => {
  const db = await openMemory();
  const value = 'x'.repeat(60 * KiB);
  for (let sum = 0; sum < 40 * MiB; sum += value.length) await db.put('a', value);
  await until('a snapshot is taken', async () => (await db.info()).snapshotIndex > 0);
  await db.close();
});

test.run();
