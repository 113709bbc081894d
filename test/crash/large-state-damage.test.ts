/**
 * A large state has no second copy. Still any one of its files may suffer anything while the store
 * is closed: no call fails, and every value is the right one.
 */
// long: it damages states of real size
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../src/index.ts';
import { codeOf, GiB, must } from '../../src/runtime/base/index.ts';
import { limits } from '../../src/runtime/config/index.ts';
import { nodeFileSystem } from '../../src/runtime/io/index.ts';
import { openLevelStore, toStoredKey } from '../../src/storage/state/index.ts';
import { findState } from '../../src/store/core/index.ts';
import { hasAddon } from '../fixtures/addon.ts';
import { changeFile, rotTable, tablesOf, wreckTable } from '../fixtures/table-damage.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { until } from '../promises/trial.ts';
import {
  audited,
  closeWithLog,
  copyOf,
  keyAt,
  largeStore,
  load,
  readers,
  records,
  valueAt,
} from './large-state.ts';

const sound = hasAddon ? await largeStore() : '';
const fast = { scrubBytesPerSecond: GiB };
const { iterator: scanAll, get: getAll } = readers;

function testAddon(title: string, run: () => Promise<void>): void {
  if (!title.includes(process.argv[2] ?? '')) return;
  test(title, async () => (hasAddon ? run() : console.log(`skip: ${title}: needs the addon`)));
}

function snapshotIn(folder: string): string {
  const name = readdirSync(join(folder, 'snapshots')).find((one) => one.endsWith('.linked'));
  return join(folder, 'snapshots', must(name, 'a linked snapshot'));
}

const filesIn = (folder: string): string[] => readdirSync(folder).map((name) => join(folder, name));

/** The largest table of the state, which its snapshot has too. */
function sharedTable(folder: string): string {
  const tables = tablesOf(findState(nodeFileSystem(), folder)).filter(
    (path) => statSync(path).nlink > 1,
  );
  return must(tables.sort((a, b) => statSync(b).size - statSync(a).size)[0], 'a shared table');
}

const damages: Record<string, (path: string) => void> = {
  'a flipped bit': (path) =>
    changeFile(path, (bytes) => {
      const at = bytes.length >> 1;
      if (bytes.length > 0) bytes.writeUInt8(bytes.readUInt8(at) ^ 4, at);
    }),
  'noise in its middle third': (path) =>
    changeFile(
      path,
      (bytes) => void randomBytes(bytes.length / 3).copy(bytes, (bytes.length / 3) | 0),
    ),
  'its second half cut off': (path) => truncateSync(path, statSync(path).size >> 1),
  'no name': (path) => rmSync(path),
};

for (const [what, damage] of Object.entries(damages)) {
  testAddon(`each file of state and snapshot with ${what}`, async () => {
    const files = [...filesIn(join(sound, 'state')), ...filesIn(snapshotIn(sound))];
    const used = files.filter((path) => !/\/(LOG|LOG\.old|LOCK)$/.test(path));
    assert.ok(used.filter((path) => path.endsWith('.ldb')).length >= 5, used.join());
    for (const [at, name] of used.map((path) => relative(sound, path)).entries()) {
      const folder = copyOf(sound);
      damage(join(folder, name));
      // The second open meets what the first has repaired.
      for (const turn of [at, at + 1]) {
        const read = Object.values(readers)[turn % 3];
        const db = await open(folder);
        await read?.(db, records).catch((error) => assert.unreachable(`${name}: ${error}`));
        await db.close();
      }
      rmSync(folder, { recursive: true });
    }
  });
}

