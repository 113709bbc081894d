/** Backups, exports, restores and erasures of stores that have lost a range of keys. */
// long: it damages a store for each form
import assert from 'node:assert/strict';
import { readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import { storeOf } from '../../../src/api/database/index.ts';
import {
  type LostKeyRange,
  open,
  restore,
  type Themis,
  type ThemisOptions,
} from '../../../src/index.ts';
import { codeOf, KiB, MiB, must } from '../../../src/runtime/base/index.ts';
import { openArchive, rehearse } from '../../../src/store/backup/index.ts';
import { Omissions } from '../../../src/store/backup/omissions.ts';
import { keyAt, load, valueAt } from '../../crash/large-state.ts';
import { testAddon } from '../../fixtures/addon.ts';
import { changeFile, tablesOf, wreckTable } from '../../fixtures/table-damage.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { useRealTables, useTinyTables } from '../../fixtures/tiny-tables.ts';
import { runCli } from '../../tools/cli/spawn-cli.ts';
import { Stepped, stateAt } from './archive/archived.ts';

const records = 3_000;
const small = { segmentBytes: MiB, snapshotLogBytes: MiB, cacheBytes: MiB } as const;
const env = { THEMIS_SEGMENT_BYTES: `${small.segmentBytes}` };
const refusal = { code: 'THEMIS_FOLDER_INVALID', message: /back up into a new folder/ };

test.before(() => useTinyTables({ writeBufferBytes: MiB, fileBytes: 512 * KiB }));
test.after(useRealTables);

/** A closed store with a sound backup. Its log cannot stand in for a table. */
async function soundStore(options: ThemisOptions) {
  const root = temporaryFolder();
  const [location, earlier] = [join(root, 'store'), join(root, 'earlier')];
  const db = await open(location, { ...small, ...options });
  for (let round = 0; round < 2; round++) await load(db, 0, records);
  await db.compactRange('', '~');
  await db.takeSnapshot();
  await db.backup(earlier);
  await db.close();
  return { root, location, earlier };
}

/** Also removes the parity across tables, which would repair one. */
function wreck(shard: string): void {
  for (const name of readdirSync(shard, { recursive: true }).map(String)) {
    if (name.endsWith('.parity')) rmSync(join(shard, name));
  }
  const bySize = tablesOf(join(shard, 'state')).sort((a, b) => statSync(b).size - statSync(a).size);
  const table = must(bySize[0], 'the state has tables');
  // A run of blocks, so that the range has several keys.
  changeFile(table, (bytes) => bytes.fill(0x55, 100 * KiB, 120 * KiB));
  wreckTable(table, (110 * KiB) / statSync(table).size);
}

async function numbersIn(location: string): Promise<Set<number>> {
  const db = await open(location, { readOnly: true });
  const entries = await db.iterator().all();
  await db.close();
  const numbers = entries.map(([key]) => Number(key.slice(4)));
  assert.ok(entries.every(([, value], at) => value === valueAt(numbers[at] ?? -1)));
  return new Set(numbers);
}

function missingOf(found: ReadonlySet<number>): number[] {
  return Array.from({ length: records }, (_, at) => at).filter((at) => !found.has(at));
}

/** Resolves with the numbers of the missing records. */
async function assertBackups(db: Themis, root: string, earlier: string): Promise<number[]> {
  const backup = join(root, 'backup');
  await assert.rejects(db.backup(backup), { code: 'THEMIS_RANGE_DAMAGED' });
  const ranges: LostKeyRange[] = [];
  const onLost = (_: Buffer, range?: LostKeyRange) => ranges.push(must(range, 'no value is large'));
  await assert.rejects(db.backup(earlier, { onLost }), { code: 'THEMIS_FOLDER_INVALID' });
  assert.equal((await numbersIn(earlier)).size, records, 'the last copy stays');
  ranges.length = 0;
  await db.backup(backup, { onLost });
  const { findings } = await restore(backup, join(root, 'restored'));
  const missing = missingOf(await numbersIn(join(root, 'restored')));
  assert.ok(missing.length > 0 && missing.length < 40, `${missing.length} records are missing`);
  for (const key of missing.map((at) => Buffer.from(keyAt(at)))) {
    assert.ok(ranges.some(({ gte, lt }) => key.compare(gte) >= 0 && !(lt && key.compare(lt) >= 0)));
  }
  assert.match(`${findings}`, /^The backup lacks keys that its store had lost: from "key-/);
  assert.ok(`${findings}`.includes(`from "${ranges[0]?.gte}" to "key-`));
  assert.equal((await db.backup(backup, { onLost })).written, 0, 'the next night goes on');
  await assertCopies(root, earlier, findings);
  const restored = await open(join(root, 'restored'));
  await assert.rejects(restored.backup(earlier), refusal).finally(() => restored.close());
  return missing;
}

/** The partial backup is the source of further backups. */
async function assertCopies(root: string, earlier: string, findings: readonly string[]) {
  const partial = await open(join(root, 'backup'), { readOnly: true });
  try {
    await assert.rejects(partial.backup(earlier), { code: 'THEMIS_FOLDER_INVALID' });
    for (let night = 0; night < 2; night++) await partial.backup(join(root, 'offsite'));
  } finally {
    await partial.close();
  }
  assert.equal((await numbersIn(earlier)).size, records, 'a partial backup spares the last copy');
  assert.deepEqual((await restore(join(root, 'offsite'), join(root, 'copied'))).findings, findings);
}

/** A store that has accepted a loss, and its restored copy, update only the later backups. */
async function assertNewFolder(db: Themis, root: string, earlier: string): Promise<void> {
  const [later, copy] = [join(root, 'later'), join(root, 'later-restored')];
  await assert.rejects(db.backup(earlier), refusal);
  for (let night = 0; night < 2; night++) await db.backup(later);
  assert.deepEqual((await restore(later, copy)).findings, []);
  const restored = await open(copy);
  try {
    await assert.rejects(restored.backup(earlier), refusal);
    // The lineage passes, and only the original keeps the copy out.
    await assert.rejects(restored.backup(later), /that store is still running/);
  } finally {
    await restored.close();
  }
  assert.equal((await numbersIn(earlier)).size, records, 'the last copy stays');
}

testAddon('a store that was damaged while it was closed', async () => {
  const { root, location, earlier } = await soundStore({});
  wreck(location);
  const first = await open(location, small);
  await assert.rejects(first.keys().all(), { code: 'THEMIS_RANGE_DAMAGED' });
  await first.close();
  const db = await open(location, small);
  const missing = await assertBackups(db, root, earlier).finally(() => db.close());
  for (const order of [[], ['--reverse']]) {
    const { out, err } = await runCli(['export', '--dir', location, '--skip-lost', ...order], {
      cwd: root,
      env,
    });
    assert.match(err, /^lost, and left out: keys from "key-/m);
    assert.ok(out.endsWith(`{"entries":${records - missing.length}}\n`));
  }
  const healed = await open(location, { ...small, recovery: 'accept-loss' });
  await assertNewFolder(healed, root, earlier).finally(() => healed.close());
  const ofBackup = { cwd: root, env: { THEMIS_SEGMENT_BYTES: `${64 * MiB}` } };
  const { err } = await runCli(['export', '--dir', join(root, 'backup')], ofBackup);
  assert.match(err, /^note: The backup lacks keys that its store had lost: from "key-/m);
});

testAddon('after accept-loss the archive gets a new base, and stays sound', async () => {
  const { root, location } = await soundStore({});
  const archive = join(root, 'archive');
  const before = await Stepped.open(location, { archive }, small);
  await before.archiver.job;
  await before.step();
  await before.close();
  wreck(location);
  const damaged = await open(location, { ...small, archive });
  await assert.rejects(damaged.keys().all(), { code: 'THEMIS_RANGE_DAMAGED' });
  await damaged.close();
  const healing = { ...small, recovery: 'accept-loss' } as const;
  const after = await Stepped.open(location, { archive }, healing, before.time.nowMs + 1_000);
  await after.store.put(Buffer.from('new'), Buffer.from('1'));
  for (let round = 0; round < 5; round++) {
    await after.step();
    await after.archiver.job;
  }
  await after.close();
  const { spans, entries } = await rehearse(await openArchive(archive), () => undefined);
  assert.equal(spans.flatMap(({ bases }) => bases).length, 2);
  assert.ok(entries < records, `${entries} entries`);
  assert.equal(Object.keys(await stateAt(archive, before.time.nowMs)).length, records);
});

testAddon('a store that finds the damage while it runs', async () => {
  const { root, location, earlier } = await soundStore({});
  const db = await open(location, small);
  wreck(location);
  await assertBackups(db, root, earlier).finally(() => db.close());
});

/** Runs `work` on a store in which one of two shards has lost a range. */
async function withLostShard(work: (db: Themis, root: string, earlier: string) => Promise<void>) {
  const { root, location, earlier } = await soundStore({ replicas: 1, shards: 2 });
  wreck(join(location, 'node-1/shards/group-1'));
  const db = await open(location, small);
  const scan = () => db.keys().all();
  try {
    // The first read may end while the replica salvages its state.
    for (let tries = 0; (await scan().catch(codeOf)) !== 'THEMIS_RANGE_DAMAGED'; tries++) {
      assert.ok(tries < 100, 'the range is lost');
    }
    await work(db, root, earlier);
  } finally {
    await db.close();
  }
}

function assertOneShard(db: Themis, missing: readonly number[]): void {
  const shardOf = (at: number) => storeOf(db).router?.shardOf(Buffer.from(keyAt(at)));
  assert.deepEqual(new Set(missing.map(shardOf)), new Set([1]));
  const span = Math.max(...missing) - Math.min(...missing) + 1;
  assert.ok(span > missing.length, 'the range has keys of the other shard');
}

testAddon('the other shards keep their keys within the range', () =>
  withLostShard(async (db, root, earlier) => {
    const missing = await assertBackups(db, root, earlier);
    assertOneShard(db, missing);
    // A backup cannot distinguish this deletion from a loss in the second shard.
    const key = keyAt(
      must(
        missing.find((at) => !missing.includes(at + 1)),
        'a gap',
      ) + 1,
    );
    await db.del(key);
    await assert.rejects(db.backup(join(root, 'backup'), { onLost: () => undefined }), {
      code: 'THEMIS_FOLDER_INVALID',
      message: new RegExp(`has the key "${key}"`),
    });
  }),
);

testAddon('a command skips the range of a store that another process has open', () =>
  withLostShard(async (db, root) => {
    const command = ['backup', join(root, 'backup'), '--dir', db.location];
    assert.match((await runCli(command, { cwd: root, env })).err, /With --skip-lost, such ranges/);
    const { err } = await runCli([...command, '--skip-lost'], { cwd: root, env });
    assert.match(err, /^lost, and left out: keys/m);
    assertOneShard(db, missingOf(await numbersIn(join(root, 'backup'))));
  }),
);

test('omissions join ranges in any order, and cover the keys that they only count', () => {
  const omissions = new Omissions();
  const covered = () => [...'abcdefgh'].filter((key) => omissions.mayInclude(Buffer.from(key)));
  for (const [from = '', to] of ['eg', 'bc', 'ef', 'df', 'h']) {
    omissions.addRange({ from: Buffer.from(from), to: to === undefined ? null : Buffer.from(to) });
  }
  assert.deepEqual(covered(), [...'bdefh']);
  assert.match(`${omissions.findings}`, /: from "b" to "c", from "d" to "g", from "h" to the end/);
  const long = Buffer.alloc(1_000, 'a');
  for (let count = 0; count < 1_000; count++) omissions.addKey(long);
  assert.ok(omissions.mayInclude(long));
  assert.deepEqual(covered(), [...'bdefh']);
  omissions.addKey(long);
  assert.deepEqual(covered(), [...'abcdefgh']);
});

const erasedForms = [
  ['plain', {}, '.', {}],
  ['replicas', { replicas: 1, shards: 2 }, 'node-1/shards/group-1', { node: 1, shard: 1 }],
] as const;

for (const [form, options, shard, where] of erasedForms) {
  testAddon(
    `${form}: after accept-loss an erasure succeeds, and the earlier backup stays`,
    async () => {
      const { root, location, earlier } = await soundStore(options);
      const drop = { history: 'drop' } as const;
      const hints = { heldBy: [{ cause: 'damage', ...where }] };
      const expected = { code: 'THEMIS_ERASURE_INCOMPLETE', hints, message: /accept-loss/ };
      wreck(join(location, shard));
      // The first erasure finds the damage. The second open knows of it.
      for (let opens = 0; opens < 2; opens++) {
        const db = await open(location, small);
        try {
          await assert.rejects(db.compactRange(drop), expected);
          await assert.rejects(db.compactRange(drop), expected);
        } finally {
          await db.close();
        }
      }
      const healed = await open(location, { ...small, recovery: 'accept-loss' });
      try {
        await healed.compactRange(drop);
        await assertNewFolder(healed, root, earlier);
        const { err } = await runCli(['backup', earlier, '--dir', location], { cwd: root, env });
        assert.match(err, refusal.message);
      } finally {
        await healed.close();
      }
    },
  );
}

test.run();
