// real-time: stores on real files, whose threads work while the test waits
/** The space that a store frees when its writes pause. The test ends each period of the pause. */
import { randomBytes } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/index.ts';
import { KiB, MiB } from '../../../../src/runtime/base/index.ts';
import { limits, validateOptions } from '../../../../src/runtime/config/index.ts';
import { EventLog } from '../../../../src/runtime/events/index.ts';
import { folderBytes, nodeClock, nodeTimers } from '../../../../src/runtime/io/index.ts';
import { type SpaceLevel, spaceLevels } from '../../../../src/storage/wal/index.ts';
import { createNodeBackend } from '../../../../src/store/core/backend/backend-node.ts';
import { IdleCleanup } from '../../../../src/store/core/index.ts';
import { openStoreOn } from '../../../../src/store/core/plain/open-store.ts';
import { keyAt, load, readers, valueAt } from '../../../crash/large-state.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../promises/trial.ts';

/** Real timers, except for those of `pauseMs`, which `endPeriod` fires. */
function pauseTimers() {
  const real = nodeTimers();
  const due = new Set<() => void>();
  const every: typeof real.every = (ms, callback) => {
    if (ms !== limits.pauseMs) return real.every(ms, callback);
    due.add(callback);
    return { cancel: () => void due.delete(callback) };
  };
  const endPeriod = (): void => {
    for (const callback of due) callback();
  };
  return { timers: { ...real, every }, endPeriod };
}

/** The numbers of the periods after which the log rests. */
async function restsAfter(periodsBytes: readonly number[], spaceLevel: SpaceLevel, lateBytes = 0) {
  const { timers, endPeriod } = pauseTimers();
  const rests: number[] = [];
  let period = 0;
  const log = { appendedBytes: 0, spaceLevel, rest: async () => void rests.push(period) };
  const cleanUp = async () => (log.appendedBytes += lateBytes);
  const backend = { timers, events: new EventLog(nodeClock()) };
  const cleanup = new IdleCleanup({ backend, log, rest: { cleanUp } });
  for (const bytes of periodsBytes) {
    period++;
    log.appendedBytes += bytes;
    endPeriod();
    await setImmediate();
  }
  cleanup.close();
  return rests;
}

test('cleanups follow a pause ever more rarely, and never writes or a full disk', async () => {
  const { ok, deletesOnly } = spaceLevels;
  assert.equal(await restsAfter(new Array(200).fill(0), ok), [1, 3, 6, 9, 18, 36, 72]);
  assert.equal(await restsAfter([MiB, MiB, 0, MiB, KiB], ok), [3, 5]);
  assert.equal(await restsAfter([0, 0, 0, 40 * KiB, 40 * KiB], ok), [1, 3, 5]);
  assert.equal(await restsAfter([0, 0, 0], deletesOnly), []);
  assert.equal(await restsAfter([0], ok, MiB), [], 'writes resume during the cleanup');
});

test('a paused store keeps no replaced table, no long log and small reserves', async () => {
  const folder = join(temporaryFolder(), 'store');
  const { timers, endPeriod } = pauseTimers();
  const options = validateOptions(folder, {});
  const { kernel, coder, computeThreads, deviceThreads } = options;
  const sizes = { computeThreads, deviceThreads, cacheBytes: MiB };
  const backend = { ...createNodeBackend({ kernel, coder, ...sizes }), timers };
  const store = await openStoreOn(backend, options);
  const records = 3_000;
  const puts = Array.from({ length: records }, (_, at) => {
    return { type: 'put', key: Buffer.from(keyAt(at)), value: Buffer.from(valueAt(at)) } as const;
  });
  const filesIn = (name: string, ending: string) =>
    readdirSync(join(folder, name), { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith(ending))
      .map((file) => statSync(join(folder, name, file)));
  try {
    await store.write(puts);
    await store.space.cleanUp(() => true);
    await store.takeSnapshot();
    await store.write(puts);
    // Unlike `compactRange`, a compaction in the background leaves the snapshot as it is.
    const state = await backend.openReadHandle(join(folder, 'state'));
    await store.space.totals();
    await state.compact(new Uint8Array(0), Uint8Array.of(0xff, 0xff));
    await state.close();
    await store.write(puts.slice(0, 500));
    const replaced = () => filesIn('snapshots', '.ldb').filter(({ nlink }) => nlink === 1);
    assert.is(replaced().length > 0, backend.repairsTables);
    const before = await folderBytes(folder);
    endPeriod();
    endPeriod();
    await until('the reserve shrinks', () => statSync(join(folder, 'log/reserve')).size === MiB);
    assert.equal(replaced(), []);
    if (backend.repairsTables)
      assert.equal(
        filesIn('log', '.wal').map(({ size }) => size),
        [256 * KiB],
      );
    assert.ok(filesIn('state', '.log').every(({ size }) => size < 64 * KiB));
    assert.ok((await folderBytes(folder)) < before);
  } finally {
    await store.close();
  }
  const db = await open(folder);
  await readers['iterator']?.(db, records).finally(() => db.close());
});

test('a pause joins the tables of sorted input, also in the snapshot', async () => {
  const folder = join(temporaryFolder(), 'store');
  const options = validateOptions(folder, {});
  const { kernel, coder, computeThreads, deviceThreads } = options;
  const sizes = { computeThreads, deviceThreads, cacheBytes: MiB };
  const backend = createNodeBackend({ kernel, coder, ...sizes });
  const store = await openStoreOn(backend, options);
  const rounds = 8;
  const perRound = 400;
  const longTables = () =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) => {
      const size = statSync(join(folder, file), { throwIfNoEntry: false })?.size ?? 0;
      return file.endsWith('.ldb') && size > 64 * KiB;
    }).length;
  const entries = Array.from({ length: rounds * perRound }, (_, at) => {
    return { type: 'put', key: Buffer.from(`${10_000 + at}`), value: randomBytes(KiB) } as const;
  });
  try {
    for (let first = 0; first < entries.length; first += perRound) {
      await store.write(entries.slice(first, first + perRound));
      await store.space.cleanUp(() => false);
    }
    await store.takeSnapshot();
    if (backend.repairsTables) assert.ok(longTables() >= 2 * rounds, 'writes postpone the join');
    await store.space.cleanUp(() => true);
    await until('the tables are joined', () => longTables() < rounds);
    for (const { key, value } of entries) assert.ok((await store.get(key))?.equals(value));
  } finally {
    await store.close();
  }
});

for (const options of [{}, { replicas: 1 }]) {
  test(`contents() has the history apart, with ${JSON.stringify(options)}`, async () => {
    const db = await open(join(temporaryFolder(), 'store'), options);
    try {
      assert.is((await db.contents()).historyBytes, 0);
      // The first segment has 256 KiB, and the second 1 MiB.
      for (let first = 0; first < 200; first += 20) await load(db, first, first + 20);
      const { diskBytes, historyBytes } = await db.contents();
      assert.ok(historyBytes > 128 * KiB && historyBytes < 512 * KiB, `${historyBytes}`);
      assert.ok(diskBytes > historyBytes);
    } finally {
      await db.close();
    }
  });
}

test.run();
