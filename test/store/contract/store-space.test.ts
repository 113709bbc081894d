/** Sizes, counts and compaction of a store, whole and in parts. */
import { readdirSync, readFileSync } from 'node:fs';
import * as path from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/api/database/index.ts';
import { KiB } from '../../../src/runtime/base/index.ts';
import type { ThemisOptions } from '../../../src/runtime/config/index.ts';
import { unlessRefused } from '../../../src/runtime/io/index.ts';
import { tableBytesOf } from '../../fixtures/table-damage.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const root = temporaryFolder();
/** So that LevelDB cannot make it smaller. */
const randomValue = () => Array.from({ length: 40 }, () => Math.random().toString(36)).join('');
const count = 1_000;
const bytes = count * randomValue().length;

for (const [name, options] of Object.entries({
  'a store': {},
  'a cluster': { replicas: 3, shards: 2 },
} satisfies Record<string, ThemisOptions>)) {
  test(`${name}: sizes are about those of the values, and deleting gives space back`, async () => {
    const db = await open(path.join(root, name), options);
    const logs = db.sublevel('logs');
    const keys = Array.from({ length: count }, (_, i) => `k${i}`);
    await Promise.all(keys.map((key) => db.put(key, randomValue())));
    await Promise.all(keys.slice(0, 500).map((key) => logs.put(key, randomValue())));
    await db.compactRange('', '~');
    const size = await db.approximateSize('k', 'l');
    assert.ok(size > bytes / 2 && size < bytes * 2, `${size} of ${bytes}`);
    const part = await logs.approximateSize('k', 'l');
    assert.ok(part > size / 4 && part < size, `${part} of ${size}`);
    assert.is(await db.approximateSize('l', 'k'), 0);
    const { keys: counted, isExact, diskBytes, largeValues } = await db.contents();
    assert.equal([counted, isExact, largeValues], [count + 500, true, 0]);
    assert.ok(diskBytes >= size + part);
    await logs.clear();
    await logs.compactRange('', '~');
    assert.ok((await logs.approximateSize('k', 'l')) < 4 * KiB);
    assert.ok((await db.approximateSize('k', 'l')) > bytes / 2);
    await db.close();
  });

  test(`${name}: compaction frees the values that a closed snapshot kept`, async () => {
    const folder = path.join(root, `${name} with a snapshot`);
    const db = await open(folder, options);
    const tableBytes = (): number =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' })
        .filter((file) => file.endsWith('.ldb'))
        // A table that a reader held is deleted later.
        .map((file) => unlessRefused(() => readFileSync(path.join(folder, file)), 'ENOENT'))
        .reduce((sum, table) => sum + (table === null ? 0 : tableBytesOf(table)), 0);
    await Promise.all(Array.from({ length: count }, (_, i) => db.put(`k${i}`, randomValue())));
    const snapshot = db.snapshot();
    await db.get('k0', { snapshot });
    await db.clear();
    await db.compactRange('k', 'l');
    assert.ok(tableBytes() > bytes / 2, `${tableBytes()} of ${bytes}`);
    await snapshot.close();
    await db.compactRange('k', 'l');
    assert.ok(tableBytes() < bytes / 10, `${tableBytes()} of ${bytes}`);
    await db.close();
  });
}

test('values on devices count in the range of their keys', async () => {
  const db = await open(path.join(root, 'large'), { redundancy: '2+1', compression: false });
  const films = db.sublevel('films', { valueEncoding: 'buffer' });
  await films.putStream('a', Readable.from([Buffer.alloc(100 * KiB)]));
  assert.is((await films.stat('a'))?.bytes, 100 * KiB);
  assert.is(await films.approximateSize('a', 'b'), 150 * KiB);
  assert.is(await films.approximateSize('b', 'c'), 0);
  const { keys, largeValues, largeBytes } = await db.contents();
  assert.equal([keys, largeValues, largeBytes], [1, 1, 150 * KiB]);
  await db.close();
});

test.run();
