/** Advice on a backup that was interrupted. */
import { mkdirSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { messageOf } from '../../src/base/index.js';
import { open } from '../../src/index.js';
import { temporaryFolder } from '../fixtures/temporary-folder.js';

const folder = `${temporaryFolder()}/backup`;

test('the work folder is to be kept while it holds the previous backup', async () => {
  const refusal = () => open(folder).then(() => 'opened', messageOf);
  mkdirSync(`${folder}.themis-new/store`, { recursive: true });
  assert.match(await refusal(), `remove ${folder}.themis-new`);
  mkdirSync(`${folder}.themis-new/earlier`);
  assert.match(await refusal(), `keep ${folder}.themis-new`);
});

test.run();