for (const options of [{}, { readOnly: true }, { kernel: 'portable' }] as const) {
  testAddon(`a lost state, and a destroyed table, with ${JSON.stringify(options)}`, async () => {
    for (const destroy of [
      (folder: string) => rmSync(join(folder, 'state'), { recursive: true }),
      (folder: string) => truncateSync(sharedTable(folder)),
      (folder: string) => wreckTable(sharedTable(folder)),
      (folder: string) => rotTable(sharedTable(folder)),
    ]) {
      const folder = copyOf(sound);
      destroy(folder);
      const tables = () =>
        Buffer.concat(tablesOf(snapshotIn(folder)).map((one) => readFileSync(one)));
      const before = tables();
      const db = await open(folder, options);
      await scanAll?.(db, records).catch((error) => assert.unreachable(`${destroy}: ${error}`));
      await db.close();
      if ('readOnly' in options) assert.ok(tables().equals(before), 'nothing was written');
    }
  });
}

testAddon('a table that is deleted while it is open comes back at the next snapshot', async () => {
  const folder = copyOf(sound);
  const db = await open(folder);
  await scanAll?.(db, records);
  rmSync(sharedTable(folder));
  await db.takeSnapshot().catch((error) => assert.is(codeOf(error), 'THEMIS_STATE_CORRUPT'));
  while ((await db.info()).stateRebuilds === 0) await setTimeout(20);
  await db.takeSnapshot();
  await scanAll?.(db, records);
  await db.close();
});

testAddon('rot costs no rebuild, not even for getSync, and health reports it', async () => {
  const folder = copyOf(sound);
  for (const table of tablesOf(join(folder, 'state'))) rotTable(table);
  const db = await open(folder);
  for (let number = 0; number < records; number++)
    assert.is(db.getSync(keyAt(number)), valueAt(number));
  const { verdict, findings, audit } = await db.health();
  assert.is((await db.info()).stateRebuilds, 0);
  assert.is(verdict, 'degraded');
  assert.match(findings.join(), /repaired by parity/);
  assert.ok(must(audit, 'the audit').repairedTables >= 2);
  await db.close();
});

testAddon(
  'the audit repairs what no call reads, so that later damage finds sound files',
  async () => {
    const parityOf = (folder: string) =>
      must(
        filesIn(snapshotIn(folder)).find((path) => path.endsWith('.parity')),
        'parity',
      );
    const cases: [(folder: string) => void, RegExp][] = [
      [(folder) => rotTable(sharedTable(folder)), /repaired by parity/],
      [(folder) => wreckTable(sharedTable(folder)), /The state was rebuilt/],
      [
        (folder) => changeFile(parityOf(folder), (bytes) => bytes.fill(7, 0, 9)),
        /parity is damaged/,
      ],
    ];
    const run = async ([damage, finding]: (typeof cases)[number]): Promise<void> => {
      const folder = copyOf(sound);
      damage(folder);
      const db = await open(folder, fast);
      await audited(db);
      while (!finding.test((await db.health()).findings.join())) await setTimeout(20);
      await db.takeSnapshot();
      await db.close();
      truncateSync(sharedTable(folder));
      const again = await open(folder);
      await scanAll?.(again, records);
      await again.close();
    };
    await Promise.all(cases.map(run));
  },
);

testAddon('the audit goes on after a restart where it was', async () => {
  const folder = copyOf(sound);
  const afterFirstStep = async () => {
    const db = await open(folder, { scrubBytesPerSecond: 64 * 1024 });
    for (;;) {
      const audit = must((await db.health()).audit, 'the audit');
      if (audit.checkedBytes > 0) return db.close().then(() => audit);
      await setTimeout(20);
    }
  };
  const [first, second] = [await afterFirstStep(), await afterFirstStep()];
  assert.ok(first.isRunning && first.checkedBytes < first.totalBytes, JSON.stringify(first));
  assert.ok(second.checkedBytes > first.checkedBytes, JSON.stringify([first, second]));
});

testAddon('a snapshot after a rebuild protects the rebuilt state', async () => {
  const folder = copyOf(sound);
  for (let round = 0; round < 3; round++) {
    wreckTable(sharedTable(folder));
    const db = await open(folder, { snapshotLogBytes: 4 << 20 });
    await getAll?.(db, records + 2_000 * round);
    await load(db, records + 2_000 * round, records + 2_000 * (round + 1));
    await load(db, 0, 10);
    await db.compactRange(keyAt(0), keyAt(1));
    await db.takeSnapshot();
    await db.close();
  }
});

