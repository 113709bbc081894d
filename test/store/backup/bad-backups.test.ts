/**
 * Backups that a disk or a person damaged, and places that take none: a restore gives everything
 * that was saved or nothing at all, and says which.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restore, storeOf } from '../../../src/api/database/index.ts';
import { restoreFrom } from '../../../src/api/database/restore.ts';
import { codeOf, MiB } from '../../../src/runtime/base/index.ts';
import { sourceOfStore } from '../../../src/store/backup/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { skip } from '../../runner/skip.ts';

const root = temporaryFolder();
const film = 'film '.repeat(50_000);

async function backedUp(): Promise<string> {
  const db = await open(path.join(root, 'source'));
  await db.batch(
    Array.from({ length: 200 }, (_, i) => ({ type: 'put', key: `k${i}`, value: `v${i}` })),
  );
  await db.put('film', film);
  const backup = path.join(root, 'backup');
  await db.backup(backup);
  await db.close();
  return backup;
}

type Damage = (file: string) => void;

/** Halfway through what was written; the files have room behind it. */
const flip: Damage = (file) => {
  const descriptor = fs.openSync(file, 'r+');
  const bytes = Buffer.alloc(MiB);
  const read = fs.readSync(descriptor, bytes, 0, MiB, 0);
  const at = Math.floor(bytes.subarray(0, read).findLastIndex((byte) => byte !== 0) / 2);
  fs.writeSync(descriptor, Buffer.of(bytes.readUInt8(at) ^ 0x40), 0, 1, at);
  fs.closeSync(descriptor);
};
const cut: Damage = (file) => fs.truncateSync(file, 100);
const remove: Damage = (file) => fs.rmSync(file);

const cases: readonly (readonly [Damage, RegExp, string])[] = [
  [flip, /^state\/.*\.ldb$/, 'ok'],
  [cut, /^device-0\/volumes\/.*\.volume$/, 'ok'],
  [remove, /^device-3\/device$/, 'ok'],
  [remove, /^state\/CURRENT$/, 'ok'],
  [remove, /^identity$/, 'THEMIS_FOLDER_INVALID'],
  [cut, /^superblock$/, 'THEMIS_SUPERBLOCK_CORRUPT'],
  [remove, /^log\/.*\.wal$/, 'THEMIS_LOG_CORRUPT'],
];

test('of a damaged backup everything is restored, or nothing and a reason', async () => {
  const backup = await backedUp();
  const files = fs.readdirSync(backup, { recursive: true }).map(String);
  const damaged = path.join(root, 'damaged');
  const restored = path.join(root, 'restored');
  for (const [damage, name, outcome] of cases) {
    // cpSync fills the holes of sparse files.
    execFileSync('cp', ['-a', '--sparse=always', backup, damaged]);
    const hit = files.filter((file) => name.test(file));
    assert.ok(hit.length > 0, String(name));
    for (const file of hit) damage(path.join(damaged, file));
    const before = stampsOf(damaged);
    const report = restore(damaged, restored);
    const result = await report.then(() => 'ok', codeOf);
    assert.equal(stampsOf(damaged), before, `${hit}: the backup is only read`);
    if (name.source.startsWith('^state')) {
      assert.match(`${(await report).findings}`, damage === flip ? 'by parity' : 'rebuilt');
    }
    assert.is(result, outcome, `${hit}`);
    assert.is(fs.existsSync(restored), outcome === 'ok', `${hit}`);
    if (outcome === 'ok') await assertWhole(restored);
    fs.rmSync(damaged, { recursive: true });
    fs.rmSync(restored, { recursive: true, force: true });
  }
});

test('a damaged backup is replaced, or refused as the target', async () => {
  const db = await open(path.join(root, 'replacing'));
  const entries = Array.from(
    { length: 1_200 },
    (_, i) => [`k${1_000 + i}`, randomBytes(7_500).toString('base64')] as const,
  );
  await db.batch(entries.map(([key, value]) => ({ type: 'put', key, value })));
  const outcomes = [
    [/^state\/.*\.ldb$/, 'ok'],
    [/^superblock$/, 'THEMIS_FOLDER_INVALID'],
  ] as const;
  const backup = path.join(root, 'replaced');
  await db.backup(backup);
  for (const [name, outcome] of outcomes) {
    const files = fs
      .readdirSync(backup, { recursive: true })
      .map(String)
      .filter((file) => name.test(file))
      .map((file) => path.join(backup, file));
    cut(String(files.toSorted((a, b) => fs.statSync(a).size - fs.statSync(b).size).at(-1)));
    assert.is(await db.backup(backup).then(() => 'ok', codeOf), outcome, String(name));
    if (outcome !== 'ok') continue;
    const copy = await open(backup, { readOnly: true });
    assert.equal(await copy.iterator().all(), entries);
    await copy.close();
  }
  await db.close();
});

test('a sound source has no findings, and stays as it is', async () => {
  const cluster = path.join(root, 'cluster');
  const db = await open(cluster, { replicas: 3, segmentBytes: 4 * MiB, computeThreads: 1 });
  await db.put('film', film);
  await db.close();
  for (const source of [path.join(root, 'backup'), cluster]) {
    const before = stampsOf(source);
    assert.equal((await restore(source, `${source}-restored`)).findings, []);
    assert.equal(stampsOf(source), before);
  }
});

