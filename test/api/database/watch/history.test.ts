// real-time: stores on real files, with threads and sockets
/** A plain store keeps a history only for a reader, and loses no position that it has shown. */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AbstractSnapshot } from 'abstract-level';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restore, type Themis } from '../../../../src/index.ts';
import { openQueue } from '../../../../src/modules/queue/index.ts';
import { KiB } from '../../../../src/runtime/base/index.ts';
import { loadKernel, sealBlock } from '../../../../src/runtime/kernel/index.ts';
import { codeOfFailure } from '../../../crash/memory-machine.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

const newFolder = () => join(temporaryFolder(), 'store');
const historyIn = (folder: string) =>
  readdirSync(join(folder, 'log')).filter((name) => name.endsWith('.old'));

/** Writes the key `first`, and then enough for snapshots to truncate the log beyond it. */
async function outgrow(db: Themis, folder: string): Promise<void> {
  const segments = () => readdirSync(join(folder, 'log')).filter((name) => name.endsWith('.wal'));
  await db.put('first', '1');
  const last = segments().toSorted().at(-1) as string;
  const value = '.'.repeat(32 * KiB);
  const puts = Array.from({ length: 32 }, () => ({ type: 'put', key: 'busy', value }) as const);
  while (segments().includes(last)) await db.batch(puts);
}

async function firstKeySince(db: Themis, since: string | AbstractSnapshot) {
  await using watch = db.watch({ since, lte: 'first', gte: 'first' });
  return (await watch.next()).value?.changes[0]?.key;
}

/** Whether an open without any reader keeps the log that it truncates. */
async function keepsHistory(folder: string): Promise<boolean> {
  await using db = await open(folder);
  const before = historyIn(folder);
  await outgrow(db, folder);
  await db.close();
  return historyIn(folder).some((name) => !before.includes(name));
}

async function created(options = {}): Promise<string> {
  const folder = newFolder();
  await using db = await open(folder, options);
  await db.put('key', 'value');
  return folder;
}

test('a store without a reader keeps no history, also with a queue and a collection', async () => {
  const folder = newFolder();
  const db = await open(folder);
  const users = await db.collection('users', { key: ['id'], indexes: { byName: ['name'] } });
  await users.put({ id: 1, name: 'Ada' });
  assert.is((await Array.fromAsync(users.by('byName').values())).length, 1);
  const stop = new AbortController();
  const queue = openQueue<string>(db, 'mail');
  await queue.add('hello');
  await queue.work(() => stop.abort(), { signal: stop.signal });
  await outgrow(db, folder);
  await db.close();
  assert.equal(historyIn(folder), []);
  assert.is(await keepsHistory(folder), false);
});

test('a position outlasts opens that do not watch, also in a copy of the folder', async () => {
  const folder = await created();
  const watching = await open(folder);
  const position = await watching.watch().started();
  await watching.close();
  const copy = newFolder();
  cpSync(folder, copy, { recursive: true });
  assert.ok(await keepsHistory(copy));
  await using db = await open(copy);
  assert.is(await firstKeySince(db, position), 'first');
});

test('a watch begins at a snapshot that is older than the log, and even closed', async () => {
  const folder = newFolder();
  await using db = await open(folder);
  const snapshot = db.sublevel('part').snapshot();
  await snapshot.close();
  await outgrow(db, folder);
  assert.is(await firstKeySince(db, snapshot), 'first');
});

test('the history for a snapshot ends with its open', async () => {
  const folder = newFolder();
  const db = await open(folder);
  await db.snapshot().close();
  await outgrow(db, folder);
  await db.close();
  assert.is(await keepsHistory(folder), false);
  assert.equal(historyIn(folder), []);
});

test('the snapshot and the watch of an attached script count as those of the program', async () => {
  const folder = newFolder();
  const db = await open(folder);
  const script = await open(folder, { attach: true });
  const snapshot = script.snapshot();
  await script.get('first', { snapshot });
  await outgrow(db, folder);
  const position = await script.watch({ since: snapshot }).started();
  await script.close();
  await db.close();
  assert.ok(await keepsHistory(folder));
  await using again = await open(folder);
  assert.is(await firstKeySince(again, position), 'first');
});

test('shared handles, an archive, a backup and a restore mark their store', async () => {
  assert.ok(await keepsHistory(await created({ shared: true })), 'shared');
  const archived = await created({ archive: newFolder() });
  rmSync(join(archived, 'archive.json'));
  assert.ok(await keepsHistory(archived), 'archive');
  const [backup, restored] = [newFolder(), newFolder()];
  await using db = await open(await created());
  await db.backup(backup);
  await restore(backup, restored);
  assert.ok(await keepsHistory(restored), 'restore');
  assert.ok(await keepsHistory(backup), 'backup');
});

test('a store counts as watched after an earlier release has written its superblock', async () => {
  const folder = await created();
  const path = join(folder, 'superblock');
  const copies = readFileSync(path);
  const { kernel } = loadKernel({ force: undefined });
  for (let at = 0; at < copies.length; at += 4 * KiB) {
    const sector = copies.subarray(at, at + 512).fill(0, 104);
    sealBlock(kernel, sector, { magic: 'THEMISSB', version: 2 });
  }
  writeFileSync(path, copies);
  assert.ok(await keepsHistory(folder));
});

test('a read-only open shows no position that a later writer would drop', async () => {
  const folder = await created();
  const startReadOnly = async () => {
    await using db = await open(folder, { readOnly: true });
    await db.snapshot().close();
    await db.watch().started();
  };
  assert.is(await codeOfFailure(startReadOnly()), 'THEMIS_READ_ONLY');
  const writer = await open(folder);
  await writer.watch().started();
  await writer.close();
  assert.is(await codeOfFailure(startReadOnly()), null);
});

test.run();