testAddon('a snapshot protects the tables that stay when others of their group go', async () => {
  const folder = copyOf(sound);
  const names = () => tablesOf(snapshotIn(folder)).map((path) => basename(path));
  const before = names();
  const db = await open(folder, { snapshotLogBytes: 4 << 20 });
  // Each write also changes the state's own record, the last key, so only last keys spare tables.
  await load(db, records - 1_010, records - 1_000);
  // It takes a snapshot. A second one would group the tables that this one has missed.
  await db.compactRange(keyAt(records - 1_010), '~');
  await closeWithLog(db);
  const kept = names().filter((name) => before.includes(name));
  assert.ok(kept.length > 0 && kept.length < before.length, `${kept} of ${before}`);
  for (const name of kept) {
    const copy = copyOf(folder);
    wreckTable(join(snapshotIn(copy), name));
    const again = await open(copy);
    await scanAll?.(again, records);
    await again.close();
    rmSync(copy, { recursive: true });
  }
});

testAddon(
  'a snapshot follows compactions, and rebuilds new, regrouped and kept tables',
  async () => {
    const [folder, count] = [join(temporaryFolder(), 'store'), 24_000];
    const snapshots = () => readdirSync(join(folder, 'snapshots'));
    const names = (ending: string) =>
      readdirSync(snapshotIn(folder)).filter((name) => name.endsWith(ending));
    const db = await open(folder, { segmentBytes: 4 << 20 });
    await load(db, 0, count);
    // A second handle compacts without the snapshot that `compactRange` takes.
    const state = await openLevelStore(findState(nodeFileSystem(), folder));
    const rewrite = async (end: number) => {
      for (let number = 0; number < end; number += 1_000) {
        await state.tables?.rewrite(toStoredKey(Buffer.from(keyAt(number))));
      }
    };
    await db.compactRange('', '~');
    await rewrite(count);
    await db.takeSnapshot();
    const [[first], tables, parity] = [snapshots(), names('.ldb'), names('.parity')];
    assert.ok(tables.length > limits.groupTablesMax, `${tables}`);
    await load(db, count - 1, count);
    await rewrite(10_000);
    let wroteMs = Number.NEGATIVE_INFINITY;
    await until('the snapshot is renewed', async () => {
      // A pause of the writes would renew it, too.
      if (performance.now() - wroteMs > limits.pauseMs / 3) {
        await load(db, count - 50, count);
        wroteMs = performance.now();
      }
      return snapshots().every((name) => name !== first && name.endsWith('.linked'));
    });
    await state.close();
    assert.ok(
      names('.parity').some((name) => parity.includes(name)),
      'a group is kept',
    );
    await closeWithLog(db);
    const kept = names('.ldb').filter((name) => tables.includes(name));
    const added = names('.ldb').filter((name) => !tables.includes(name));
    for (const name of [added[0], kept[0], kept.at(-2)]) {
      truncateSync(join(snapshotIn(folder), must(name, 'a table')));
      const again = await open(folder);
      await scanAll?.(again, count);
      await closeWithLog(again);
    }
  },
);

testAddon('two destroyed tables of one group cost their keys, and no file is moved', async () => {
  const folder = copyOf(sound);
  for (let left = 2; left > 0; left--) truncateSync(sharedTable(folder), 1_000);
  // The marker that asks for a rebuild may outlast the close.
  const names = () =>
    [...filesIn(folder), ...filesIn(snapshotIn(folder))].filter(
      (path) => !path.endsWith('state.doubt'),
    );
  const before = names();
  const db = await open(folder);
  assert.is(await db.get(keyAt(0)).catch(codeOf), 'THEMIS_RANGE_DAMAGED');
  assert.is(await db.get(keyAt(records - 1)), valueAt(records - 1));
  await db.close();
  assert.equal(names(), before);
});

test.run();
