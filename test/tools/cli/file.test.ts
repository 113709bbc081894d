/** themis file. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { openFiles } from '../../../src/modules/files/index.ts';
import { Machine } from './in-process.ts';

test('an operator lists the buckets, and the files of one', async () => {
  const machine = new Machine();
  await machine.use(async (db) => {
    await openFiles(db, 'avatars').uploads.create();
    const files = openFiles(db, 'documents');
    await files.put('ada/\x1b[2J', 'hello', { contentType: 'text/plain', metadata: { pages: 1 } });
    for (const name of ['ada/b', 'bob/c']) await files.put(name, '');
  });
  const printed = async (line: string) =>
    (await machine.run([...line.split(' '), '--dir', 'd'])).out;
  assert.is(await printed('file list'), 'avatars\ndocuments\n');
  const table = await printed('file list documents --prefix ada/');
  assert.match(table, /\nada\/\\x1b\[2J +5 B +text\/plain .*\nada\/b .*\n$/);
  const [only, ...others] = JSON.parse(await printed('file list documents --limit 1 -o json'));
  assert.equal([only.bytes, only.metadata, others], [5, { pages: 1 }, []]);
});

test.run();