const onFullDisk = 'a backup to a full disk is refused, and goes on when there is space';

test(onFullDisk, async () => {
  const disk = path.join(root, 'disk');
  fs.mkdirSync(disk);
  const mount = ['-t', 'tmpfs', '-o', 'size=16m,nosuid,nodev', 'themis-test', disk];
  if (spawnSync('mount', mount).status !== 0) return skip(onFullDisk, 'the right to mount');
  const db = await open(path.join(root, 'source'));
  try {
    const filler = path.join(disk, 'filler');
    fs.writeFileSync(filler, Buffer.alloc(16 * MiB - 200_000));
    const target = path.join(disk, 'backup');
    assert.is(await db.backup(target).then(() => 'ok', codeOf), 'THEMIS_DISK_FULL');
    assert.not(fs.existsSync(target));
    assert.is(await db.get('k7'), 'v7');
    fs.rmSync(filler);
    assert.is((await db.backup(target)).entries, 201);
    await assertWhole(target);
  } finally {
    await db.close();
    execFileSync('umount', ['--lazy', disk]);
  }
});

function stampsOf(folder: string): string[] {
  return fs.readdirSync(folder, { recursive: true }).map((name) => {
    const { size, mtimeMs } = fs.statSync(path.join(folder, String(name)));
    return `${name} ${size} ${mtimeMs}`;
  });
}

async function assertWhole(folder: string): Promise<void> {
  const db = await open(folder, { createIfMissing: false });
  assert.ok((await db.get('film')) === film);
  const keys = Array.from({ length: 200 }, (_, i) => `k${i}`);
  assert.equal(
    await db.getMany(keys),
    keys.map((key) => key.replace('k', 'v')),
  );
  await db.close();
}

/** Damages every fragment of a closed store that has this text. */
function rot(folder: string, text: string): void {
  for (const name of fs.readdirSync(folder, { recursive: true }).map(String)) {
    if (!name.endsWith('.volume')) continue;
    const descriptor = fs.openSync(path.join(folder, name), 'r+');
    const bytes = Buffer.alloc(32 * MiB);
    fs.readSync(descriptor, bytes, 0, bytes.length, 0);
    for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 50_000)) {
      fs.writeSync(descriptor, 'rot', at);
    }
    fs.closeSync(descriptor);
  }
}

test('a value that only one of store and copy has lost ends up in both', async () => {
  const [folder, backup] = [path.join(root, 'rotting'), path.join(root, 'rotting-backup')];
  const options = { redundancy: { copies: 2 } };
  const values = { lost: 'lost'.repeat(50_000), long: 'long'.repeat(4.25 * MiB), film };
  let db = await open(folder, options);
  for (const [key, value] of Object.entries(values))
    await db.putStream(key, Readable.from([value]));
  await db.backup(backup);
  await db.close();
  for (const text of ['lost', 'long']) rot(folder, text);
  rot(backup, 'film ');
  db = await open(folder, options);
  assert.is(await db.get('lost').catch(codeOf), 'THEMIS_BLOB_LOST');
  const { written, deleted } = await db.backup(backup, { onLost: () => assert.unreachable() });
  assert.equal({ written, deleted }, { written: 1, deleted: 0 });
  const copy = await open(backup, { readOnly: true });
  assert.ok((await copy.get('film')) === film);
  const source = sourceOfStore(storeOf(copy), backup);
  assert.is((await restoreFrom(source, db, { range: {} })).written, 2);
  for (const [key, value] of Object.entries(values)) assert.ok((await db.get(key)) === value, key);
  await Promise.all([copy.close(), db.close()]);
});

test('each copy of a backup names the large values that it lacks', async () => {
  const at = (name: string) => path.join(root, `lacking-${name}`);
  const options = { redundancy: { copies: 2 } };
  const onLost = () => undefined;
  let db = await open(at('store'), options);
  await db.put('picture', film);
  await db.backup(at('complete'));
  await db.put('picture', 'lost'.repeat(50_000));
  await db.close();
  rot(at('store'), 'lost');
  db = await open(at('store'), options);
  assert.is(await db.backup(at('complete'), { onLost }).catch(codeOf), 'THEMIS_FOLDER_INVALID');
  await db.backup(at('partial'), { onLost }).finally(() => db.close());
  db = await open(at('partial'), { readOnly: true });
  assert.is(await db.backup(at('complete')).catch(codeOf), 'THEMIS_FOLDER_INVALID');
  await db.backup(at('offsite')).finally(() => db.close());
  db = await open(at('complete'), { readOnly: true });
  assert.ok((await db.get('picture').finally(() => db.close())) === film);
  for (const name of ['partial', 'offsite']) {
    assert.equal((await restore(at(name), at(`${name}-restored`))).findings, [
      'The backup lacks large values that its store had lost: "picture".',
    ]);
  }
  await restore(at('store'), at('skipped'), { onLost });
  // Each restore has accepted the loss, and so have the descendants of its store.
  for (const name of ['partial-restored', 'skipped', 'skipped-next']) {
    db = await open(at(name));
    assert.match(await db.backup(at('complete')).then(String, String), 'into a new folder');
    for (let night = 0; night < 2; night++) await db.backup(at(`${name}-new`));
    await db.close();
    assert.equal((await restore(at(`${name}-new`), at(`${name}-next`))).findings, []);
  }
});

test.run();
