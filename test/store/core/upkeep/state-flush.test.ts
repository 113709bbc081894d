// real-time: stores on real files, whose threads work while the test waits
/** The flush after a pause, on real files and in every form; crash/quiet-store has its schedule. */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/index.ts';
import { KiB, MiB } from '../../../../src/runtime/base/index.ts';
import { limits, validateOptions } from '../../../../src/runtime/config/index.ts';
import { nodeTimers, type Timers, unlessRefused } from '../../../../src/runtime/io/index.ts';
import { createNodeBackend } from '../../../../src/store/core/backend/backend-node.ts';
import { openStoreOn } from '../../../../src/store/core/plain/open-store.ts';
import { testAddon } from '../../../fixtures/addon.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../promises/trial.ts';

const entry = new URL('../../../../dist/bundle/index.js', import.meta.url).href;

function filesIn(folder: string, pattern: RegExp): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => pattern.test(name)).map((name) => join(folder, name));
}

function bytesIn(folder: string, pattern: RegExp): number {
  const sizes = filesIn(folder, pattern).map((path) => statSync(path, { throwIfNoEntry: false }));
  return sizes.reduce((sum, stat) => sum + (stat?.size ?? 0), 0);
}

/** Opens a plain store whose timers the test changes. */
async function openWith(folder: string, changed: (real: Timers) => Partial<Timers>) {
  const options = validateOptions(folder, {});
  const { kernel, coder, computeThreads, deviceThreads } = options;
  const backend = createNodeBackend({ kernel, coder, computeThreads, deviceThreads });
  const timers = { ...nodeTimers(), ...changed(nodeTimers()) };
  return { backend, store: await openStoreOn({ ...backend, timers }, options) };
}

const keys = Array.from({ length: 20 }, (_, n) => `order ${1000 + n}`);
const last = 'the last order';
const hasLast = (path: string) => unlessRefused(() => readFileSync(path).includes(last)) === true;

/** Writes the keys in another process, and kills it once so many states have flushed them. */
async function killedAfterPause(options: object, copies: number): Promise<string> {
  const folder = temporaryFolder();
  const program = `import { open } from '${entry}';
    const db = await open(process.argv[1], ${JSON.stringify({ ...options, compression: false })});
    for (const key of ${JSON.stringify(keys)}) await db.put(key, 'paid');
    await db.put('${keys.at(-1)}', '${last}');
    console.log('written');
    process.stdin.resume();`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program, folder]);
  const exited = once(child, 'exit');
  // LevelDB deletes its previous log when the MANIFEST names the table.
  const isNamed = (table: string) => filesIn(dirname(table), /\.log$/).length === 1;
  try {
    await Promise.race([once(child.stdout, 'data'), exited]);
    await until('tables have the last write', () => {
      return (
        filesIn(folder, /\.ldb$/)
          .filter(hasLast)
          .filter(isNamed).length >= copies
      );
    });
  } finally {
    child.kill('SIGKILL');
    await exited;
  }
  return folder;
}

const forms = [{}, { shared: true }, { replicas: 1, shards: 1 }, { replicas: 3, shards: 1 }];
for (const options of forms) {
  testAddon(`a bit flips in every log after a pause: ${JSON.stringify(options)}`, async () => {
    const copies = options.replicas ?? 1;
    const folder = await killedAfterPause(options, copies);
    const logs = filesIn(folder, /\.wal$/).filter(hasLast);
    assert.is(logs.length, copies);
    for (const path of logs) {
      const bytes = readFileSync(path);
      const at = bytes.indexOf('order 1009');
      bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
      writeFileSync(path, bytes);
    }
    await using db = await open(folder, options);
    assert.equal(await db.keys().all(), keys);
    await db.put('later', '1');
  });
}

testAddon('thousands of writes, one a minute, leave few files and bytes', async () => {
  const folder = temporaryFolder();
  const checks = new Map<number, (() => void)[]>([
    [limits.flushCheckMs, []],
    [limits.pauseMs, []],
  ]);
  const { backend, store } = await openWith(folder, (real) => ({
    every: (ms, task) => (checks.get(ms)?.push(task) ? { cancel() {} } : real.every(ms, task)),
  }));
  const state = await backend.openReadHandle(join(folder, 'state'));
  const passMinute = async (): Promise<void> => {
    for (const [ms, tasks] of checks) {
      for (let left = 60_000 / ms; left > 0; left--) for (const task of tasks) task();
    }
    await setTimeout(1);
  };
  let [filesMax, stateBytesMax, bytesMax] = [0, 0, 0];
  try {
    for (let minute = 0; minute < 2_000; minute++) {
      // Rising keys make tables that no compaction needs to merge; then a key is replaced.
      const key = Buffer.from(minute < 1_500 ? `reading ${10_000 + minute}` : 'latest');
      await store.put(key, randomBytes(100));
      await store.directTables();
      do await passMinute();
      while (state.tables?.unflushedBytes() !== 0);
      if (minute % 50 !== 49) continue;
      filesMax = Math.max(filesMax, filesIn(folder, /./).length);
      stateBytesMax = Math.max(stateBytesMax, bytesIn(folder, /^state/));
      bytesMax = Math.max(bytesMax, bytesIn(folder, /./));
    }
  } finally {
    await state.close();
    await store.close();
  }
  const found = JSON.stringify({ filesMax, stateBytesMax, bytesMax });
  assert.ok(filesMax < 100 && stateBytesMax < 2 * MiB && bytesMax < 32 * MiB, found);
});

testAddon('a short run shortens the log that a kill has left, also if it only reads', async () => {
  const [source, folder] = [temporaryFolder(), temporaryFolder()];
  const waitingAtClose = (real: Timers): Partial<Timers> => ({
    after: (ms, task) => real.after(ms === limits.closeRestMs ? 600_000 : ms, task),
  });
  await using db = await open<string, Buffer>(source, { valueEncoding: 'buffer' });
  for (const key of keys) await db.put(key, randomBytes(60 * KiB));
  for (const key of keys) await db.put(key, randomBytes(60 * KiB));
  cpSync(source, folder, { recursive: true, filter: (path) => !statSync(path).isSocket() });
  const before = bytesIn(folder, /\.wal$/);
  assert.ok(before > 4 * MiB);
  await (await open(folder, { readOnly: true })).close();
  assert.is(bytesIn(folder, /\.wal$/), before);
  await (await openWith(folder, waitingAtClose)).store.close();
  assert.is(bytesIn(folder, /\.wal$/), 256 * KiB);
  await using again = await open(folder);
  assert.equal(await again.keys().all(), keys);
});

test.run();
