/** A new node replaces no file that it has not written. */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, messageOf } from '../../src/base/index.js';
import { open, startNode } from '../../src/index.js';
import { temporaryFolder } from '../fixtures/temporary-folder.js';

test('a folder with a file events.log of others is refused', async () => {
  const directory = temporaryFolder();
  const path = join(directory, 'events.log');
  writeFileSync(path, 'mine');
  const started = startNode({ directory, listen: '127.0.0.1:0', certificates: null });
  assert.is(await started.then((node) => node.stop(), codeOf), 'THEMIS_FOLDER_INVALID');
  assert.is(readFileSync(path, 'utf8'), 'mine');
});

test('a subfolder with the name of a file of Themis is foreign, and nothing is added', async () => {
  for (const name of ['node', 'identity']) {
    const directory = temporaryFolder();
    mkdirSync(join(directory, name));
    const started = startNode({ directory, listen: '127.0.0.1:0', certificates: null });
    assert.match(await started.then(String, messageOf), `holds ${name}, but no Themis database`);
    assert.match(await open(directory).then(String, messageOf), `holds ${name}, but no Themis`);
    assert.equal(readdirSync(directory), [name]);
  }
});

test('the folder of a node that lacks its file node is no plain store', async () => {
  const directory = temporaryFolder();
  const engine = { segmentBytes: 1 << 20 };
  const node = await startNode({ directory, listen: '127.0.0.1:0', certificates: null, engine });
  await node.whenReady();
  await node.stop();
  rmSync(join(directory, 'node'));
  for (const options of [{}, { readOnly: true }, { recovery: 'accept-loss' }] as const) {
    assert.match(await open(directory, options).then(String, messageOf), 'has lost its file node');
  }
});

test.run();
