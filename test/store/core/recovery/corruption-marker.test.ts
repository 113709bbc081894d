/** A state that lies with right block checksums is caught at the read and rebuilt. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/index.ts';
import { nodeFileSystem, writeSmallFile } from '../../../../src/runtime/io/index.ts';
import { stateDamage } from '../../../../src/storage/tables/index.ts';
import { migrateFolder } from '../../../../src/store/core/folder/migrations.ts';
import {
  readCorruptionMarker,
  removeCorruptionMarker,
  writeCorruptionMarker,
} from '../../../../src/store/core/recovery/corruption-marker.ts';
import { MemoryFileSystem } from '../../../doubles/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

const segmentBytes = 1 << 20;
/** Writes until the state must have been built: some seconds of them. */
const writesMax = 50_000;

test('a note survives a power cut, the first one stays, and clearing removes it', () => {
  const disk = new MemoryFileSystem();
  disk.makeDirectory('/data');
  disk.syncDirectory('/');
  const first = stateDamage('first', { errno: 'EIO', files: ['000007.ldb'], isWrongRecord: true });
  assert.is(readCorruptionMarker(disk, '/data'), null);
  writeCorruptionMarker(disk, '/data', first);
  writeCorruptionMarker(disk, '/data', stateDamage('second'));
  const after = disk.crash('drop-unsynced');
  assert.equal(readCorruptionMarker(after, '/data'), first);
  removeCorruptionMarker(after, '/data');
  removeCorruptionMarker(after, '/data');
  assert.is(readCorruptionMarker(after.crash('drop-unsynced'), '/data'), null);
});

test('the sentence of a release, or a torn marker, keeps its meaning in any folder', () => {
  const table = '/i/o error/000009.ldb/failed its check/state/000007.ldb';
  const cases: [text: string, cause: string, tables: number[], isWrongRecord?: boolean][] = [
    [
      `LevelDB found damage in its files (Corruption: ${table}: it is missing); try`,
      'damaged',
      [7],
    ],
    [`LevelDB could not read (IO error: ${table}: Input/output error); check`, 'unreadable', [7]],
    ['The table 000007.ldb cannot be read: the disk gives an I/O error.', 'unreadable', [7]],
    [
      '000007.ldb, 000008.ldb: damaged beyond their parity; the state is rebuilt.',
      'damaged',
      [7, 8],
    ],
    ['The state is damaged: a record of key 0x61 failed its check; reopen', 'damaged', [], true],
    ['{"cause":"damaged","tab', 'damaged', []],
    ['null', 'damaged', []],
    ['', 'damaged', []],
  ];
  for (const [why, cause, tables, isWrongRecord = false] of cases) {
    const disk = new MemoryFileSystem();
    disk.makeDirectory('/data');
    writeSmallFile(disk, '/data/state.doubt', Buffer.from(why));
    migrateFolder(disk, '/data');
    assert.equal(readCorruptionMarker(disk, '/data'), { cause, tables, isWrongRecord, why });
  }
});

test('a record that rotted under a right block checksum is refused, then healed', async () => {
  const folder = temporaryFolder();
  let db = await open(folder, { segmentBytes });
  await db.batch(
    Array.from({ length: 50 }, (_, i) => ({ type: 'put', key: `key-${i}`, value: `value-${i}` })),
  );
  await db.close();
  await rot(join(folder, 'state'), 'key-7');
  db = await open(folder, { segmentBytes });
  assert.is((await db.info()).recovery.rebuilt, null, 'the audit has no way to see it');
  const reading = await db.get('key-7').then(
    () => 'served',
    (error: { code?: string }) => error.code,
  );
  assert.is(reading, 'THEMIS_STATE_CORRUPT');
  assert.is(await db.get('key-8'), 'value-8');
  for (let writes = 0; (await db.info()).stateRebuilds === 0; writes++) {
    assert.ok(writes < writesMax, JSON.stringify(await db.health()));
    await db.put('other', `${writes}`);
  }
  assert.is(await db.get('key-7'), 'value-7');
  await db.close();
  assert.not.ok(existsSync(join(folder, 'state.doubt')));
  writeCorruptionMarker(nodeFileSystem(), folder, stateDamage('It was closed before its rebuild.'));
  db = await open(folder, { segmentBytes });
  assert.ok((await db.info()).recovery.rebuilt !== null);
  for (let i = 0; i < 50; i++) assert.is(await db.get(`key-${i}`), `value-${i}`);
  await db.close();
  assert.not.ok(existsSync(join(folder, 'state.doubt')));
});

/** Flips a bit of a stored record through LevelDB itself, so that every block stays sound. */
async function rot(state: string, key: string): Promise<void> {
  const level = new ClassicLevel<string, Buffer>(state, { valueEncoding: 'buffer' });
  const record = await level.get(key);
  assert.ok(record !== undefined, 'records lie under their own keys');
  record[record.length - 1] = (record[record.length - 1] as number) ^ 1;
  await level.put(key, record);
  await level.close();
}

test.run();
