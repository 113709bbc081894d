/** themis export while its snapshot is lost. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { storeOf, type Themis } from '../../../src/api/database/index.js';
import { ThemisError } from '../../../src/runtime/base/index.js';
import { Machine } from './in-process.js';

/** The first scan fails after two entries. */
function onOpen(db: Themis): void {
  const store = storeOf(db);
  const iterate = store.iterate.bind(store);
  store.iterate = (...words) => {
    store.iterate = iterate;
    const cursor = iterate(...words);
    const nextv = cursor.nextv.bind(cursor);
    cursor.nextv = () => {
      cursor.nextv = () => Promise.reject(new ThemisError('THEMIS_UNAVAILABLE', 'A node is lost.'));
      return nextv(2);
    };
    return cursor;
  };
}

test('the export goes on in its direction, and up to its limit', async () => {
  const machine = new Machine();
  await machine.use((db) => db.batch([...'abcde'].map((key) => ({ type: 'put', key, value: '' }))));
  const exported = async (...flags: string[]): Promise<string> => {
    const { out, err } = await machine.run(['export', '--dir', 'd', ...flags], { onOpen });
    assert.match(err, 'after 2 entries, the export is of a later point in time');
    return Array.from(out.matchAll(/"key":"(.)"/g), ([, key]) => key).join('');
  };
  assert.equal(
    [await exported('--gte', 'b'), await exported('--reverse'), await exported('--limit', '3')],
    ['bcde', 'edcba', 'abc'],
  );
});

test.run();
