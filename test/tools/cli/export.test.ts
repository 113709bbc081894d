/** themis export while its snapshot is lost. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { storeOf, type Themis } from '../../../src/api/database/index.ts';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import { Machine } from './in-process.ts';

/** The first scan fails after so many entries. */
const failingAfter = (entries: number) => (db: Themis) => {
  const store = storeOf(db);
  const iterate = store.iterate.bind(store);
  const lost = () => Promise.reject(new ThemisError('THEMIS_UNAVAILABLE', 'A node is lost.'));
  store.iterate = (range, snapshot) => {
    const cursor = iterate(range, snapshot);
    if (range.gte?.toString() !== 'b') return cursor;
    store.iterate = iterate;
    const nextv = cursor.nextv.bind(cursor);
    cursor.nextv = () => {
      cursor.nextv = lost;
      return entries === 0 ? lost() : nextv(entries);
    };
    return cursor;
  };
};

test('an export starts over before its first entry, and fails after it', async () => {
  const machine = new Machine();
  await machine.use((db) => db.batch([...'abcde'].map((key) => ({ type: 'put', key, value: '' }))));
  const exported = async (entries: number) => {
    const words = ['export', '--dir', 'd', '--gte', 'b'];
    const { exit, out } = await machine.run(words, { onOpen: failingAfter(entries) });
    const keys = Array.from(out.matchAll(/"key":"(.)"/g), ([, key]) => key).join('');
    return { keys, isComplete: out.includes('"entries"'), hasFailed: exit !== 0 };
  };
  assert.equal(await exported(0), { keys: 'bcde', isComplete: true, hasFailed: false });
  assert.equal(await exported(2), { keys: 'bc', isComplete: false, hasFailed: true });
});

test.run();
