/** The disk space of a store that holds little, on real files. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../../src/index.ts';
import { KiB, MiB } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

function filesIn(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return names.map((name) => join(folder, name)).filter((path) => statSync(path).isFile());
}

function assertBelow(folder: string, bytesMax: number): void {
  const sizes = filesIn(folder).map((path) => [path, statSync(path).size] as const);
  assert.ok(sizes.reduce((sum, [, size]) => sum + size, 0) < bytesMax, sizes.join('\n'));
}

/** Writes 12 MiB of log, in batches that are short enough for the log to keep spares. */
async function overwrite(db: Themis): Promise<void> {
  for (let count = 0; count < 400; count++) await db.put('busy', `${count}`.padEnd(30 * KiB));
}

test('a closed store has no spare segment', async () => {
  const folder = temporaryFolder();
  const db = await open(folder);
  await overwrite(db);
  await db.close();
  const spares = filesIn(folder).filter((path) => path.includes('spare-'));
  assert.equal(spares, []);
});

test('without its history a store is small, holds no deleted value, and stays small', async () => {
  const folder = temporaryFolder();
  const db = await open(folder, { compression: false });
  await db.put('secret', 'a deleted value');
  await db.takeSnapshot();
  await overwrite(db);
  await db.del('secret');
  await db.compactRange({ history: 'drop' });
  await db.close();
  assertBelow(folder, 4 * MiB);
  const holders = filesIn(folder).filter((path) => readFileSync(path).includes('a deleted value'));
  assert.equal(holders, []);
  await db.open();
  await db.put('other', 'v');
  assert.equal([(await db.get('busy'))?.trim(), (await db.health()).verdict], ['399', 'healthy']);
  await db.close();
  assertBelow(folder, 4 * MiB);
});

test('a second snapshot of the same small state replaces a long log', async () => {
  const folder = temporaryFolder();
  const db = await open(folder);
  await overwrite(db);
  await db.compactRange({});
  await db.takeSnapshot();
  await db.takeSnapshot();
  await db.close();
  assertBelow(folder, 4 * MiB);
});

test('an archive has the writes that a dropped history held', async () => {
  const archive = temporaryFolder();
  const db = await open(temporaryFolder(), { archive });
  await db.put('shipped', 'v');
  await db.compactRange({ history: 'drop' });
  const copy = await open(temporaryFolder(), { archive, restore: 'if-missing' });
  assert.is(await copy.get('shipped'), 'v');
  await Promise.all([copy.close(), db.close()]);
});

test('a backup holds neither history nor reserves, also when it replaces one', async () => {
  const backup = join(temporaryFolder(), 'backup');
  const db = await open(temporaryFolder());
  for (const letter of ['a', 'b']) {
    const value = letter.repeat(10 * KiB);
    await db.batch(Array.from({ length: 200 }, (_, at) => ({ type: 'put', key: `${at}`, value })));
    await db.backup(backup);
    assert.is(readdirSync(join(backup, 'log')).length, 1);
    assertBelow(join(backup, 'log'), 512 * KiB);
  }
  await db.close();
  const copy = await open(backup);
  assert.equal([await copy.count(), (await copy.get('7'))?.at(0)], [200, 'b']);
  await copy.close();
});

test.run();
