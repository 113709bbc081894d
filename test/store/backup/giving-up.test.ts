/** Folders of copies that were interrupted or removed. */
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restore, startNode } from '../../../src/index.ts';
import { codeOf, messageOf } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const folder = `${temporaryFolder()}/backup`;

test('the work folder is to be kept while it holds the previous backup', async () => {
  const refusal = () => open(folder).then(() => 'opened', messageOf);
  mkdirSync(`${folder}.themis-new/store`, { recursive: true });
  assert.match(await refusal(), `remove ${folder}.themis-new`);
  mkdirSync(`${folder}.themis-new/earlier`);
  assert.match(await refusal(), `keep ${folder}.themis-new`);
});

test('no node founds a cluster in the place of an unfinished restore', async () => {
  const directory = `${temporaryFolder()}/node`;
  mkdirSync(`${directory}.themis-new/store`, { recursive: true });
  const started = startNode({ directory, listen: '127.0.0.1:0', certificates: null });
  assert.is(await started.then((node) => node.stop(), codeOf), 'THEMIS_RESTORE_UNFINISHED');
  assert.not(existsSync(directory));
});

test('the copy inside a work folder passes neither for a store nor for a backup', async () => {
  const root = temporaryFolder();
  await (await open(`${root}/begun`)).close();
  const copy = `${root}/.themis-new/store`;
  mkdirSync(`${root}/.themis-new`);
  renameSync(`${root}/begun`, copy);
  const uses = [open(copy), open(`${copy}/`, { readOnly: true }), restore(copy, `${root}/new`)];
  const codes = await Promise.all(uses.map((use) => use.then(() => 'ok', codeOf)));
  assert.equal(codes, Array(uses.length).fill('THEMIS_RESTORE_UNFINISHED'));
});

test('a restore from a missing or emptied folder says that no backup is there', async () => {
  const root = temporaryFolder();
  for (const made of ['other', 'backup', 'backup/log']) {
    mkdirSync(`${root}/${made}`);
    const error = await restore(`${root}/backup`, `${root}/new`).catch((thrown) => thrown);
    assert.match(messageOf(error), /^There is no backup at .*backup\. /, made);
    // The command line prints causes.
    assert.is(error.cause, undefined);
  }
});

test.run();
